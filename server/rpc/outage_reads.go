package rpc

import (
	"context"
	"time"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/server/transport/call"
)

// The reads of the Cluster service and the public keys are needed most when there is no quorum. Unless the caller
// names a level, they see the latest state if the node can confirm it quickly, and otherwise the state that it has.

// publicKeyReads return the keys with which others verify credentials and documents.
var publicKeyReads = []string{pb.Identity_SigningKeys_FullMethodName, pb.Ledger_DocumentKeys_FullMethodName}

// maxOutageReadWait is shorter than the timeout of a typical monitoring system.
const maxOutageReadWait = 500 * time.Millisecond

// prepareOutageRead tries to catch up before a read that must also work without a quorum. It does so here because
// some handlers, such as that of Cluster.Status, never wait for a read level.
func (s *Server) prepareOutageRead(ctx context.Context, c *call.Info) {
	if s.store.LeaderID() != "" {
		s.tryToCatchUp(ctx, c)
	}
	if !c.NamesLevel {
		c.Consistency = call.ReadSeen
	}
}

// tryToCatchUp waits briefly for the writes that the call's read level covers, and ignores a failure.
func (s *Server) tryToCatchUp(ctx context.Context, c *call.Info) {
	ctx, cancel := context.WithTimeout(call.WithoutHold(ctx), maxOutageReadWait)
	defer cancel()
	switch {
	case c.Consistency == call.ReadLatest:
		if view, err := s.store.LatestView(ctx, command.Caller{}); err == nil {
			view.Close()
		}
	case c.Consistency == call.ReadSeen && !c.TracksIndex:
		_ = s.store.WaitAcknowledged(ctx)
	}
}

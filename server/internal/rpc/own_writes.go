package rpc

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"acquired/server/internal/call"
	"acquired/server/internal/store"
)

// maxClusterReadWait is shorter than the timeout of a typical monitor.
const maxClusterReadWait = 500 * time.Millisecond

// withOwnWrites returns the stream on which to serve a call, so that a caller who tracks no index
// reads its own writes.
func (s *Server) withOwnWrites(stream grpc.ServerStream, m methodInfo, c *call.Info) grpc.ServerStream {
	if !m.isRead || c.Consistency != call.ReadSeen || c.TracksIndex {
		return stream
	}
	return &ownWritesStream{ServerStream: stream, store: s.store, ofCluster: m.inClusterService}
}

// ownWritesStream holds each request back until the node has applied the writes that it has answered.
// WaitFresh cannot do that, because some handlers look at the state before they call it, or never call it.
type ownWritesStream struct {
	grpc.ServerStream
	store     *store.Store
	ofCluster bool
}

func (s *ownWritesStream) RecvMsg(into any) error {
	if err := s.ServerStream.RecvMsg(into); err != nil {
		return err
	}
	if !s.ofCluster {
		return s.store.WaitAcknowledged(s.Context())
	}
	if s.store.LeaderID() != "" {
		ctx, cancel := context.WithTimeout(s.Context(), maxClusterReadWait)
		defer cancel()
		_ = s.store.WaitAcknowledged(ctx) // status and backups must work on a node in trouble
	}
	return nil
}

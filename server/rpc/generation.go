package rpc

import (
	"context"

	"google.golang.org/grpc/metadata"

	pb "acquired/proto/acquired/v1"
	"acquired/server/transport/call"
)

// A cluster that is rebuilt from a backup takes over from the original by raising its generation number. The
// original's nodes are then superseded, and must stop serving. Clients send the highest generation that they have
// seen, so an old node refuses their calls even before it has learned of the take-over.

// rebuildCalls are the calls that an operator needs in a rebuilt cluster that has not taken over yet. Inspect is
// included because a client calls it when it connects.
var rebuildCalls = []string{
	pb.Cluster_Status_FullMethodName, pb.Cluster_Members_FullMethodName, pb.Cluster_BeginDrill_FullMethodName,
	pb.Cluster_RestoreSnapshot_FullMethodName, pb.Cluster_Admit_FullMethodName, pb.Cluster_Paused_FullMethodName,
	pb.Cluster_Resume_FullMethodName, pb.Cluster_PreviewRestore_FullMethodName, pb.Identity_Inspect_FullMethodName,
}

// checkGeneration refuses a client's call if the node is superseded, or the client has seen a newer
// generation. c is nil for a call that is open to all.
func (s *Server) checkGeneration(ctx context.Context, m methodInfo, c *call.Info) error {
	if m.peerOnly {
		return nil
	}
	superseded := s.store.CheckCurrent()
	if superseded != nil && c != nil && m.servedWhenSuperseded {
		superseded = s.store.CheckCurrentForRead(c)
	}
	if superseded != nil {
		if c != nil {
			s.tellMembersAtStop(ctx, c)
		}
		return superseded
	}
	err := s.checkSeenGeneration(ctx, m)
	call.SetGeneration(ctx, s.store.Generation())
	return err
}

func (s *Server) checkSeenGeneration(ctx context.Context, m methodInfo) error {
	header := metadata.ValueFromIncomingContext(ctx, call.HeaderGeneration)
	switch {
	case m.isDoctor:
		return nil
	case m.neededForRebuild:
		return s.store.CheckGenerationForRebuild(header)
	}
	return s.store.CheckGeneration(header)
}

// endWhenSuperseded returns the context for a stream that must not outlast the node's generation.
func (s *Server) endWhenSuperseded(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.store.WhileCurrent(), cancel)
	return ctx, func() { stop(); cancel() }
}

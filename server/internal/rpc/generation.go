package rpc

import (
	"context"

	"google.golang.org/grpc/metadata"

	"acquired/server/internal/call"
)

// checkGeneration refuses a client's call if the node is superseded, or the client has seen a newer
// generation. c is nil for a call that is open to all.
func (s *Server) checkGeneration(ctx context.Context, m method, c *call.Info) error {
	if m.peer {
		return nil
	}
	superseded := s.store.CheckCurrent()
	if superseded != nil && c != nil && m.reconciles {
		superseded = s.store.CheckCurrentForRead(c)
	}
	if superseded != nil {
		if c != nil {
			s.tellMembersAtStop(ctx, c)
		}
		return superseded
	}
	err := s.store.CheckGeneration(metadata.ValueFromIncomingContext(ctx, call.HeaderGeneration))
	call.SetGeneration(ctx, s.store.Generation())
	return err
}

// endWhenSuperseded returns the context for a stream that must not outlast the node's generation.
func (s *Server) endWhenSuperseded(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.store.WhileCurrent(), cancel)
	return ctx, func() { stop(); cancel() }
}

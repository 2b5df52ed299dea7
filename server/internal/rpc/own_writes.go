package rpc

import (
	"context"

	"acquired/server/internal/call"
)

// withOwnWrites serves a call so that callers read their own writes. A read waits here, because some
// handlers look at the state before they call WaitFresh, or never call it.
func (s *Server) withOwnWrites(ctx context.Context, m method, c *call.Info, serve func() error) error {
	if m.reads {
		err := s.store.WaitAcknowledged(ctx, c)
		if err != nil && !m.ofCluster {
			return err
		}
	}
	err := serve()
	if c != nil && c.Forwarded {
		call.SetApplied(ctx, s.store.Position().Index)
	}
	return err
}

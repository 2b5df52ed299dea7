package rpc

import (
	"context"

	"acquired/fsm/core/command"
	"acquired/fsm/system"
	"acquired/proto/fault"
)

// InDrill reports whether this node's state says that the cluster is in a drill. A drill is a recovery rehearsal,
// in which the cluster must not affect anything outside itself.
func InDrill(b Backend) bool {
	v := b.View(command.Caller{})
	defer v.Close()
	return system.InDrill(v)
}

// RefuseInDrill returns an error during a drill. what names the refused action in the message. The error is
// fault.Unavailable, so that workers and connectors of every release wait instead of exiting. Its detail "outside"
// keeps clients from trying other nodes.
func (s *Server) RefuseInDrill(ctx context.Context, what string) error {
	if !InDrill(s) {
		return nil
	}
	v, err := s.LatestView(ctx, command.Caller{}) // this node may not have applied the end of the drill yet
	if err != nil {
		return err
	}
	defer v.Close()
	if !system.InDrill(v) {
		return nil
	}
	return fault.Unserved(fault.Definite, "%s is paused because the cluster is in a drill: an operator can end the drill with `acquired cluster resume`", what).
		With("outside", "drill")
}

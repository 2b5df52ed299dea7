package rpc

import "acquired/proto/fault"

// MayBeClone reports whether all voters have new addresses, which no operator has accepted yet. Such a cluster may be a
// copy of one that still runs, so it must not reach that cluster's users, applications or data.
func (s *Server) MayBeClone() bool { return s.store.DeletionsPaused() }

// RefuseInClone returns a conflict if the cluster may be a clone. what names the refused action in the message.
func (s *Server) RefuseInClone(what string) error {
	if !s.MayBeClone() {
		return nil
	}
	return fault.Conflict.New("%s is paused because all voters have new addresses: "+
		"unless this cluster is a clone, an operator can run `acquired cluster resume`", what).With("reason", "new_addresses")
}

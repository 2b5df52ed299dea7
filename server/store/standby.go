package store

import (
	"acquired/fsm/core/command"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
)

// A standby is a Raft non-voter that is never promoted. It asks for that when it joins, and the leader
// records it in the state. Quorums, clocks and hash majorities only ever count voters.

// isStandby reports whether this node's state records the node as a standby.
func (s *Store) isStandby(id string) bool {
	view := s.machine.View(command.Caller{})
	defer view.Close()
	return system.IsStandby(view, id)
}

// recordStandby records in the replicated state whether a node that is about to be added is a standby.
func (s *Store) recordStandby(id string, standby bool) error {
	if s.isStandby(id) == standby {
		return nil
	}
	return s.ProposeSystem(system.SetStandby.Name, &statev1.SetStandbyRequest{Id: id, Standby: standby})
}

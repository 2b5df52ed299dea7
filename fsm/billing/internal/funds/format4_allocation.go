package funds

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// This file finds an allocation's renewal as format 4 did, so that old logs replay to the same state.
// Do not change what it does.

// findSuccessorFormat4 returns the allocation with the same source and resources that ends next.
func (a *Allocation) findSuccessorFormat4(tx *command.Tx) (next Allocation, ok bool) {
	for other := range AllocationsOfProject(tx, a.Project.NodeID) {
		if other.ID != a.ID && other.End > tx.Time && other.Source == a.Source && slices.Equal(other.Resources, a.Resources) && (!ok || other.End < next.End) {
			next, ok = other, true
		}
	}
	return next, ok
}

func (a *Allocation) checkNotFollowedFormat4(r kv.Reader) error {
	for other := range AllocationsOfProject(r, a.Project.NodeID) {
		follows := other.ID > a.ID && other.End > a.End && !other.Cancelled
		if follows && other.Source == a.Source && slices.Equal(other.Resources, a.Resources) {
			return fault.Conflict.New("allocation %s is already followed by allocation %s: change or renew that one", a.Name(), other.Name())
		}
	}
	return nil
}

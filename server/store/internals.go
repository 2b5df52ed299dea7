package store

import (
	"context"

	"github.com/hashicorp/raft"

	"acquired/fsm"
)

// Internals are the parts of a store that tests of a whole node need, to hold it at a chosen step.
type Internals struct {
	Raft      *raft.Raft
	Machine   *fsm.Machine
	FSM       raft.FSM
	Snapshots raft.SnapshotStore
	Transport raft.Transport
	// TransferLeadership offers the leadership without checking the other node first.
	TransferLeadership func(ctx context.Context, to string) error
}

// Internals is for tests only.
func (s *Store) Internals() Internals {
	return Internals{s.raft.Load(), s.machine, replica{s}, s.snapshots, sender{s.transport, s}, s.transferLeadership}
}

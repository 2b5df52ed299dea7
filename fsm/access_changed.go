package fsm

import (
	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/internal/permission"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
)

// The machine remembers the last entry that changed permissions, so that a watch can tell its caller to
// check again. It looks at tables instead of commands, so no domain has to report its changes.

// notePassedBoundary notes an entry with which a role, a clause or a grant starts or expires. Call it before the
// entry's commands, which may forget the boundary.
func (m *Machine) notePassedBoundary(r kv.Reader, index uint64, previousTime, entryTime int64) {
	if boundary, ok := tree.Due(r, previousTime); ok && boundary <= entryTime {
		m.accessChanged.Store(index)
	}
	if _, end, ok := permission.NextToExpire(r); ok && end <= entryTime { // it may be deleted by a later entry
		m.accessChanged.Store(index)
	}
}

// noteAccessWrites notes an entry that has written to the tables that decide permissions.
func (m *Machine) noteAccessWrites(tx *command.Tx) {
	if tree.ClausesChanged(tx.Tx) || identity.HeldChanged(tx.Tx) || permission.Changed(tx.Tx) {
		m.accessChanged.Store(tx.Index)
	}
}

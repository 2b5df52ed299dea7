package billing

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// This file removes projects as format 3 did, so that old logs replay to the same state.
// Do not change what it does.

func onRemoveFormat3(tx *command.Tx, p path.Path) {
	if tx.Format >= 3 && tree.IsProject(p) {
		retireProject(tx, p)
	}
}

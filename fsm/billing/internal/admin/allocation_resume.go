package admin

import (
	"slices"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// ResumeAllocations makes the renewals and sends the reminders that waited while a project was archived.
func ResumeAllocations(tx *command.Tx, top path.Path) {
	for _, n := range slices.Collect(tree.Subtree(tx, top, "")) {
		if !project.IsArchived(tx, n.Path) && funds.PrepareToResume(tx, n.NodeID) {
			updateAllocations(tx, tree.Ref{Path: n.Path, NodeID: n.NodeID})
		}
	}
}

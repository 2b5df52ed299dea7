package tree

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/userlimit"
)

// The per-user limits of the package.
var (
	nodeLimit = userlimit.Define(userlimit.Limit{
		Name: "nodes", What: "nodes in the access tree, including accounts", Default: MaxNodes / 4,
		Remedy: "remove nodes or close accounts",
	})
	boundaryLimit = userlimit.Define(userlimit.Limit{
		Name: "scheduled-times", What: "different start and end times of annotations", Default: MaxBoundaries / 4,
		Remedy: "let annotations start and end at the same times",
	})
)

// callerOf returns the calling user, whose limits the new nodes and scheduled times count against.
func callerOf(tx *command.Tx) userlimit.User { return userlimit.User(RefTo(tx, tx.Caller.Principal)) }

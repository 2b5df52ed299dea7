package audit

import (
	"acquired/fsm/core/command"
	"acquired/fsm/tree"
)

// isByFirstOperator reports whether a new line is by tree.FirstOperator. Such a line must not get the id of a user
// with the same path, or it would count as that user's own, and be shown under the user's name.
func isByFirstOperator(tx *command.Tx, l *Line) bool {
	isOperator := tx.Caller.Operator && tx.Caller.Principal == tree.FirstOperator
	return tx.Format >= tree.SeparateOperatorFormat && isOperator && l.Principal == tree.FirstOperator
}

package billing

import (
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// Overdue looks for an unpaid bill for a project's use of a resource, in a month that ended before endedBefore, and
// returns that month. A bill with a price that never had a payer counts as unpaid until the project has a payer.
func Overdue(r kv.Reader, projectPath, resource path.Path, endedBefore, now int64) (month int64, ok bool) {
	return settle.Overdue(r, projectPath, resource, endedBefore, now)
}

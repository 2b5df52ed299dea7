package usage

import (
	"slices"

	"acquired/fsm/audit"
	"acquired/fsm/command"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/funds"
)

// maxEnded is of how many projects one log entry ends the allocations. The others follow with the next.
const maxEnded = 20

// updateAllocations updates a project's allocations that have something scheduled. It first settles
// the project's bills, so that debts are paid before any remainder leaves.
func updateAllocations(tx *command.Tx, of tree.Ref) {
	if tx.Format >= 4 {
		funds.RenewAllocations(tx, of)
	}
	if n := of.Find(tx); n != nil {
		_, _, _ = bill.SettleAll(tx, n) // if there are too many, they are settled within an hour
	}
	for _, old := range slices.Collect(funds.AllocationsOfProject(tx, of.Born)) {
		if old.Due != 0 {
			funds.UpdateAllocationOf(tx, old.Account)
		}
	}
}

// expireAllocations updates the allocations that are due.
func expireAllocations(tx *command.Tx) {
	for ended := range maxEnded {
		d, ok := funds.FirstAllocationDue(tx)
		if !ok || d.When > tx.Time || ended > 0 && tx.StepDone() {
			return
		}
		tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "usage.settle", ""
		updateAllocations(tx, funds.AllocationByID(tx, d.ID).Project)
		if tx.Format >= 4 { // each project has a line of its own
			audit.EndExpiry(tx)
		}
	}
}

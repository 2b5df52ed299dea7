package admin

import (
	"slices"

	"acquired/fsm/audit"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/fsm/tree"
)

// This file ends and cancels allocations, which are grants of money to a project for a period. When an allocation ends,
// its unused remainder returns to its source account, or is carried over to a later allocation, its successor.

// maxEnded limits the projects whose allocations one log entry updates. The others wait for the next entry.
const maxEnded = 20

// ExpireAllocations updates the allocations that are due.
func ExpireAllocations(tx *command.Tx) {
	for ended := range maxEnded {
		d, ok := funds.FirstAllocationDue(tx)
		if !ok || d.When > tx.Time || ended > 0 && tx.StepDone() {
			return
		}
		tx.Caller = command.Caller{Principal: command.System}
		tx.Command = "usage.settle"
		tx.RequestID = ""
		updateAllocations(tx, funds.AllocationByID(tx, d.ID).Project)
		// End the audit line here, so that each project has a line of its own.
		if tx.Format >= 4 {
			audit.EndExpiry(tx)
		}
	}
}

// updateAllocations updates a project's allocations that have something scheduled. It first settles
// the project's bills, so that debts are paid before any remainder leaves.
func updateAllocations(tx *command.Tx, projectRef tree.Ref) {
	if tx.Format >= 4 {
		funds.RenewAllocations(tx, projectRef)
	}
	if n := projectRef.Find(tx); n != nil {
		// If there are too many bills to settle at once, they are settled within an hour.
		_, _, _ = settle.All(tx, n)
	}
	for _, old := range slices.Collect(funds.AllocationsOfProject(tx, projectRef.NodeID)) {
		for _, owed := range old.OwesBack {
			payOwedRemainder(tx, old.ID, owed)
		}
		if old.Due != 0 {
			funds.UpdateAllocationOf(tx, old.Account)
		}
	}
}

// cancelAfterPaying ends the allocation, and pays for the usage of its period. It then returns what is left of the
// money that was carried over into it to the earlier allocations, where that money waits for another successor.
func cancelAfterPaying(tx *command.Tx, a *funds.Allocation) {
	a.Cancelled = true
	a.End = min(a.End, tx.Time)
	a.KeepsRemainder = true
	a.Store(tx)
	// If there are too many bills to settle at once, they reclaim the money that they need within an hour.
	_, _, _ = settle.All(tx, a.Project.Find(tx))
	*a, _ = funds.FindAllocation(tx, a.ID)
	a.KeepsRemainder = false
	for _, earlier := range slices.Collect(funds.AllocationsOfProject(tx, a.Project.NodeID)) {
		if earlier.Successor != a.ID || earlier.Cancelled {
			continue
		}
		moved, _ := returnCarryOver(tx, "Cancellation of", a, &earlier)
		a.GaveBack = append(slices.Clone(a.GaveBack), funds.CarriedBack{To: earlier.ID, Amount: moved})
		earlier.Update(tx)
	}
	a.Update(tx)
}

// returnCarryOver moves what a has left of earlier's remainder back to earlier, where it waits for another successor.
// complete is false if the ledger moved less than that. The caller stores both allocations.
func returnCarryOver(tx *command.Tx, action string, a, earlier *funds.Allocation) (moved money.Amount, complete bool) {
	back := schema.MinAmount(earlier.CarriedOut, a.CarriedIn, funds.AmountsOf(tx, a.Account, tx.Time).Free)
	moved = carryBack(tx, action, a, earlier, back)
	earlier.Successor = 0
	return moved, moved == back
}

// CancelAllocations returns the money of a project that is being removed.
func CancelAllocations(tx *command.Tx, nodeID uint64) {
	for _, a := range slices.Collect(funds.AllocationsOfProject(tx, nodeID)) {
		if a.Due != 0 {
			a.Cancel(tx)
		}
	}
}

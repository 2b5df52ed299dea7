package usage

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

// cancelAfterPaying ends the allocation, pays for the usage of its period, and gives what was carried
// into it back to its predecessors, to wait for the next successor.
func cancelAfterPaying(tx *command.Tx, a *funds.Allocation) {
	a.Cancelled, a.End = true, min(a.End, tx.Time)
	a.KeepsRemainder = true
	a.Store(tx)
	_, _, _ = bill.SettleAll(tx, a.Project.Find(tx)) // if there are too many, they reclaim what they need within an hour
	*a, _ = funds.FindAllocation(tx, a.ID)
	a.KeepsRemainder = false
	for _, earlier := range slices.Collect(funds.AllocationsOfProject(tx, a.Project.Born)) {
		if earlier.Successor != a.ID || earlier.Cancelled {
			continue
		}
		back := schema.MinAmount(earlier.CarriedOut, a.CarriedIn, funds.AmountsOf(tx, a.Account, tx.Time).Free)
		moved := a.Transfer(tx, "Cancellation of", a.Account, earlier.Account, back)
		earlier.CarriedOut, a.CarriedIn = schema.SubOrZero(earlier.CarriedOut, moved), schema.SubOrZero(a.CarriedIn, moved)
		earlier.Successor, earlier.WaitsUntil = 0, tx.Time+funds.LateWindow
		a.GaveBack = append(slices.Clone(a.GaveBack), funds.CarriedBack{To: earlier.ID, Amount: moved})
		earlier.Update(tx)
	}
	a.Update(tx)
}

// cancelAllocations returns the money of a project that is being removed.
func cancelAllocations(tx *command.Tx, born uint64) {
	for _, a := range slices.Collect(funds.AllocationsOfProject(tx, born)) {
		if a.Due != 0 {
			a.Cancel(tx)
		}
	}
}

package usage

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/money"
	"acquired/fsm/usage/internal/schema"
)

func (a *allocation) cancel(tx *command.Tx) {
	a.cancelled, a.end = true, min(a.end, tx.Time)
	a.update(tx)
}

// cancelAfterPaying ends the allocation, pays for the usage of its period, and gives what was carried
// into it back to its predecessors, to wait for the next successor.
func (a *allocation) cancelAfterPaying(tx *command.Tx) {
	a.cancelled, a.end = true, min(a.end, tx.Time)
	a.keepsRemainder = true
	a.store(tx)
	_, _, _ = settleAll(tx, a.project.Find(tx)) // if there are too many, they reclaim what they need within an hour
	*a, _ = findAllocation(tx, a.id)
	a.keepsRemainder = false
	for _, earlier := range slices.Collect(allocationsOfProject(tx, a.project.Born)) {
		if earlier.successor != a.id || earlier.cancelled {
			continue
		}
		back := schema.MinAmount(earlier.carriedOut, a.carriedIn, amountsOf(tx, a.account, tx.Time).Free)
		moved := a.transfer(tx, "Cancellation of", a.account, earlier.account, back)
		earlier.carriedOut, a.carriedIn = schema.SubOrZero(earlier.carriedOut, moved), schema.SubOrZero(a.carriedIn, moved)
		earlier.successor, earlier.waitsUntil = 0, tx.Time+lateWindow
		a.gaveBack = append(slices.Clone(a.gaveBack), carriedBack{earlier.id, moved})
		earlier.update(tx)
	}
	a.update(tx)
}

// cancelAllocations returns the money of a project that is being removed.
func cancelAllocations(tx *command.Tx, born uint64) {
	for _, a := range slices.Collect(allocationsOfProject(tx, born)) {
		if a.due != 0 {
			a.cancel(tx)
		}
	}
}

// reclaimFromPredecessors takes back up to an amount of what the cancellation gave them, and returns the rest.
func (a *allocation) reclaimFromPredecessors(tx *command.Tx, need money.Amount) money.Amount {
	a.gaveBack = slices.Clone(a.gaveBack)
	for i := range a.gaveBack {
		back := &a.gaveBack[i]
		wanted := schema.MinAmount(need, back.amount)
		if wanted.IsZero() {
			continue
		}
		earlier, _ := findAllocation(tx, back.to)
		earlier.reclaim(tx, wanted)
		moved := a.transfer(tx, "Late usage of", earlier.account, a.account, wanted)
		earlier.carriedOut, a.carriedIn = schema.AddAmounts(earlier.carriedOut, moved), schema.AddAmounts(a.carriedIn, moved)
		back.amount, need = schema.SubOrZero(back.amount, moved), schema.SubOrZero(need, moved)
		earlier.update(tx)
	}
	return need
}

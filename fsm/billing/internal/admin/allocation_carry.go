package admin

import (
	"slices"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
)

// When an allocation (a grant of money for a period) ends, its unused money, the remainder, can be carried over to
// another allocation, called the holder here. This file takes a remainder back from its holder, for example because the
// allocation that should have received it was granted later.

// claimRemainders gives a new renewal what is left of the remainders that other allocations received in its place.
func claimRemainders(tx *command.Tx, renewal *funds.Allocation) {
	ids := renewal.RemaindersToClaim(tx)
	if len(ids) == 0 {
		return
	}
	renewal.Store(tx)
	updateAllocations(tx, renewal.Project) // the holders first pay for what has run so far
	for _, id := range ids {
		earlier, _ := funds.FindAllocation(tx, id)
		recallRemainder(tx, &earlier)
		funds.UpdateAllocationOf(tx, earlier.Account)
	}
	*renewal, _ = funds.FindAllocation(tx, renewal.ID)
}

// recallRemainder takes an allocation's remainder back from its holder. Money that cannot move now is recorded as owed.
func recallRemainder(tx *command.Tx, earlier *funds.Allocation) {
	holder, _ := funds.FindAllocation(tx, earlier.Successor)
	undoCarryOver(tx, earlier, &holder)
	holder.Update(tx)
}

// undoCarryOver returns to earlier what the holder has left of its remainder. It reports whether all of the unreserved
// part could be moved. The caller must update the holder.
func undoCarryOver(tx *command.Tx, earlier, holder *funds.Allocation) bool {
	holder.Reclaim(tx, schema.MinAmount(earlier.CarriedOut, holder.CarriedIn))
	_, complete := returnCarryOver(tx, "Correction of", holder, earlier)
	earlier.Store(tx)
	if tx.Format >= funds.UnlinkedCarryFormat {
		setOwedBack(tx, holder, earlier, earlier.CarriedOut)
	}
	return complete
}

// setOwedBack records that the holder still owes amount to earlier, limited to the money that the holder has not spent.
func setOwedBack(tx *command.Tx, holder, earlier *funds.Allocation, amount money.Amount) {
	isReplaced := func(owed funds.CarriedBack) bool { return owed.To == earlier.ID }
	holder.OwesBack = slices.DeleteFunc(slices.Clone(holder.OwesBack), isReplaced)
	balances := funds.AmountsOf(tx, holder.Account, tx.Time)
	amount = schema.MinAmount(amount, earlier.CarriedOut, holder.CarriedIn, schema.AddAmounts(balances.Free, balances.Reserved))
	if !amount.IsZero() && funds.IsOpen(tx, earlier.Account) {
		holder.OwesBack = append(holder.OwesBack, funds.CarriedBack{To: earlier.ID, Amount: amount})
	}
}

// payOwedRemainder pays as much of the holder's debt to an earlier allocation as the holder has free. The earlier
// allocation then passes the money on again.
func payOwedRemainder(tx *command.Tx, holderID uint64, owed funds.CarriedBack) {
	holder, _ := funds.FindAllocation(tx, holderID)
	holder.Reclaim(tx, owed.Amount)
	earlier, _ := funds.FindAllocation(tx, owed.To)
	wanted := schema.MinAmount(owed.Amount, earlier.CarriedOut, holder.CarriedIn)
	moved := carryBack(tx, "Correction of", &holder, &earlier, wanted)
	setOwedBack(tx, &holder, &earlier, schema.SubOrZero(wanted, moved))
	holder.Store(tx)
	if !moved.IsZero() {
		earlier.Update(tx)
	}
}

// carryBack moves up to an amount back to an earlier allocation, which can then carry it over again.
// The caller stores both.
func carryBack(tx *command.Tx, action string, holder, earlier *funds.Allocation, amount money.Amount) money.Amount {
	moved := holder.Transfer(tx, action, holder.Account, earlier.Account, amount)
	earlier.CarriedOut = schema.SubOrZero(earlier.CarriedOut, moved)
	holder.CarriedIn = schema.SubOrZero(holder.CarriedIn, moved)
	earlier.WaitsUntil = tx.Time + funds.LateWindow
	return moved
}

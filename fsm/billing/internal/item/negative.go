package item

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/schema"
)

// Negative usage can make a bill's total negative. A bill never pays out more than it has collected, so a negative bill
// passes its credit to other bills instead.

// IsNegative reports whether the bill has a credit that it has not passed on.
func (b *Bill) IsNegative() bool {
	return slices.ContainsFunc(b.Items, func(it *Item) bool { return it.Cost.Sign() < 0 })
}

// PassCredit lowers the costs of another bill, newest item first, and reports whether any has changed.
// Both bills must be settled afterwards.
func (b *Bill) PassCredit(other *Bill) (passed bool) {
	for _, from := range b.Items {
		if from.Cost.Sign() >= 0 {
			continue
		}
		for _, to := range slices.Backward(other.ItemsIn(b.FundsOf(from).Asset)) {
			amount := schema.Min(schema.Sub(nil, from.Cost), to.Cost)
			if amount.Sign() > 0 {
				from.Carry(schema.Sub(nil, amount))
				to.Carry(amount)
				passed = true
			}
		}
	}
	if passed {
		b.HasChanged = true
		other.Explain(Explanation{Reason: "negative usage in " + schema.MonthName(b.Key.Month)})
		other.Price()
	}
	return passed
}

// Carry permanently lowers the item's cost by credit. The caller must add the same amount to another item's cost.
func (it *Item) Carry(credit *big.Int) {
	it.Carried = schema.Add(it.Carried, credit)
	it.Cost = schema.Sub(it.Cost, credit)
}

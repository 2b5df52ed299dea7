package fill

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/schema"
)

// This file handles a payer whose accounts split each cost by shares. If an item (a part of a bill) costs 10.00 and the
// shares are 70:30, the accounts owe 7.00 and 3.00. If only the first account can pay, the other 3.00 remain the second
// account's debt. An item's amount due is the part of its cost that nothing covers yet. A source is an index into the
// funds that can pay the bill.

// divideByShares splits an amount among the accounts of a source. Each part is rounded down. The leftover minor units,
// such as cents, go to the accounts that are furthest below their fair part of the whole bill, so that rounding errors
// do not accumulate from item to item.
func (d *draft) divideByShares(source int, amount *big.Int) schema.Amounts {
	weights := schema.WeightsOf(d.Sources[source].Shares)
	assigned := d.assigned[source]
	fair := weights.Apportion(schema.Add(assigned.Sum(), amount))
	var shares, behind schema.Amounts
	var order []int
	for j, weight := range weights {
		share := schema.MulDiv(amount, weight, weights.Sum())
		shares = append(shares, share)
		behind = append(behind, schema.Sub(fair[j], schema.Add(assigned[j], share)))
		order = append(order, j)
	}
	slices.SortStableFunc(order, func(a, b int) int { return behind[b].Cmp(behind[a]) })
	leftover := schema.Sub(amount, shares.Sum()).Int64()
	for _, j := range order[:leftover] {
		shares[j] = schema.Add(shares[j], big.NewInt(1))
	}
	return shares
}

// divideAgain splits an amount that replaces payment p, as if p had not been made. It returns nil if the source has no
// shares.
func (d *draft) divideAgain(p Payment, amount *big.Int) schema.Amounts {
	if len(d.Sources[p.Source].Shares) == 0 {
		return nil
	}
	d.applyToSums(p, schema.Sub)
	defer d.applyToSums(p, schema.Add)
	return d.divideByShares(p.Source, amount)
}

// assignDue adjusts the debts of a source's accounts so that they add up to the item's amount due.
func (d *draft) assignDue(it *Item, source int) {
	d.limitOwed(it)
	p := d.paymentBy(it, source)
	unassigned := schema.Sub(it.Due(), p.Owed.Sum())
	for j, share := range d.divideByShares(source, unassigned) {
		p.Owed[j] = schema.Add(p.Owed[j], share)
	}
	d.setPayment(it, p)
}

// limitOwed scales down the accounts' debts if they add up to more than the item's amount due, which happens when
// something else has covered part of the item.
func (d *draft) limitOwed(it *Item) {
	for _, p := range it.Payments {
		if len(d.Sources[p.Source].Shares) > 0 && p.Owed.Sum().Cmp(it.Due()) > 0 {
			p.Owed = p.Owed.Apportion(it.Due())
			d.setPayment(it, p)
		}
	}
}

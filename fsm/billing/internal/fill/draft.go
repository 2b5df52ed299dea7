package fill

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/schema"
)

// draft is the working copy of a bill. Payments must be changed through setPayment, which updates the running sums: the
// remaining budgets, and assigned.
type draft struct {
	Bill
	Money
	// assigned is the total that each account has paid or owes, by source. It is empty for a source without shares.
	assigned []schema.Amounts
	// tookOver is set if an allocation has taken over from later funds in this pass over the items.
	tookOver bool
}

func newDraft(b Bill) *draft {
	b.Items = slices.Clone(b.Items)
	b.Released = b.Released.CopyFor(b.Sources)
	d := &draft{Bill: b}
	for _, source := range b.Sources {
		d.assigned = append(d.assigned, Zeros(len(source.Shares)))
	}
	for i := range b.Items {
		for _, p := range b.Items[i].Payments {
			d.applyToSums(p, schema.Add)
		}
	}
	return d
}

// applyToSums adds a payment to the sums, or subtracts it.
func (d *draft) applyToSums(p Payment, operation func(a, b *big.Int) *big.Int) {
	source := &d.Sources[p.Source]
	for j, account := range source.Accounts {
		d.Budgets.Spend(source, account, operation(nil, p.Paid[j]))
	}
	assigned := d.assigned[p.Source]
	for j := range assigned {
		assigned[j] = operation(assigned[j], schema.Add(p.Paid[j], p.Owed[j]))
	}
}

func (d *draft) paymentBy(it *Item, source int) Payment {
	return it.PaymentBy(source, len(d.Sources[source].Accounts))
}

func (d *draft) setPayment(it *Item, p Payment) {
	d.applyToSums(d.paymentBy(it, p.Source), schema.Sub)
	d.applyToSums(p, schema.Add)
	it.SetPayment(p)
}

// payingOrder returns two lists of source indexes. funds has the item's eligible sources, followed by the sources that
// have paid but are no longer eligible. byHand has the accounts that an administrator named to pay.
func (d *draft) payingOrder(it *Item) (funds, byHand []int) {
	all := slices.Clone(it.Eligible)
	for _, p := range it.Payments {
		if !slices.Contains(all, p.Source) {
			all = append(all, p.Source)
		}
	}
	for _, source := range all {
		if d.Sources[source].Kind == ByHand {
			byHand = append(byHand, source)
		} else {
			funds = append(funds, source)
		}
	}
	return funds, byHand
}

package fill

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/schema"
)

// Trim returns a copy of the bill in which no item is covered by more than it costs. When a cost has fallen, it removes
// write-offs first, then payments by hand, then the payments of the funds in reverse order, and finally credits. The
// money of a removed payment goes to Bill.Released.
func Trim(b Bill) Bill {
	d := newDraft(b)
	for i := range d.Items {
		it := &d.Items[i]
		cost := schema.AtLeastZero(it.Cost)
		switch {
		case it.HasFallen():
			it.Credited = schema.Min(schema.OrZero(it.Credited), cost)
			room := schema.Sub(cost, it.Credited)
			room = d.keepPayments(it, slices.Concat(d.payingOrder(it)), room)
			it.WrittenOff = schema.Min(schema.OrZero(it.WrittenOff), room)
		case it.Due().Sign() < 0: // a new credit replaces payments, and leaves a write-off alone
			room := schema.Sub(cost, schema.Add(it.Credited, it.WrittenOff))
			d.keepPayments(it, slices.Concat(d.payingOrder(it)), room)
		}
		it.SettledCost = cost
		d.limitOwed(it)
	}
	return d.Bill
}

// keepPayments keeps the payments of some sources, in order, as far as there is room, and releases the
// rest. It returns the room that is left.
func (d *draft) keepPayments(it *Item, sources []int, room *big.Int) *big.Int {
	for _, id := range sources {
		if it.indexOf(id) < 0 {
			continue
		}
		source := &d.Sources[id]
		p := d.paymentBy(it, id)
		shares := d.divideAgain(p, room)
		for j, account := range source.Accounts {
			kept := schema.Min(p.Paid[j], room)
			if shares != nil {
				kept = schema.Min(kept, shares[j])
				p.Owed[j] = schema.Sub(shares[j], kept)
			}
			d.Released[account] = schema.Add(d.Released[account], schema.Sub(p.Paid[j], kept))
			p.Paid[j] = kept
			room = schema.Sub(room, kept)
		}
		d.setPayment(it, p)
	}
	return room
}

package fill

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/project"
)

// Accounts that split costs by shares are rounded item by item, so their totals can drift. For example, two accounts
// with equal shares may end up paying 51 and 49 cents. This file moves single minor units (cents) to correct that.

// EvenShares corrects the rounding of a filled bill, so that each account pays its share of the payer's total, whatever
// the order of corrections. It only involves accounts that are charged or refunded anyway, or that share in a refund.
// earlier returns an item's covers from before Trim. before is the money passed to Fill, and left the money it returned.
func EvenShares(b Bill, earlier func(item int) Covers, before, left Money) (Bill, Money) {
	if !slices.ContainsFunc(b.Sources, func(s Source) bool { return len(s.Shares) > 0 }) {
		return b, left
	}
	d := newDraft(b)
	d.Free = left.Free.CopyFor(b.Sources)
	d.Owed = left.Owed
	for source := range b.Sources {
		for again := len(b.Sources[source].Shares) > 0; again; {
			again = d.moveOddUnit(source, earlier, before.Free)
		}
	}
	left.Free = d.Free
	return d.Bill, left
}

// moveOddUnit moves a minor unit of the latest item from the account that is furthest above its share to the one
// that is furthest below. It reports whether it could.
func (d *draft) moveOddUnit(source int, earlier func(item int) Covers, freeBefore Balances) bool {
	over, under, excess := d.furthestFromShares(source)
	var latest *Item
	// Rounding explains a unit for each item, and two for the total. A larger difference has another cause,
	// such as a share that was written off.
	tolerance := int64(2)
	for i := range d.Items {
		it := &d.Items[i]
		if k := it.indexOf(source); k >= 0 {
			tolerance++
			if it.Payments[k].Paid[over].Sign() > 0 {
				latest = it
			}
		}
	}
	accounts := d.Sources[source].Accounts
	isRounding := excess.Sign() > 0 && excess.Cmp(big.NewInt(tolerance)) <= 0
	if !isRounding || latest == nil {
		return false
	}
	isInvolved := d.isRefunded(accounts[over]) || d.isCharged(accounts[over], freeBefore) || d.sharesInRefund(source, over, earlier)
	if !isInvolved || !d.exchangeUnit(accounts[over], accounts[under], freeBefore) {
		return false
	}
	p := d.paymentBy(latest, source)
	p.Paid[over] = schema.Sub(p.Paid[over], big.NewInt(1))
	p.Paid[under] = schema.Add(p.Paid[under], big.NewInt(1))
	d.setPayment(latest, p)
	return true
}

// furthestFromShares returns the positions of two accounts, and how far the first is above its share.
func (d *draft) furthestFromShares(source int) (over, under int, excess *big.Int) {
	assigned := d.assigned[source]
	var excesses []*big.Int
	for j, fair := range schema.WeightsOf(d.Sources[source].Shares).Apportion(assigned.Sum()) {
		excesses = append(excesses, schema.Sub(assigned[j], fair))
		if excesses[j].Cmp(excesses[over]) > 0 {
			over = j
		}
		if excesses[j].Cmp(excesses[under]) < 0 {
			under = j
		}
	}
	return over, under, excesses[over]
}

func (d *draft) isRefunded(a project.Paying) bool { return d.Released.Of(a).Cmp(d.Owed.Of(a)) > 0 }

func (d *draft) isCharged(a project.Paying, freeBefore Balances) bool {
	return d.Free.Of(a).Cmp(freeBefore.Of(a)) < 0
}

// sharesInRefund reports whether the source's jth account had paid for an item of which the source now pays less.
// Its part of the difference may have been rounded to 0.
func (d *draft) sharesInRefund(source, j int, earlier func(item int) Covers) bool {
	for i := range d.Items {
		covers := earlier(i)
		paid := d.paymentBy(&d.Items[i], source).Paid
		paidBefore := covers.PaymentBy(source, len(paid)).Paid
		if paidBefore[j].Sign() > 0 && paid.Sum().Cmp(paidBefore.Sum()) < 0 {
			return true
		}
	}
	return false
}

// exchangeUnit releases one minor unit to the account over, and takes one from the account under. It reports false and
// does nothing unless under is being refunded, or is being charged and has money left.
func (d *draft) exchangeUnit(over, under project.Paying, freeBefore Balances) bool {
	unit := big.NewInt(1)
	switch {
	case d.isRefunded(under):
		d.Released.withdraw(under, unit)
	case d.isCharged(under, freeBefore) && d.Free.Of(under).Sign() > 0:
		d.Free.withdraw(under, unit)
	default:
		return false
	}
	d.Released[over] = schema.Add(d.Released[over], unit)
	return true
}

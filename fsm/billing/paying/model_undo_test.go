package paying

import (
	"cmp"
	"slices"
)

// This file follows what docs/reference/settlement.md says about taking a credit back.

// givenPart is a part of a credit on an item, on a purchase or, if it is unused, on neither.
type givenPart struct {
	*creditPart
	item     *item
	purchase *purchase
}

func (g givenPart) isUsed() bool { return g.item != nil || g.purchase != nil }

// givenCredits returns those of a month, in the order in which they are undone.
func (m *model) givenCredits(of subject, asset string) (all []givenPart) {
	for _, part := range filter(m.unusedCredits, func(p *creditPart) bool { return p.of == of && p.asset == asset }) {
		all = append(all, givenPart{creditPart: part})
	}
	for _, p := range m.purchasesIn(of, asset) {
		for _, part := range p.credits {
			all = append(all, givenPart{creditPart: part, purchase: p})
		}
	}
	for _, it := range cmp.Or(m.findBill(of), &bill{}).itemsIn(asset) {
		for _, part := range it.credits {
			all = append(all, givenPart{creditPart: part, item: it})
		}
	}
	slices.SortStableFunc(all, func(x, y givenPart) int {
		return cmp.Or(cmp.Compare(y.number, x.number), falseFirst(x.isUsed(), y.isUsed()), latestFirst(x.creditPart, y.creditPart))
	})
	return filter(all, func(g givenPart) bool { return g.amount > 0 })
}

// undoCredits takes back up to an amount of those given credits that are selected.
func (m *model) undoCredits(b *bill, given []givenPart, selects func(givenPart) bool, amount cents) (undone cents, ok bool) {
	ok = true
	for _, g := range filter(given, selects) {
		taken := min(amount-undone, g.amount)
		undone += taken
		if g.purchase != nil {
			ok = ok && m.chargeAgain(g, g.take(taken))
			continue
		}
		g.amount -= taken
		if g.item == nil || taken == 0 {
			continue
		}
		m.addCredit(b, g.item, -taken)
		b.undone[creditInAsset{g.number, g.item.funds.asset}] += taken
		madeRoom := func(other givenPart) bool {
			isOlder := other.item == nil || other.item != g.item && other.item.time.last.midnight() <= g.day
			return other.number == g.inPlaceOf && isOlder
		}
		restored, charged := m.undoCredits(b, given, madeRoom, taken)
		m.giveCredit(b, g.item, creditPart{number: g.inPlaceOf, moves: true}, restored, g.ofDebt)
		ok = ok && charged
	}
	return undone, ok
}

// chargeAgain collects what a credit has refunded of a purchase, and reports whether the accounts can pay.
func (m *model) chargeAgain(g givenPart, amounts []cents) bool {
	p := g.purchase
	for i, amount := range amounts {
		from := cmp.Or(g.refundedTo[p.payments[i].account], p.payments[i].account)
		if amount == 0 {
			continue
		}
		if a := m.allocationOf(from); a != nil {
			m.takeBack(a, amount)
		}
		if from.send(m.revenue(from.asset), amount) < amount {
			return false
		}
		p.payments[i].amount += amount
		m.postInPlaceOf(p.subject, p.payments[i].account, from, amount)
		m.enter(p.project, from.asset, corrections, amount)
		m.passRemainderOf(from)
	}
	return true
}

// postInPlaceOf posts a payment that counts as another account's.
func (m *model) postInPlaceOf(of subject, paid, from *account, amount cents) {
	m.post(of, from, amount)
	from.used -= amount
	paid.used += amount
}

type creditInAsset struct {
	number int
	asset  string
}

// divertedRefund is money of a credit that went to a substitute.
type divertedRefund struct {
	credit   int
	paid, to *account
	amount   cents
}

// divertedFrom returns what the undone credits have sent elsewhere in place of an account.
func (b *bill) divertedFrom(a *account) []*divertedRefund {
	return filter(b.diverted, func(d *divertedRefund) bool { return d.paid == a && b.undone[creditInAsset{d.credit, a.asset}] > 0 })
}

// collect pays up to an amount for an account, first with that money, and returns how much it was.
func (s *settlement) collect(a *account, amount cents) (sent cents) {
	send := func(from *account, most cents) cents {
		part := from.send(s.revenue(a.asset), min(most, amount-sent))
		s.postInPlaceOf(s.bill.subject, a, from, part)
		sent += part
		return part
	}
	for _, d := range s.bill.divertedFrom(a) {
		undone := creditInAsset{d.credit, a.asset}
		returned := send(d.to, min(d.amount, s.bill.undone[undone]))
		d.amount -= returned
		s.bill.undone[undone] -= returned
	}
	send(a, amount)
	return sent
}

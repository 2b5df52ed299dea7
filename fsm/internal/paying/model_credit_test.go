package paying

import (
	"cmp"
	"slices"
)

// This file follows the section "Credits" of docs/reference/payments.md.

// creditPart is what one credit covers of an item or a purchase.
type creditPart struct {
	// number orders the credits.
	number int
	// day is 0 in a credit for the month.
	day hours
	// moves is false in a credit without an amount.
	moves, ofDebt bool
	amount        cents
	// refunds has what each payment of a purchase got back.
	refunds []cents
}

func amountOfPart(p *creditPart) cents { return p.amount }

func (p *creditPart) isFor(it *item) bool { return p.day == 0 || it.time.last.midnight() == p.day }

// yields reports whether it makes room for a credit for a day.
func (p *creditPart) yields() bool { return p.moves && p.day == 0 }

// creditable returns what is paid or due.
func (it *item) creditable() cents { return max(0, it.cost) - it.credited - it.writtenOff }

// creditItems gives a credit, first for debts and then for payments. It returns how much that was.
func (m *model) creditItems(b *bill, asset string, c creditPart) (given cents) {
	items := reversed(filter(b.itemsIn(asset), c.isFor))
	give := func(it *item, amount cents, ofDebt bool) {
		if amount == 0 {
			return
		}
		part := find(it.credits, func(p *creditPart) bool { return p.number == c.number && p.ofDebt == ofDebt })
		if part == nil {
			part = &creditPart{number: c.number, day: c.day, moves: c.moves, ofDebt: ofDebt}
			it.credits = append(it.credits, part)
		}
		part.amount += amount
		m.addCredit(b, it, amount)
		given += amount
	}
	for _, it := range items {
		give(it, min(c.amount-given, it.due()), true)
	}
	for _, it := range items {
		give(it, min(c.amount-given, it.creditable()), false)
	}
	for _, it := range filter(items, func(*item) bool { return c.day != 0 }) {
		yielding := total(filter(it.credits, (*creditPart).yields), amountOfPart)
		displaced := m.reduceCredits(b, it, min(c.amount-given, yielding, total(b.itemsIn(asset), (*item).creditable)))
		for _, other := range displaced {
			give(it, other.amount, other.ofDebt)
		}
		for _, other := range displaced {
			m.creditItems(b, asset, other)
		}
	}
	return given
}

// reduceCredits takes an amount off the credits of an item, and returns the parts that move elsewhere.
func (m *model) reduceCredits(b *bill, it *item, amount cents) (moving []creditPart) {
	m.addCredit(b, it, -amount)
	for _, p := range sorted(it.credits, func(x, y *creditPart) int {
		return cmp.Or(falseFirst(!x.moves, !y.moves), cmp.Compare(x.day, y.day), latestFirst(x, y))
	}) {
		taken := *p
		taken.amount = min(amount, p.amount)
		p.amount -= taken.amount
		amount -= taken.amount
		if p.moves && taken.amount > 0 {
			moving = append(moving, taken)
		}
	}
	return moving
}

func latestFirst(x, y *creditPart) int {
	return cmp.Or(cmp.Compare(y.number, x.number), falseFirst(x.ofDebt, y.ofDebt))
}

// creditPurchases gives a credit, starting with the last purchase. It reports whether the money could move.
func (m *model) creditPurchases(all []*purchase, c creditPart) bool {
	for _, p := range reversed(all) {
		part := c
		part.amount = min(c.amount, p.paid())
		if part.amount == 0 {
			continue
		}
		part.refunds = divide(part.amount, p.amounts())
		if !m.refundPurchases([]*purchase{p}, part.amount) {
			return false
		}
		p.credits = append(p.credits, &part)
		c.amount -= part.amount
	}
	return true
}

// take lowers the credit of a purchase, and returns each payment's part of the amount.
func (p *creditPart) take(amount cents) []cents {
	parts := divide(amount, p.refunds)
	for i, part := range parts {
		p.refunds[i] -= part
	}
	p.amount -= amount
	return parts
}

// purchasesIn returns the jobs or prepaid terms that a credit can refund, oldest first.
func (m *model) purchasesIn(of subject, asset string) []*purchase {
	all := filter(m.purchases, func(p *purchase) bool { return p.subject == of && p.of.asset == asset })
	return sorted(all, func(a, b *purchase) int {
		return cmp.Or(cmp.Compare(a.lastUse, b.lastUse), cmp.Compare(a.of.name, b.of.name))
	})
}

// moveCredits moves up to an amount of a refunded purchase's credits to the others.
func (m *model) moveCredits(from *purchase, amount cents) (moved cents, ok bool) {
	others := m.purchasesIn(from.subject, from.of.asset)
	for _, p := range reversed(filter(from.credits, (*creditPart).yields)) {
		part := *p
		part.amount = min(amount-moved, p.amount, total(others, (*purchase).paid))
		p.take(part.amount)
		if !m.creditPurchases(others, part) {
			return 0, false
		}
		moved += part.amount
	}
	return moved, true
}

// chargeAgain collects what a credit has refunded of a purchase, and reports whether the accounts can pay.
func (m *model) chargeAgain(p *purchase, amounts []cents) bool {
	for i, amount := range amounts {
		from := p.payments[i].account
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
		m.post(p.subject, from, amount)
		m.enter(p.project, from.asset, charges, amount)
		m.passRemainderOf(from)
	}
	return true
}

// undoCredits takes back up to an amount of the credits for a day or, with 0, for the month.
func (m *model) undoCredits(of subject, asset string, forDay hours, amount cents) (undone cents, ok bool) {
	var parts []*creditPart
	undo := make(map[*creditPart]func(cents) bool)
	for _, p := range m.purchasesIn(of, asset) {
		for _, part := range p.credits {
			undo[part] = func(amount cents) bool { return m.chargeAgain(p, part.take(amount)) }
		}
		parts = append(parts, p.credits...)
	}
	b := cmp.Or(m.findBill(of), &bill{})
	for _, it := range b.itemsIn(asset) {
		for _, part := range it.credits {
			undo[part] = func(amount cents) bool {
				part.amount -= amount
				m.addCredit(b, it, -amount)
				return true
			}
		}
		parts = append(parts, it.credits...)
	}
	slices.SortStableFunc(parts, latestFirst)
	for _, part := range filter(parts, func(p *creditPart) bool { return p.day == forDay }) {
		taken := min(amount-undone, part.amount)
		if !undo[part](taken) {
			return 0, false
		}
		undone += taken
	}
	return undone, true
}

package paying

import (
	"cmp"
)

// This file follows the section "Credits" of docs/reference/settlement.md.

// creditPart is what one credit covers of an item or a purchase.
type creditPart struct {
	// number orders the credits.
	number int
	// day is 0 in a credit for the month.
	day hours
	// moves is false in a credit without an amount.
	moves, ofDebt bool
	amount        cents
	// covered has the usage that the item had when it was given, less the sums that were voided.
	covered map[line]int64
	// refunds has what each payment of a purchase got back.
	refunds []cents
	// inPlaceOf is the number of the month's credit that made room for it, or 0.
	inPlaceOf int
	// refundedTo has the substitutes that got the refunds of a purchase.
	refundedTo map[*account]*account
	// of and asset are set once it has left its charge.
	of    subject
	asset string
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
		m.giveCredit(b, it, c, amount, ofDebt)
		given += amount
	}
	c.inPlaceOf = 0
	for _, it := range items {
		give(it, min(c.amount-given, it.due()), true)
	}
	for _, it := range items {
		give(it, min(c.amount-given, it.creditable()), false)
	}
	for _, it := range filter(items, func(*item) bool { return c.day != 0 }) {
		yielding := total(filter(it.credits, (*creditPart).yields), amountOfPart)
		for _, other := range m.reduceCredits(b, it, min(c.amount-given, yielding)) {
			c.inPlaceOf = other.number
			give(it, other.amount, other.ofDebt)
		}
	}
	return given
}

func (m *model) giveCredit(b *bill, it *item, c creditPart, amount cents, ofDebt bool) {
	if amount == 0 {
		return
	}
	c.amount, c.ofDebt = 0, ofDebt
	part := find(it.credits, func(p *creditPart) bool { return latestFirst(p, &c) == 0 })
	if part == nil {
		part = &c
		part.covered = make(map[line]int64)
		for _, q := range it.quantities {
			part.covered[q.line] = q.quantity
		}
		it.credits = append(it.credits, part)
	}
	part.amount += amount
	b.lastCredit = c.number
	m.addCredit(b, it, amount)
}

// reduceCredits takes an amount off the credits of an item, and returns the parts that become spare.
func (m *model) reduceCredits(b *bill, it *item, amount cents) (moving []creditPart) {
	m.addCredit(b, it, -amount)
	for _, p := range sorted(it.credits, func(x, y *creditPart) int {
		return cmp.Or(falseFirst(!x.moves, !y.moves), cmp.Compare(x.day, y.day), latestFirst(x, y))
	}) {
		taken := *p
		taken.amount, taken.of, taken.asset = min(amount, p.amount), b.subject, it.funds.asset
		p.amount -= taken.amount
		amount -= taken.amount
		if p.moves && taken.amount > 0 {
			moving = append(moving, taken)
		}
	}
	b.spare = append(b.spare, moving...)
	return moving
}

// giveSpareCredits gives them again, and keeps the rest as unused.
func (m *model) giveSpareCredits(b *bill) {
	for len(b.spare) > 0 {
		c := b.spare[0]
		b.spare = b.spare[1:]
		c.amount -= m.creditItems(b, c.asset, c)
		if c.day == 0 {
			purchases := m.purchasesIn(c.of, c.asset)
			paid := total(purchases, (*purchase).paid)
			if !m.creditPurchases(purchases, c) {
				m.failedRefunds++
			}
			c.amount -= paid - total(purchases, (*purchase).paid)
		}
		m.unusedCredits = append(m.unusedCredits, &c)
	}
}

// leaveCredits takes a voided record out of the credits that were given after it.
func (r *record) leaveCredits() {
	for _, p := range r.item.credits {
		if p.number > r.creditsBefore {
			p.covered[line{"amount", r.bill.month}] -= r.amount
		}
	}
}

// limitCreditsOfEverything keeps them from covering later usage.
func (m *model) limitCreditsOfEverything(b *bill, it *item) {
	var given cents
	for _, p := range filter(it.credits, func(p *creditPart) bool { return !p.moves }) {
		var covered, later cents
		for _, l := range []line{{"amount", b.month}, {"peak", b.month}, {"level", b.month}} {
			quantity := it.quantityOf(l)
			kept := min(quantity, p.covered[l])
			if quantity != 0 || kept != 0 {
				price, per := m.price(b.roundingKey(it, l).priceKey), unitOf(b.resource, l.metric)
				covered += price.times(kept, per)
				later += price.times(quantity-kept, per)
			}
		}
		if covered > 0 {
			covered = max(covered, it.cost-later)
		}
		if excess := given + p.amount - covered; later > 0 && excess > it.lines {
			taken := min(excess, p.amount)
			p.amount -= taken
			m.addCredit(b, it, -taken)
		}
		given += p.amount
	}
}

func (it *item) quantityOf(l line) int64 {
	for _, q := range it.quantities {
		if q.line == l {
			return q.quantity
		}
	}
	return 0
}

func latestFirst(x, y *creditPart) int {
	return cmp.Or(cmp.Compare(y.number, x.number), cmp.Compare(y.inPlaceOf, x.inPlaceOf), falseFirst(x.ofDebt, y.ofDebt))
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
		part.ofDebt, part.refundedTo = false, make(map[*account]*account)
		for _, payment := range filter(p.payments, func(h *hold) bool { return !h.account.isOpen() }) {
			part.refundedTo[payment.account] = m.refundTo
		}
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
	for _, p := range reversed(from.credits) {
		part := *p
		part.amount, part.of, part.asset = min(amount-moved, p.amount), from.subject, from.of.asset
		p.take(part.amount)
		moved += part.amount
		if !p.moves {
			continue
		}
		unused := part
		unused.amount = max(0, part.amount-total(others, (*purchase).paid))
		m.unusedCredits = append(m.unusedCredits, &unused)
		if !m.creditPurchases(others, part) {
			return 0, false
		}
	}
	return moved, true
}

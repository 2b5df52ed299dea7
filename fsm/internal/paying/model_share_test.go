package paying

import (
	"slices"
)

// This file follows the section "Shares" of docs/reference/payments.md.

// share divides an amount among the accounts of a payer.
func (b *bill) share(from source, amount cents) []cents {
	shares := from.payer.shares
	parts := make([]cents, len(shares))
	for i := range parts {
		parts[i] = amount * shares[i] / 100
	}
	odd := amount - sum(parts)
	if odd == 0 {
		return parts
	}
	onBill := slices.Clone(parts)
	for _, it := range b.items {
		if c := it.findCover(from); c != nil {
			for i := range onBill {
				onBill[i] += c.paid[i] + c.owed[i]
			}
		}
	}
	below := divide(sum(onBill)+odd, shares)
	for i := range below {
		below[i] -= onBill[i]
	}
	for range odd {
		furthest := slices.Index(below, slices.Max(below))
		parts[furthest]++
		below[furthest] = -unlimited
	}
	return parts
}

// keepShares divides what is left for a payer again.
func (b *bill) keepShares(c *cover, left cents) {
	paid := slices.Clone(c.paid)
	clear(c.paid)
	clear(c.owed)
	parts := b.share(c.source, left)
	c.paid = paid
	for i, part := range parts {
		b.release(c, i, c.paid[i]-part)
		c.owed[i] = part - c.paid[i]
	}
}

// limitOwed reduces what accounts owe in proportion, after something else has covered the debt.
func (it *item) limitOwed() {
	for _, c := range it.covers {
		if sum(c.owed) > it.due() {
			c.owed = divide(it.due(), c.owed)
		}
	}
	it.covers = slices.DeleteFunc(it.covers, func(c *cover) bool { return c.amount()+sum(c.owed) == 0 })
}

func (s *settlement) payShares(it *item, from source) {
	if it.due() == 0 {
		return
	}
	it.limitOwed()
	c := it.coverBy(from)
	for i, part := range s.bill.share(from, it.due()-sum(c.owed)) {
		c.owed[i] += part
		c.owed[i] -= s.payCommitted(it, from, i, c.owed[i])
	}
	budget := min(sum(c.owed), s.budgetLeft(from.payer, s.bill))
	pay := func(i int, amount cents) {
		paid := s.payFree(it, from, i, amount)
		c.owed[i] -= paid
		budget -= paid
	}
	for i, part := range divide(budget, c.owed) {
		pay(i, part)
	}
	for i := range c.owed {
		pay(i, min(budget, c.owed[i]))
	}
}

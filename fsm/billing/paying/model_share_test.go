package paying

import (
	"slices"
)

// This file follows the section "Shares" of docs/reference/settlement.md.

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

// evenShares moves odd cents among the accounts that the settlement charges or refunds.
func (s *settlement) evenShares() {
	var payers []source
	for _, it := range s.bill.items {
		for _, c := range it.covers {
			if c.hasShares() && !slices.ContainsFunc(payers, c.is) {
				payers = append(payers, c.source)
			}
		}
	}
	for _, from := range payers {
		for s.moveOddCent(from) {
		}
	}
}

// sharesInRefund reports whether a payer's ith account had paid for an item of which the payer now pays less.
func (b *bill) sharesInRefund(from source, i int) bool {
	return slices.ContainsFunc(b.items, func(it *item) bool {
		before := find(it.settledCovers, func(c *cover) bool { return c.is(from) })
		now := it.findCover(from)
		return before != nil && before.paid[i] > 0 && (now == nil || now.amount() < before.amount())
	})
}

func (s *settlement) moveOddCent(from source) bool {
	b, accounts := s.bill, from.accounts()
	var covers []*cover
	excess := make([]cents, len(accounts))
	for _, it := range reversed(b.items) {
		if c := it.findCover(from); c != nil {
			covers = append(covers, c)
			for i := range excess {
				excess[i] += c.paid[i] + c.owed[i]
			}
		}
	}
	for i, fair := range divide(sum(excess), from.payer.shares) {
		excess[i] -= fair
	}
	over, under := slices.Index(excess, slices.Max(excess)), slices.Index(excess, slices.Min(excess))
	giver, taker := accounts[over], accounts[under]
	isRefunded := func(a *account) bool { return b.released[a] > b.owed[a] }
	c := find(covers, func(c *cover) bool { return c.paid[over] > 0 })
	switch {
	case excess[over] == 0 || excess[over] > cents(len(covers)+2) || c == nil:
		return false
	case !isRefunded(giver) && s.sent[giver] == 0 && !b.sharesInRefund(from, over):
		return false
	case isRefunded(taker):
		b.reuse(taker, 1)
	case s.sent[taker] > 0 && s.collect(taker, 1) == 1:
		s.sent[taker]++
	default:
		return false
	}
	b.release(c, over, 1)
	c.paid[under]++
	return true
}

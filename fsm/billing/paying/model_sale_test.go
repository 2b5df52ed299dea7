package paying

import (
	"cmp"
	"slices"
)

// This file follows the section "Sales" of docs/reference/payments.md.

// sale has a reservation without a resource, so that it does not pass for an allowance.
type sale struct {
	*reservation
	sells string
}

func (m *model) sale(id string) *sale { return find(m.sales, func(s *sale) bool { return s.id == id }) }

// mostFor returns the price of a quantity at the time of the sale, rounded up.
func (m *model) mostFor(s *sale, quantity int64) (funds, cents) {
	at := s.term.start
	f := m.fundsDuring(s.project, s.sells, span{at, at})
	return f, m.price(priceKey{s.sells, "amount", f.asset, s.project.classAt(at), at.month()}).timesRoundedUp(quantity)
}

func (m *model) releaseSale(s *sale) {
	m.shrink(s.reservation, s.openHolds(), 0)
	s.ended = true
}

func (m *model) expireSales() {
	for _, s := range sorted(m.sales, func(a, b *sale) int { return cmp.Compare(a.term.end, b.term.end) }) {
		if !s.ended && s.term.end <= m.now {
			m.releaseSale(s)
		}
	}
}

// paySale pays for the record of a sale from its holds, and releases the rest.
func (m *model) paySale(s *sale, r *record) {
	it := r.item
	due := -it.covered() - it.carried
	for _, q := range it.quantities {
		due += m.price(priceKey{s.sells, q.metric, it.funds.asset, it.class, q.month}).times(q.quantity, 1)
	}
	f, most := m.mostFor(s, r.amount)
	parts := s.split(s.openHolds(), max(0, min(most, due)))
	for _, h := range s.openHolds() {
		from, isOwn := m.sourceOf(h, it.funds)
		if parts[h] > 0 && isOwn && m.revenue(s.asset).isOpen() {
			it.coverBy(from).paid[slices.Index(from.accounts(), h.account)] += parts[h]
			it.settledCost = max(it.settledCost, it.covered())
			it.settledCovers = it.copyCovers()
			due -= parts[h]
			m.capture(r.bill.subject, h, parts[h])
		}
		m.releaseHold(h, h.amount)
	}
	r.bill.setCosts() // the payment may have closed an item, which rounding does not reopen
	s.ended, s.completed = true, true
	if due <= 0 {
		return
	}
	m.settle(r.bill)
	if r.bill.hasDebt() {
		r.bill.unpaidSales = append(r.bill.unpaidSales, f)
	}
}

func (b *bill) hasDebt() bool {
	return slices.ContainsFunc(b.items, func(it *item) bool { return it.due() > 0 })
}

// collectSales settles the bills with unpaid sales that compete with a purchase for some funds.
func (m *model) collectSales(f funds) {
	if f.owner == nil {
		return
	}
	unpaid := filter(m.bills, func(b *bill) bool { return len(b.unpaidSales) > 0 })
	unpaid = reversed(sorted(unpaid, func(a, b *bill) int { return cmp.Compare(a.month, b.month) }))
	bills := filter(unpaid, func(b *bill) bool { return b.project == f.owner || b.project.path == team && f.owner.path == lab })
	if f.payer != nil {
		for _, a := range f.payer.accounts {
			bills = append(bills, filter(unpaid, func(b *bill) bool {
				return !slices.Contains(bills, b) && slices.ContainsFunc(b.unpaidSales, func(own funds) bool { return own.has(a) })
			})...)
		}
	}
	for _, b := range bills {
		if b.next != 0 {
			m.settle(b)
		}
		if !b.hasDebt() {
			b.unpaidSales = nil
		}
	}
}

// admits reports whether funds have an amount, also after they have paid for finished sales.
func (m *model) admits(f funds, amount cents) bool {
	if m.available(f) < amount {
		return false
	}
	m.collectSales(f)
	return m.available(f) >= amount
}

func (m *model) sourceOf(h *hold, f funds) (from source, isOwn bool) {
	if a := m.allocationOf(h.account); a != nil {
		return source{allocation: a}, slices.Contains(f.allocations, a)
	}
	return source{payer: f.payer}, f.payer != nil && f.owner == h.budget.project && slices.Contains(f.payer.accounts, h.account)
}

package paying

import (
	"cmp"
	"slices"
)

// This file decides when each bill is settled, which matters if several need the same money.

func (m *model) settle(bills ...*bill) {
	for _, b := range bills {
		m.update(b)
		m.pay(b)
	}
}

// update brings a bill's items and costs up to date.
func (m *model) update(b *bill) {
	if last := b.lastGaugeItem(); last != nil || b.resource == machine && m.levelAt(b.project, b.month) > 0 {
		isCounted, items := last != nil && last.until == min(m.now, b.month.nextMonth()), len(b.items)
		m.accrue(b)
		if !isCounted || len(b.items) > items {
			m.recount(b.project, machine)
		}
	}
	m.chargeFreeUsage(b)
	b.setCosts()
}

func (m *model) pay(b *bill) {
	m.passNegativeCosts(b)
	(&settlement{model: m, bill: b}).run()
}

// openNext returns the next month's bill if a gauge has run into that and it is new, or nil.
func (m *model) openNext(b *bill) *bill {
	of := subject{b.project, b.resource, b.month.nextMonth()}
	if b.resource != machine || m.now < of.month || b.project.removed || m.findBill(of) != nil || m.levelAt(b.project, of.month-hour) == 0 {
		return nil
	}
	next := m.openBill(of)
	m.scheduleSoon(next)
	return next
}

func (m *model) writeOffDebts(b *bill) {
	for _, it := range b.items {
		m.addWriteOff(b, it, it.due())
	}
}

// chargeFreeUsage gives funds to the free items of an open month, once the project has some for it.
func (m *model) chargeFreeUsage(b *bill) {
	free := b.itemsIn("")
	if len(free) == 0 || m.isClosed(b.month) || m.fundsDuring(b.project, b.resource, span{b.month, b.month.nextMonth() - hour}).asset == "" {
		return
	}
	for _, it := range free {
		it.funds, it.class = m.fundsOn(b, it.time)
	}
	m.priceItems(b)
}

// passNegativeCosts reduces the project's other bills by what a negative bill is worth.
func (m *model) passNegativeCosts(b *bill) {
	negatives := filter(b.items, func(it *item) bool { return it.cost < 0 })
	if len(negatives) == 0 {
		return
	}
	for _, other := range reversed(m.billsOf(b.project, b.resource)) {
		if other == b {
			continue
		}
		m.update(other)
		var passed cents
		for _, negative := range negatives {
			for _, it := range reversed(other.itemsIn(negative.funds.asset)) {
				part := max(0, min(-negative.cost, it.cost))
				it.carry(part)
				negative.carry(-part)
				passed += part
			}
		}
		if passed > 0 {
			other.setCosts()
			(&settlement{model: m, bill: other}).run()
		}
	}
}

func (it *item) carry(amount cents) {
	it.carried += amount
	it.cost -= amount
}

func (m *model) scheduleSoon(b *bill) { b.next = min(cmp.Or(b.next, never), m.now+hour) }

func (m *model) schedule(b *bill) {
	isEven := len(b.released) == 0 && !slices.ContainsFunc(b.items, func(it *item) bool { return it.cost != it.covered() })
	hasFreeUsage := slices.ContainsFunc(b.items, func(it *item) bool { return it.funds.asset == "" })
	end, closing := b.month.nextMonth(), closingOf(b.month)
	switch {
	case b.project.removed && len(b.released) == 0:
		b.next = 0
	case !isEven && m.now < closing && !b.project.removed:
		b.next = m.now + hour
	case !isEven:
		b.next = m.now + day
	case m.now < end && (hasFreeUsage || b.resource == machine && m.levelAt(b.project, m.now) > 0):
		b.next = min(m.now+day, end)
	case m.now < closing && hasFreeUsage:
		b.next = min(m.now+day, closing)
	default:
		b.next = 0
	}
	m.openNext(b)
}

func (m *model) pendingBills(p *group) []*bill {
	mayBecomeCharged := func(b *bill) bool { return !m.isClosed(b.month) && len(b.itemsIn("")) == len(b.items) }
	return filter(m.bills, func(b *bill) bool { return b.project == p && (b.next != 0 || mayBecomeCharged(b)) })
}

// settleProject is usage settle. It repeats, because a later bill may have freed money.
func (m *model) settleProject(p *group) {
	bills := m.pendingBills(p)
	for _, b := range bills {
		if next := m.openNext(b); next != nil {
			bills = append(bills, next)
		}
	}
	for before := -1; before != m.changes; {
		before = m.changes
		m.settle(bills...)
		bills = m.pendingBills(p)
	}
}

// settleAll settles one project after another until nothing moves, as the test does after a step.
func (m *model) settleAll() {
	for before := -1; before != m.changes; {
		before = m.changes
		for _, path := range projectPaths {
			m.settleProject(m.project(path))
		}
	}
}

// settleScheduled settles some of the scheduled bills, in the order of the schedule.
func (m *model) settleScheduled(selects func(*bill) bool) {
	bills := filter(m.bills, func(b *bill) bool { return b.next != 0 && selects(b) })
	m.settle(sorted(bills, func(a, b *bill) int { return cmp.Compare(a.next, b.next) })...)
}

// advance does what has become due by a time: first for allocations, then sales, bills, jobs and drives.
func (m *model) advance(to hours) {
	dues := make(map[*allocation]hours)
	for _, a := range m.allocations {
		dues[a] = m.nextReview(a)
	}
	from := m.now
	m.now = to
	if to == to.month() {
		m.expiries[from.month()] = closingOf(from) + m.retention
	}
	reviewed := make(map[*group]bool)
	for _, a := range sorted(m.allocations, func(a, b *allocation) int { return cmp.Compare(dues[a], dues[b]) }) {
		if dues[a] <= to && !reviewed[a.owner] {
			reviewed[a.owner] = true
			m.reviewAllocations(a.owner)
		}
	}
	m.expireSales()
	m.settleScheduled(func(b *bill) bool { return b.next <= to })
	m.settleScheduled(func(b *bill) bool { // closing a month tries the bills that have not just been settled
		return b.month >= m.firstOpenFile && m.isClosed(b.month) && b.next < to+day
	})
	m.firstOpenFile = m.firstOpenMonth()
	for _, r := range m.running(cluster) {
		if r.completed {
			m.payJob(r)
		}
	}
	for _, r := range m.running(storage) {
		if to.midnight() > from {
			m.closeDay(r)
		}
	}
}

package paying

import (
	"cmp"
	"slices"
	"strconv"
)

// This file follows docs/manage/allocations.md.

const (
	// lateWindow is for how long an ended allocation pays for late usage, or waits for a successor.
	lateWindow = 90 * day
	// endNotice is how long before its end an allocation is announced to end.
	endNotice = 14 * day
)

type allocation struct {
	period
	created hours
	// grant is the same for all periods of an allocation that renews, and number counts these.
	grant     string
	number    int
	owner     *group
	resources scope
	account   *account
	amount    cents
	// renewals spans all periods of an allocation that has yet to renew.
	renewals  period
	carryOver bool
	cancelled bool
	// cancelling keeps the remainder until the debts are paid.
	cancelling bool

	// predecessor is the allocation that it renews, and successor the one that has received its remainder.
	predecessor, successor          *allocation
	returned, carriedIn, carriedOut cents
	// lostSuccessor is when its successor was cancelled.
	lostSuccessor hours
	gaveBack      []*gift
}

// gift is what a cancellation returned to a predecessor.
type gift struct {
	to     *allocation
	amount cents
}

// waitsUntil returns when an ended allocation stops waiting for a successor.
func (a *allocation) waitsUntil() hours { return max(a.end, a.lostSuccessor) + lateWindow }

func (m *model) poolOf(a *allocation) *account { return m.account(poolIn(a.account.asset)) }

// allocationOf returns nil for an account that is not an allocation's.
func (m *model) allocationOf(of *account) *allocation {
	return find(m.allocations, func(a *allocation) bool { return a.account == of })
}

// unended returns an allocation that has not ended, or nil.
func (m *model) unended(name string) *allocation {
	return find(m.allocations, func(a *allocation) bool { return a.account.name == name && a.end > m.now })
}

// open adds an allocation, and fills its account.
func (m *model) open(a *allocation, asset string) {
	a.created = m.now
	a.account = &account{name: allocationName(a.grant, a.number), asset: asset}
	a.account.path = m.poolOf(a).path + "/allocation-" + strconv.Itoa(len(m.allocations)+1)
	m.poolOf(a).send(a.account, a.amount)
	m.allocations = append(m.allocations, a)
	m.accounts = append(m.accounts, a.account)
}

// nextReview returns when the cluster next looks at an allocation.
func (m *model) nextReview(a *allocation) hours {
	notice := max(a.start, a.end-endNotice)
	switch {
	case m.now < a.end && m.now < notice:
		return notice
	case m.now < a.end:
		return a.end
	case a.account.free() == 0:
		return never
	case m.carriesOver(a) && m.successorOf(a) == nil:
		return a.waitsUntil()
	}
	return m.now + hour // an account is frozen
}

// reviewAllocations renews a project's allocations, and pays its debts before any remainder leaves.
func (m *model) reviewAllocations(p *group) {
	own := filter(m.allocations, func(a *allocation) bool { return a.owner == p })
	for _, a := range own {
		if a.end <= m.now && a.renewsItself() {
			m.renew(a)
		}
	}
	if !p.removed {
		m.settleProject(p)
	}
	for _, a := range own {
		m.passRemainder(a)
	}
}

func (m *model) renew(a *allocation) {
	end := min(a.renewals.start.plusMonths(a.number+2), a.renewals.end)
	next := &allocation{
		period: period{a.end, end}, grant: a.grant, number: a.number + 1, owner: a.owner,
		resources: a.resources, amount: a.amount, renewals: a.renewals, carryOver: a.carryOver, predecessor: a,
	}
	m.open(next, a.account.asset)
	a.renewals = period{}
}

func (m *model) carriesOver(a *allocation) bool {
	return a.carryOver && !a.cancelled && !a.owner.removed && m.now < a.waitsUntil()
}

func (a *allocation) renewsItself() bool { return a.renewals.end > a.end && !a.cancelled }

// renewalOf returns the renewal that is not cancelled, or nil.
func (m *model) renewalOf(a *allocation) *allocation {
	return find(m.allocations, func(next *allocation) bool { return next.predecessor == a && !next.cancelled })
}

// heirOf follows the renewals of an allocation to one that has not ended, or returns nil.
func (m *model) heirOf(a *allocation) *allocation {
	renewal := m.renewalOf(a)
	if renewal != nil && renewal.end > m.now {
		return renewal
	}
	var heir *allocation
	for _, next := range m.allocations {
		if next == renewal || renewal == nil && next.predecessor == a {
			heir = cmp.Or(heir, m.heirOf(next))
		}
	}
	return heir
}

// successorOf returns the allocation that takes the remainder, or nil.
func (m *model) successorOf(a *allocation) *allocation {
	heir := cmp.Or(a.successor, m.heirOf(a))
	if heir == nil || heir.account.asset != a.account.asset || !slices.Equal(heir.resources, a.resources) {
		return nil
	}
	return heir
}

func (m *model) passRemainderOf(of *account) {
	if a := m.allocationOf(of); a != nil {
		m.passRemainder(a)
	}
}

// passRemainder returns or carries over what an ended allocation has.
func (m *model) passRemainder(a *allocation) {
	if a.end > m.now || a.cancelling || a.account.free() == 0 {
		return
	}
	if !m.carriesOver(a) {
		a.returned += a.account.send(m.poolOf(a), unlimited)
		return
	}
	a.successor = m.successorOf(a)
	if a.successor != nil {
		carry(a, a.successor, unlimited)
		m.passRemainder(a.successor)
	}
}

func carry(from, to *allocation, amount cents) cents {
	amount = from.account.send(to.account, amount)
	from.carriedOut += amount
	to.carriedIn += amount
	return amount
}

// carryBack undoes up to an amount of what was carried from one allocation to another.
func carryBack(from, to *allocation, amount cents) cents {
	amount = to.account.send(from.account, min(amount, from.carriedOut, to.carriedIn))
	from.carriedOut -= amount
	to.carriedIn -= amount
	return amount
}

// takeBack tries to have an amount free in an ended allocation, from what it returned or passed on.
func (m *model) takeBack(a *allocation, amount cents) {
	missing := func() cents { return amount - a.account.free() }
	if m.now < a.end || m.now >= a.waitsUntil() || missing() <= 0 || !a.account.isOpen() {
		return
	}
	a.returned -= m.poolOf(a).send(a.account, min(missing(), a.returned))
	for _, g := range a.gaveBack {
		wanted := min(missing(), g.amount)
		m.takeBack(g.to, wanted)
		g.amount -= carry(g.to, a, wanted)
	}
	if a.successor != nil {
		m.takeBack(a.successor, min(missing(), a.carriedOut, a.successor.carriedIn))
		if carryBack(a, a.successor, missing()) > 0 {
			m.passRemainder(a.successor)
		}
	}
}

// cancel ends an allocation now. It pays its debts, and then gives back what was carried into it.
func (m *model) cancel(a *allocation) {
	a.cancelled, a.end = true, m.now
	a.cancelling = true
	m.settleProject(a.owner)
	a.cancelling = false
	for _, before := range filter(m.allocations, func(other *allocation) bool { return other.successor == a }) {
		a.gaveBack = append(a.gaveBack, &gift{before, carryBack(before, a, unlimited)})
		before.successor, before.lostSuccessor = nil, m.now
		m.passRemainder(before)
	}
	m.passRemainder(a)
	m.reviewAllocations(a.owner)
}

package paying

import (
	"cmp"
	"slices"
)

// lateDays is for how long an ended allocation pays for late usage, or waits for a successor.
const lateDays = 90

// period includes its start, and not its end.
type period struct{ start, end day }

func (p period) overlaps(first, last day) bool {
	return p.start < p.end && p.start <= last && first < p.end
}

// scope lists the resources that funds pay for. Empty is all.
type scope []string

func (s scope) covers(resource string) bool { return len(s) == 0 || slices.Contains(s, resource) }

func (s scope) coversAll(other scope) bool {
	return len(s) == 0 || len(other) > 0 && !slices.ContainsFunc(other, func(resource string) bool { return !s.covers(resource) })
}

type payer struct {
	period
	owner     *group
	resources scope
	accounts  []*account
	// shares are percentages. Without them, the accounts pay in turn.
	shares   []cents
	budget   cents
	sequence int
}

func (p *payer) asset() string { return p.accounts[0].asset }

// isLike reports whether another payer, which may be nil, differs at most in its period and budget.
func (p *payer) isLike(other *payer) bool {
	return other != nil && p.owner == other.owner && slices.Equal(p.accounts, other.accounts) && slices.Equal(p.shares, other.shares)
}

func (p *payer) sharesAccountWith(other *payer) bool {
	return other != nil && slices.ContainsFunc(p.accounts, func(a *account) bool { return slices.Contains(other.accounts, a) })
}

type allocation struct {
	period
	// grant is the same for all periods of an allocation that renews, and number counts these.
	grant       string
	number      int
	owner       *group
	resources   scope
	account     *account
	amount      cents
	renewsUntil day
	carryOver   bool
	cancelled   bool
	// sequence is when its period was last set.
	sequence int

	successor            *allocation
	returned, carriedOut cents
	// spentByCancelled is the part of carriedOut that cancelled successors could not give back.
	spentByCancelled cents
	// lostSuccessor is when its successor was cancelled, and gaveBack reports that it is such a successor.
	lostSuccessor day
	gaveBack      bool
}

type classPeriod struct {
	from  day
	class string
}

// funds pay for usage. Without an asset, the usage is uncharged.
type funds struct {
	asset       string
	owner       *group
	allocations []*allocation
	payer       *payer
}

func (f funds) equal(other funds) bool {
	isMissing := func(a *allocation) bool { return !slices.Contains(other.allocations, a) }
	return f.asset == other.asset && (f.payer == other.payer || f.payer != nil && f.payer.isLike(other.payer)) &&
		len(f.allocations) == len(other.allocations) && !slices.ContainsFunc(f.allocations, isMissing)
}

func byEnd(all []*allocation) []*allocation {
	return slices.SortedStableFunc(slices.Values(all), func(a, b *allocation) int { return cmp.Compare(a.end, b.end) })
}

// ownFunds returns a project's own allocations and payers that overlap some days.
func (m *model) ownFunds(p *group, resource string, first, last day) ([]*allocation, []*payer) {
	allocations := filter(m.allocations, func(a *allocation) bool {
		return a.owner == p && a.overlaps(first, last) && a.resources.covers(resource)
	})
	payers := filter(p.payers, func(one *payer) bool { return one.overlaps(first, last) && one.resources.covers(resource) })
	return byEnd(allocations), payers
}

// fundsDuring applies rules 1, 2 and 4 to the dates as they are now.
func (m *model) fundsDuring(p *group, resource string, first, last day) funds {
	for owner := p; owner != nil; owner = owner.parent {
		allocations, payers := m.ownFunds(owner, resource, first, last)
		f := funds{owner: owner}
		switch {
		case len(allocations) > 0:
			f.asset = allocations[0].account.asset
		case len(payers) > 0:
			f.asset = payers[0].asset()
		default:
			continue
		}
		f.allocations = filter(allocations, func(a *allocation) bool { return a.account.asset == f.asset })
		f.payer = find(payers, func(one *payer) bool { return one.asset() == f.asset })
		return f
	}
	return m.lapsedFunds(p, resource, last)
}

// fundsOf returns the funds and the class that the present dates give a charge. Late usage from before
// the first funds gets those of its bill.
func (m *model) fundsOf(c *charge) (funds, string) {
	f := m.fundsDuring(c.project, c.resource, c.first, c.last)
	if f.asset == "" && c.isLate() {
		return m.fundsDuring(c.project, c.resource, c.month, c.month), c.project.classOn(c.month)
	}
	return f, c.project.classOn(c.first)
}

// lapsedFunds returns empty funds in the asset of those that ended last or, failing that, of the first
// that begin later in the month.
func (m *model) lapsedFunds(p *group, resource string, when day) funds {
	var ended, coming funds
	latestEnd, earliestStart := day(0), never
	for owner := p; owner != nil; owner = owner.parent {
		consider := func(valid period, asset string) {
			if valid.start <= when && valid.end > latestEnd {
				ended, latestEnd = funds{asset: asset, owner: owner}, valid.end
			}
			if valid.start > when && valid.start < earliestStart {
				coming, earliestStart = funds{asset: asset, owner: owner}, valid.start
			}
		}
		allocations, payers := m.ownFunds(owner, resource, 0, when.nextMonth()-1)
		for _, one := range owner.payers {
			if one.start == one.end && one.start < when.nextMonth() && one.resources.covers(resource) {
				payers = append(payers, one)
			}
		}
		slices.SortStableFunc(payers, func(a, b *payer) int { return cmp.Compare(a.sequence, b.sequence) })
		for _, a := range allocations {
			consider(a.period, a.account.asset)
		}
		for _, one := range payers {
			consider(one.period, one.asset())
		}
	}
	if ended.asset != "" {
		return ended
	}
	return coming
}

// laterFunds returns the other funds that may pay a debt: those of the nearest project that has any for
// its time or, by the contrary choice, only those of any project that were added after it was counted.
func (m *model) laterFunds(c *charge) (allocations []*allocation, payers []*payer) {
	last := max(c.last, c.month) // the funds with which a month begins also pay for the late usage on its bills
	isLater := func(sequence int, start day) bool { return !m.contrary || sequence > c.sequence || start > c.last }
	for owner := c.project; owner != nil; owner = owner.parent {
		ownAllocations, ownPayers := m.ownFunds(owner, c.resource, c.first, last)
		allocations = append(allocations, filter(ownAllocations, func(a *allocation) bool {
			return isLater(a.sequence, a.start) && a.account.asset == c.funds.asset
		})...)
		payers = append(payers, filter(ownPayers, func(p *payer) bool {
			return isLater(p.sequence, p.start) && p.asset() == c.funds.asset && !p.isLike(c.funds.payer)
		})...)
		if !m.contrary && len(ownAllocations)+len(ownPayers) > 0 {
			break
		}
	}
	return allocations, payers
}

// budgetOf returns the last budget that came into force for the payer's accounts.
func (m *model) budgetOf(p *payer) cents {
	limit := p.budget
	for _, other := range p.owner.budgets {
		if slices.Equal(other.accounts, p.accounts) && other.start <= m.today {
			limit = other.budget
		}
	}
	return limit
}

// budgetLeft returns what a payer may still pay for a month.
func (m *model) budgetLeft(p *payer, month day) cents {
	limit := m.budgetOf(p)
	if limit == unlimited {
		return unlimited
	}
	return max(0, limit-m.spent(p.budgetIn(month)))
}

func (p *payer) budgetIn(month day) budgetKey { return budgetKey{p.owner, month, p.asset()} }

// endPayers removes what the periods of a project's payers have from a day on.
func (p *group) endPayers(from, today day) {
	p.budgets = filter(p.budgets, func(one *payer) bool { return one.start < from || one.start <= today })
	p.payers = filter(p.payers, func(one *payer) bool { return one.start < from })
	for _, one := range p.payers {
		one.end = min(one.end, from)
	}
}

// classOn returns the class of the nearest project that has one. The standard class is empty.
func (p *group) classOn(when day) string {
	for ; p != nil; p = p.parent {
		var class string
		for _, one := range p.classes {
			if one.from <= when {
				class = one.class
			}
		}
		if class == "standard" {
			return ""
		}
		if class != "" {
			return class
		}
	}
	return ""
}

// waitsUntil returns when an ended allocation stops waiting for a successor.
func (a *allocation) waitsUntil() day { return max(a.end, a.lostSuccessor) + lateDays }

func (m *model) poolOf(a *allocation) *account { return m.account(poolIn(a.account.asset)) }

// open adds an allocation, and fills its account.
func (m *model) open(a allocation, asset string) {
	a.account, a.sequence = &account{name: allocationName(a.grant, a.number), asset: asset}, m.next()
	move(m.poolOf(&a), a.account, a.amount)
	m.allocations = append(m.allocations, &a)
}

// renew opens the next period of the allocations that end today.
func (m *model) renew() {
	for _, a := range m.allocations {
		if a.end == m.today && a.renewsUntil > a.end && !a.cancelled {
			m.open(allocation{
				period: period{a.end, min(a.end.plusMonth(), a.renewsUntil)}, grant: a.grant, number: a.number + 1, owner: a.owner,
				resources: a.resources, amount: a.amount, renewsUntil: a.renewsUntil, carryOver: a.carryOver,
			}, a.account.asset)
		}
	}
}

// passRemainders returns or carries over what ended allocations have, and reports whether anything moved.
func (m *model) passRemainders() (moved bool) {
	for _, a := range m.allocations {
		rest := a.account.free()
		if a.end > m.today || rest == 0 {
			continue
		}
		if !a.carryOver || a.cancelled || a.owner.removed || m.today >= a.waitsUntil() {
			move(a.account, m.poolOf(a), rest)
			a.returned += rest
			continue
		}
		if a.successor == nil {
			a.successor = find(byEnd(m.allocations), func(next *allocation) bool {
				return next.owner == a.owner && next.end > m.today && next.account.asset == a.account.asset && slices.Equal(next.resources, a.resources)
			})
		}
		if a.successor != nil {
			move(a.account, a.successor.account, rest)
			a.carriedOut += rest
			moved = true
		}
	}
	return moved
}

// takeBack tries to have an amount free in an ended allocation, from what it returned or carried over.
func (m *model) takeBack(a *allocation, amount cents) {
	if m.today < a.end || m.today >= a.end+lateDays {
		return
	}
	fromPool := min(max(0, amount-a.account.free()), a.returned)
	move(m.poolOf(a), a.account, fromPool)
	a.returned -= fromPool
	if a.gaveBack && amount > a.account.free() {
		m.leaveOpen("late usage needs what a cancellation gave back")
	}
	missing := min(amount-a.account.free(), a.carriedOut)
	if missing <= 0 {
		return
	}
	if a.successor == nil {
		m.leaveOpen("late usage needs what a cancelled successor has spent")
		return
	}
	m.takeBack(a.successor, missing)
	fromSuccessor := min(missing, a.carriedOut-a.spentByCancelled, a.successor.account.free())
	move(a.successor.account, a.account, fromSuccessor)
	a.carriedOut -= fromSuccessor
}

// cancel ends an allocation today. What was carried into it goes back, as far as it is left.
func (m *model) cancel(a *allocation) {
	a.cancelled, a.end = true, min(a.end, m.today)
	predecessors := filter(m.allocations, func(other *allocation) bool { return other.successor == a })
	if m.contrary {
		slices.Reverse(predecessors)
	}
	for _, before := range predecessors {
		back := min(before.carriedOut-before.spentByCancelled, a.account.free())
		if back < before.carriedOut && a.account.held > 0 {
			m.leaveOpen("a cancelled allocation has reserved what was carried into it")
		}
		move(a.account, before.account, back)
		before.carriedOut -= back
		before.spentByCancelled = before.carriedOut
		before.successor, before.lostSuccessor, a.gaveBack = nil, m.today, a.gaveBack || back > 0
	}
}

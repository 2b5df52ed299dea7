package paying

import (
	"cmp"
	"slices"
)

// This file follows docs/manage/payers.md, and the section "Payers" of docs/reference/payments.md.

type payer struct {
	period
	created   hours
	owner     *group
	resources scope
	accounts  []*account
	// shares are percentages. Without them, the accounts pay in turn.
	shares []cents
	budget cents
}

func (p *payer) asset() string { return p.accounts[0].asset }

// isLike reports whether another payer, which may be nil, has the same project, accounts and shares.
func (p *payer) isLike(other *payer) bool {
	return other != nil && p.owner == other.owner && slices.Equal(p.accounts, other.accounts) && slices.Equal(p.shares, other.shares)
}

// during returns the part of a payer between two times, if there is one.
func (p payer) during(start, end hours) []*payer {
	p.period = period{max(p.start, start), min(p.end, end)}
	if p.start >= p.end {
		return nil
	}
	return []*payer{&p}
}

func (p *payer) outside(gap period) []*payer {
	if gap.start == gap.end || !p.overlaps(span{gap.start, gap.end - hour}) {
		return []*payer{p}
	}
	return append(p.during(0, gap.start), p.during(gap.end, never)...)
}

func byStart(a, b *payer) int { return cmp.Compare(a.start, b.start) }

// payersFor returns who pays for a resource, oldest first. A payer of all resources gives way to one that names it.
func (p *group) payersFor(resource string) []*payer {
	general := filter(p.payers, func(one *payer) bool { return len(one.resources) == 0 })
	specific := filter(p.payers, func(one *payer) bool { return slices.Contains(one.resources, resource) })
	if len(specific) == 0 {
		return general
	}
	all := filter(p.payers, func(one *payer) bool { return one.resources.covers(resource) })
	unchanged := general
	for _, closer := range specific {
		var rest []*payer
		for _, one := range general {
			rest = append(rest, one.outside(closer.period)...)
		}
		general = rest
	}
	if slices.Equal(general, unchanged) {
		return all
	}
	return sorted(append(general, specific...), byStart)
}

// defaultStart is now or, without a payer now, as far back in this month as there was none.
func (m *model) defaultStart(next *payer, keepOthers bool) hours {
	start := m.now.month()
	for _, one := range next.owner.payers {
		precedes := !keepOthers || len(one.resources) == 0 || one.resources.namesOneOf(next.resources)
		if precedes && one.start <= m.now {
			start = max(start, min(one.end, m.now))
		}
	}
	return start
}

// sameAsBefore returns the payers with a new payer's accounts and resources whose periods overlap or adjoin its own.
func (p *payer) sameAsBefore() []*payer {
	return filter(p.owner.payers, func(old *payer) bool {
		return old.hasSameAccounts(p) && slices.Equal(old.resources, p.resources) && old.start <= p.end && p.start <= old.end
	})
}

func (p *payer) isSetAgain() bool { return len(p.sameAsBefore()) > 0 }

func (p *payer) changesNothing() bool {
	return slices.ContainsFunc(p.sameAsBefore(), func(old *payer) bool {
		return old.budget == p.budget && old.start <= p.start && old.end == p.end
	})
}

// isInterruptedBy reports whether a new payer takes something from this one.
func (p *payer) isInterruptedBy(next *payer, keepOthers bool) bool {
	meets := (p.end > next.start || p.start == next.start) && p.start < next.end
	coversAll := !keepOthers && len(next.resources) == 0 && !next.isSetAgain()
	return meets && (coversAll || p.resources.namesOneOf(next.resources))
}

// isShortenedBy reports whether a new payer is this one again, with another end.
func (p *payer) isShortenedBy(next *payer) bool {
	isSame := p.isLike(next) && p.budget == next.budget && slices.Equal(p.resources, next.resources)
	return isSame && (next.start <= p.start || next.start == next.created)
}

// resumesAfter follows the table "When a payer resumes".
func (p *payer) resumesAfter(next *payer, keepOthers bool) bool {
	now := next.created
	isLast := !slices.ContainsFunc(next.owner.payers, func(old *payer) bool { return old.start >= next.end })
	isWholeMonths := next.start == next.start.month() && next.end <= now && next.end == next.end.month()
	enteredAfterwards := p.created >= next.end && p.start < next.start && !isWholeMonths
	succeeds := isLast && (next.end > now || enteredAfterwards)
	return keepOthers || !succeeds && !p.isShortenedBy(next)
}

func (p *payer) sharesResourceWith(other *payer) bool {
	return len(p.resources) == 0 || len(other.resources) == 0 || p.resources.namesOneOf(other.resources)
}

func (p *payer) isAtOnceWith(other *payer) bool { return len(p.during(other.start, other.end)) > 0 }

// hasBudget reports whether an account of a new payer has a budget for one of its resources: in its period, or else last.
func (p *payer) hasBudget() bool {
	earlier := filter(p.owner.payers, func(old *payer) bool {
		if p.isSetAgain() && !old.resources.namesOneOf(p.resources) {
			return false
		}
		return old.sharesResourceWith(p) && slices.ContainsFunc(old.accounts, func(a *account) bool { return slices.Contains(p.accounts, a) })
	})
	if atOnce := filter(earlier, p.isAtOnceWith); len(atOnce) > 0 {
		return slices.ContainsFunc(atOnce, func(old *payer) bool { return old.budget != unlimited })
	}
	return len(earlier) > 0 && earlier[len(earlier)-1].budget != unlimited
}

// isRefused follows the table "When a payer is refused".
func (s setPayer) isRefused(next *payer) bool {
	if s.OmitsBudget && next.hasBudget() {
		return true
	}
	return slices.ContainsFunc(next.owner.payers, func(old *payer) bool {
		if s.KeepOthers {
			return old.isInterruptedBy(next, true) && old.isShortenedBy(next) && old.end > next.end
		}
		isSeparate := slices.ContainsFunc(next.sameAsBefore(), old.isAtOnceWith)
		narrows := old.hasSameAccounts(next) && old.sharesResourceWith(next) && old.isAtOnceWith(next) && !next.resources.coversAll(old.resources)
		isSetAgain := old.isShortenedBy(next) || old.hasSameAccounts(next) && s.Start == 0
		endsIt := old.isInterruptedBy(next, false) && old.end > next.end && !old.resumesAfter(next, false)
		isBelow := len(next.resources) == 0 && len(old.resources) > 0 && old.isAtOnceWith(next)
		return narrows && !isSeparate || endsIt && !isSetAgain || isBelow && next.changesNothing()
	})
}

func (m *model) addPayer(next *payer, keepOthers bool) {
	var all []*payer
	for _, old := range next.owner.payers {
		if !old.isInterruptedBy(next, keepOthers) {
			all = append(all, old)
			continue
		}
		gap := next.period
		if !old.resumesAfter(next, keepOthers) {
			gap.end = never
		}
		rest := *old
		rest.resources = filter(old.resources, func(resource string) bool { return !next.resources.covers(resource) })
		if len(rest.resources) > 0 {
			all = append(all, rest.during(gap.start, gap.end)...)
		}
		all = append(all, old.outside(gap)...)
		m.keepBudget(old, next.start)
	}
	next.owner.payers = sorted(append(joinPeriods(all), next), byStart)
	if next.start <= m.now {
		next.owner.replaced = slices.DeleteFunc(next.owner.replaced, next.hasSameAccounts)
	}
}

// joinPeriods makes one period of the adjacent parts of a payer.
func joinPeriods(all []*payer) (joined []*payer) {
	for _, part := range sorted(all, byStart) {
		before := find(joined, func(p *payer) bool {
			isSame := p.isLike(part) && p.created == part.created && p.budget == part.budget && slices.Equal(p.resources, part.resources)
			return isSame && p.start < p.end && p.end == part.start && part.start < part.end
		})
		if before == nil {
			joined = append(joined, part)
		} else {
			before.end = part.end
		}
	}
	return joined
}

// endPayers reports whether a project had any payer after a time.
func (m *model) endPayers(p *group, end hours) (ended bool) {
	var all []*payer
	for _, old := range p.payers {
		if old.end > end {
			ended = true
			m.keepBudget(old, end)
		}
		all = append(all, old.outside(period{end, never})...)
	}
	p.payers = joinPeriods(all)
	return ended
}

func (p *payer) hasSameAccounts(other *payer) bool { return slices.Equal(p.accounts, other.accounts) }

// keepBudget remembers the last budget of a payer that has begun, if it is replaced from its start on.
func (m *model) keepBudget(old *payer, replacedFrom hours) {
	if replacedFrom <= old.start && old.start <= m.now {
		old.owner.replaced = append(old.owner.replaced, &payer{period: period{start: m.now}, accounts: old.accounts, budget: m.latestBudget(old)})
	}
}

// latestBudget returns the last budget that has come into force for a payer's accounts.
func (m *model) latestBudget(p *payer) cents {
	budget, since := p.budget, hours(0)
	for _, other := range slices.Concat(p.owner.payers, p.owner.replaced) {
		if other.hasSameAccounts(p) && since <= other.start && other.start <= m.now {
			budget, since = other.budget, other.start
		}
	}
	return budget
}

// budgetKey names a monthly budget. It is zero where none applies.
type budgetKey struct {
	project *group
	month   hours
	asset   string
}

func (p *payer) budgetIn(month hours) budgetKey { return budgetKey{p.owner, month, p.asset()} }

// budgetLeft returns what a payer, which may be nil, can still pay of a bill.
func (m *model) budgetLeft(p *payer, b *bill) cents {
	if p == nil {
		return unlimited
	}
	budget := m.latestBudget(p)
	for _, one := range p.owner.payersFor(b.resource) {
		hasPaid := one.start < one.end && one.end <= m.now
		if one.hasSameAccounts(p) && (one.includes(m.now) || hasPaid && p.owner.hasSeveralPayersAtOnce(b.month)) {
			budget = one.budget
		}
	}
	if budget == unlimited {
		return unlimited
	}
	return max(0, budget-m.spentBy(p, b.month))
}

// spentBy returns what counts against a payer's budget for a month.
func (m *model) spentBy(p *payer, month hours) cents {
	if p.owner.hasSeveralPayersAtOnce(month) {
		return m.spent(p.budgetIn(month), p.accounts)
	}
	return m.spent(p.budgetIn(month), m.accounts)
}

func (p *group) hasSeveralPayersAtOnce(month hours) bool {
	var end hours
	for _, one := range p.payers {
		for _, part := range one.during(month, month.nextMonth()) {
			if part.start < end {
				return true
			}
			end = part.end
		}
	}
	return false
}

// spent returns the payments and holds of some accounts within a budget.
func (m *model) spent(budget budgetKey, accounts []*account) (spent cents) {
	counted := func(h *hold) cents {
		if h.budget != budget || !slices.Contains(accounts, h.account) {
			return 0
		}
		return h.amount
	}
	for _, b := range filter(m.bills, func(b *bill) bool { return b.month == budget.month }) {
		for _, it := range b.items {
			for _, c := range it.covers {
				for i, a := range c.accounts() {
					spent += counted(&hold{account: a, budget: budgetKey{c.budgetOwner(), b.month, a.asset}, amount: c.paid[i]})
				}
			}
		}
	}
	for _, r := range m.reservations {
		spent += total(r.holds, counted)
	}
	for _, p := range m.purchases {
		spent += total(p.payments, counted)
	}
	return spent
}

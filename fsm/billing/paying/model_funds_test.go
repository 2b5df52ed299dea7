package paying

import (
	"cmp"
	"slices"
)

// This file follows the section "The funds of an item" of docs/reference/settlement.md.

// scope lists the resources that funds pay for. Empty is all.
type scope []string

func (s scope) covers(resource string) bool { return len(s) == 0 || slices.Contains(s, resource) }

// namesOneOf reports whether two scopes name the same resource, or are both for all.
func (s scope) namesOneOf(other scope) bool {
	return len(s)+len(other) == 0 || slices.ContainsFunc(s, func(resource string) bool { return slices.Contains(other, resource) })
}

func (s scope) coversAll(other scope) bool {
	return len(s) == 0 || len(other) > 0 && !slices.ContainsFunc(other, func(resource string) bool { return !s.covers(resource) })
}

type classPeriod struct {
	from, created hours
	class         string
}

// funds pay for usage. Without an asset, the usage is free.
type funds struct {
	asset       string
	owner       *group
	allocations []*allocation
	payer       *payer
}

func (f funds) equal(other funds) bool {
	samePayer := f.payer == other.payer || f.payer != nil && f.payer.isLike(other.payer)
	return f.asset == other.asset && f.owner == other.owner && samePayer && slices.Equal(f.allocations, other.allocations)
}

// nearestFunds returns the allocations and payers of the nearest project that has any for some usage, of
// those that were known at a time.
func (m *model) nearestFunds(p *group, resource string, used span, known hours) (*group, []*allocation, []*payer) {
	for owner := p; owner != nil && !p.removed; owner = owner.parent {
		allocations := filter(m.allocations, func(a *allocation) bool {
			return a.owner == owner && a.created <= known && a.overlaps(used) && a.resources.covers(resource)
		})
		payers := filter(owner.payersFor(resource), func(one *payer) bool { return one.created <= known && one.overlaps(used) })
		if len(allocations)+len(payers) > 0 {
			return owner, byEnd(allocations), payers
		}
	}
	return nil, nil, nil
}

// fundsDuring returns the funds of some usage according to today's dates.
func (m *model) fundsDuring(p *group, resource string, used span) funds {
	return m.fundsKnownAt(p, resource, used, m.now)
}

func (m *model) fundsKnownAt(p *group, resource string, used span, known hours) funds {
	owner, allocations, payers := m.nearestFunds(p, resource, used, known)
	f := funds{owner: owner}
	switch {
	case len(allocations) > 0:
		f.asset = allocations[0].account.asset
	case len(payers) > 0:
		f.asset = payers[0].asset()
	default:
		return m.lapsedFunds(p, resource, used.last, known)
	}
	f.allocations = filter(allocations, func(a *allocation) bool { return a.account.asset == f.asset })
	f.payer = find(payers, func(one *payer) bool { return one.asset() == f.asset })
	return f
}

// fundsOn also returns the class.
func (m *model) fundsOn(b *bill, used span) (funds, string) {
	return m.fundsDuring(b.project, b.resource, used), b.project.classAt(used.first)
}

// lapsedFunds returns empty funds in the asset of those that ended last or, failing that, of the first
// that begin later in the month.
func (m *model) lapsedFunds(p *group, resource string, when, known hours) funds {
	var ended, coming funds
	latestEnd, earliestStart := hours(0), when.nextMonth()
	for owner := p; owner != nil && !p.removed; owner = owner.parent {
		consider := func(valid period, asset string) {
			if valid.start <= when && valid.end > latestEnd {
				ended, latestEnd = funds{asset: asset, owner: owner}, valid.end
			}
			if valid.start > when && valid.start < earliestStart {
				coming, earliestStart = funds{asset: asset, owner: owner}, valid.start
			}
		}
		for _, a := range byEnd(m.allocations) {
			if a.owner == owner && a.created <= known && a.start < a.end && a.resources.covers(resource) {
				consider(a.period, a.account.asset)
			}
		}
		for _, one := range owner.payersFor(resource) {
			if one.created <= known {
				consider(one.period, one.asset())
			}
		}
	}
	if ended.asset != "" {
		return ended
	}
	return coming
}

// nextChange returns the first time after another at which any funds or class begin, end or are set.
func (m *model) nextChange(after hours) hours {
	next := never
	consider := func(times ...hours) {
		for _, when := range times {
			if when > after {
				next = min(next, when)
			}
		}
	}
	for _, a := range m.allocations {
		consider(a.start, a.end, a.created)
	}
	for _, p := range m.projects {
		for _, one := range p.payers {
			consider(one.start, one.end, one.created)
		}
		for _, one := range p.classes {
			consider(one.from, one.created)
		}
	}
	return next
}

// classAt returns the class of the nearest project that has one. The standard class is empty.
func (p *group) classAt(when hours) string { return p.classKnownAt(when, never) }

func (p *group) classKnownAt(when, known hours) string {
	var class string
	for ; p != nil && !p.removed && class == ""; p = p.parent {
		for _, one := range p.classes {
			if one.from <= when && one.created <= known {
				class = one.class
			}
		}
	}
	if class == "standard" {
		return ""
	}
	return class
}

func byEnd(all []*allocation) []*allocation {
	if len(all) < 2 {
		return all
	}
	return sorted(all, func(a, b *allocation) int { return cmp.Compare(a.end, b.end) })
}

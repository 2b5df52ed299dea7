package usage

import (
	"cmp"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// timeline is the history of the funds that can pay for a project's use of one plan. It is the only
// place that decides which funds are valid at a time.
type timeline struct {
	// owners are the project and those above it, nearest first.
	owners []fundsOwner
	// ignoreAfter hides the funds that were created after a time.
	ignoreAfter int64
}

// fundsOwner is a project with its own allocations, payers and classes.
type fundsOwner struct {
	project tree.Ref
	// allocations are in the order of their ends, which is that in which they are spent.
	allocations []allocation
	payers      []project.Payer
	classes     []classPeriod
}

func timelineOf(r kv.Reader, of, resource path.Path, versions plan.Versions) timeline {
	t := timeline{ignoreAfter: schema.MaxTime}
	for ; tree.IsProject(of); of = of.Parent() {
		owner := fundsOwner{project: tree.RefTo(r, of)}
		for a := range allocationsOfProject(r, owner.project.Born) {
			_, priced := versions.PaidTo(a.asset)
			if priced && a.start < a.end && a.covers(r, resource) {
				owner.allocations = append(owner.allocations, a)
			}
		}
		slices.SortStableFunc(owner.allocations, func(a, b allocation) int { return cmp.Compare(a.end, b.end) })
		for _, payer := range project.OwnPayers(r, of) {
			if payer.PaysFor(resource) {
				owner.payers = append(owner.payers, payer)
			}
		}
		owner.classes = classesOf(r, owner.project.Born)
		t.owners = append(t.owners, owner)
	}
	return t
}

// knownAt returns the timeline without the funds that were created after a time.
func (t timeline) knownAt(when int64) timeline {
	t.ignoreAfter = when
	return t
}

// withPriceIn returns the timeline without the payers whose asset the plan cannot charge in, if the
// plan forbids free usage. A record fails in that case, but a running gauge cannot.
func (t timeline) withPriceIn(version *plan.Version) timeline {
	if version == nil || !version.FailWithoutPrice {
		return t
	}
	t.owners = slices.Clone(t.owners)
	for i := range t.owners {
		unpriced := func(payer project.Payer) bool { return !version.HasPrice(payer.Asset) }
		t.owners[i].payers = slices.DeleteFunc(slices.Clone(t.owners[i].payers), unpriced)
	}
	return t
}

func (t timeline) at(when int64) Funds { return t.during(schema.TimeRange{First: when, Last: when}) }

// during returns the funds for usage in a period: those of the nearest project that has any which
// overlap it. Without such funds the result has no accounts, and its Asset is empty if the usage is free.
func (t timeline) during(p schema.TimeRange) Funds {
	f, ok := t.validDuring(p)
	if !ok {
		f = t.lapsedBefore(p)
	}
	f.Class = t.classAt(p.First)
	return f
}

func (t timeline) validDuring(p schema.TimeRange) (f Funds, ok bool) {
	for _, owner := range t.owners {
		allocations, payers := t.overlapping(&owner, p)
		f = Funds{Of: owner.project.Path, ofBorn: owner.project.Born, allocations: allocations}
		switch {
		case len(allocations) > 0:
			f.Asset, f.Scale = allocations[0].asset, allocations[0].scale
			f.allocations = f.allocationsIn(f.Asset)
		case len(payers) > 0:
			f.Asset, f.Scale = payers[0].Asset, payers[0].Scale
		default:
			continue
		}
		if i := slices.IndexFunc(payers, func(payer project.Payer) bool { return payer.Asset == f.Asset }); i >= 0 {
			f.payer = payers[i]
		}
		return f, true
	}
	return Funds{}, false
}

// overlapping returns a project's own funds that are valid at some moment of a period.
func (t timeline) overlapping(owner *fundsOwner, p schema.TimeRange) (allocations []allocation, payers []project.Payer) {
	for _, a := range owner.allocations {
		if a.created <= t.ignoreAfter && p.Overlaps(a.start, a.end) {
			allocations = append(allocations, a)
		}
	}
	for _, payer := range owner.payers {
		isEmpty := payer.Until != 0 && payer.From == payer.Until
		if payer.Created <= t.ignoreAfter && !isEmpty && p.Overlaps(payer.From, payer.Until) {
			payers = append(payers, payer)
		}
	}
	return allocations, payers
}

// lapsedBefore returns empty funds in the asset of those that ended last before a period or, failing
// that, of the first that begin in its month. Usage is then owed in that asset.
func (t timeline) lapsedBefore(p schema.TimeRange) Funds {
	_, monthEnd := calendar.Month(p.Last)
	var ended, coming Funds
	latestEnd, earliestStart := int64(0), monthEnd
	for _, owner := range t.owners {
		consider := func(start, end int64, asset string, scale uint8) {
			f := Funds{Of: owner.project.Path, ofBorn: owner.project.Born, Asset: asset, Scale: scale}
			if start <= p.Last && end > latestEnd {
				ended, latestEnd = f, end
			}
			if start > p.Last && start < earliestStart {
				coming, earliestStart = f, start
			}
		}
		for _, a := range owner.allocations {
			if a.created <= t.ignoreAfter {
				consider(a.start, a.end, a.asset, a.scale)
			}
		}
		for _, payer := range owner.payers {
			if payer.Created <= t.ignoreAfter {
				consider(payer.From, payer.Until, payer.Asset, payer.Scale)
			}
		}
	}
	if ended.Asset != "" {
		return ended
	}
	return coming
}

// classAt returns the class of the nearest project that has one at a time. The standard class is empty.
func (t timeline) classAt(when int64) string {
	for _, owner := range t.owners {
		var class string
		for _, one := range owner.classes {
			if one.from <= when && one.created <= t.ignoreAfter {
				class = one.class
			}
		}
		if class == plan.StandardClass {
			return ""
		}
		if class != "" {
			return class
		}
	}
	return ""
}

// changesIn returns, in order, the times after the first moment of a period at which the funds may change.
func (t timeline) changesIn(p schema.TimeRange) (times []int64) {
	for _, owner := range t.owners {
		for _, a := range owner.allocations {
			times = append(times, a.start, a.end, max(a.start, a.created))
		}
		for _, payer := range owner.payers {
			times = append(times, payer.From, payer.Until, max(payer.From, payer.Created))
		}
		for _, one := range owner.classes {
			times = append(times, one.from, one.created)
		}
	}
	times = slices.DeleteFunc(times, func(when int64) bool { return when <= p.First || when > p.Last })
	slices.Sort(times)
	return slices.Compact(times)
}

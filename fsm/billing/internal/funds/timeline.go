package funds

import (
	"cmp"
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// A project's funds are its allocations (grants of money for a period) and its payers (accounts that pay up to a
// monthly budget). A project without valid funds of its own uses those of its nearest ancestor that has any.

// Timeline is the history of the funds that can pay for a project's use of one plan. It is the only
// place that decides which funds are valid at a time.
type Timeline struct {
	// Owners are the project and those above it, nearest first.
	Owners []FundsOwner
	// IgnoreAfter hides the funds that were created after a time.
	IgnoreAfter int64
}

// FundsOwner is a project with its own allocations, payers and classes.
type FundsOwner struct {
	Project tree.Ref
	// allocations are sorted by their ends, because the allocation that ends first is spent first.
	allocations []*Allocation
	payers      []project.Payer
	classes     []ClassPeriod
}

// TimelineOf reads the allocations, payers and classes that concern a project's use of a plan.
func TimelineOf(r kv.Reader, projectPath, resource path.Path, versions priceplan.Versions) Timeline {
	timeline := Timeline{IgnoreAfter: schema.MaxTime}
	for ; tree.IsProject(projectPath); projectPath = projectPath.Parent() {
		owner := FundsOwner{Project: tree.RefTo(r, projectPath)}
		for _, a := range sharedAllocationsOf(r, owner.Project.NodeID) {
			_, priced := versions.PaidTo(a.Asset)
			if priced && a.Start < a.End && a.Covers(r, resource) {
				owner.allocations = append(owner.allocations, a)
			}
		}
		slices.SortStableFunc(owner.allocations, func(a, b *Allocation) int { return cmp.Compare(a.End, b.End) })
		owner.payers = project.OwnPayersFor(r, projectPath, resource)
		owner.classes = classesOf(r, owner.Project.NodeID)
		timeline.Owners = append(timeline.Owners, owner)
	}
	return timeline
}

// knownAt returns the timeline without the funds that were created after a time.
func (timeline Timeline) knownAt(when int64) Timeline {
	timeline.IgnoreAfter = when
	return timeline
}

// withPriceIn returns the timeline without the payers in whose asset the plan has no price, if the plan forbids free
// usage. A new record is rejected in that case, but usage that keeps accruing on a running gauge cannot be.
func (timeline Timeline) withPriceIn(version *priceplan.Version) Timeline {
	if version == nil || !version.FailWithoutPrice {
		return timeline
	}
	timeline.Owners = slices.Clone(timeline.Owners)
	for i := range timeline.Owners {
		unpriced := func(payer project.Payer) bool { return !version.HasPrice(payer.Asset) }
		timeline.Owners[i].payers = slices.DeleteFunc(slices.Clone(timeline.Owners[i].payers), unpriced)
	}
	return timeline
}

// At returns the funds that are valid at a time.
func (timeline Timeline) At(when int64) Funds {
	return timeline.During(schema.TimeRange{First: when, Last: when})
}

// During returns the funds for usage in a period, from the nearest project whose funds overlap the period. If there are
// none, the result has no accounts. Its Asset is then the asset in which the usage is owed, or empty if the usage is
// free.
func (timeline Timeline) During(period schema.TimeRange) Funds {
	funds, ok := timeline.validDuring(period)
	if !ok {
		funds = timeline.lapsedBefore(period)
	}
	funds.Class = timeline.classAt(period.First)
	return funds
}

func (timeline Timeline) validDuring(period schema.TimeRange) (f Funds, ok bool) {
	for _, owner := range timeline.Owners {
		allocations, payers := timeline.Overlapping(&owner, period)
		f = Funds{Project: owner.Project.Path, projectID: owner.Project.NodeID, allocations: allocations}
		// Funds have a single asset. The first allocation chooses it or, if there is no allocation, the first payer.
		switch {
		case len(allocations) > 0:
			f.Asset, f.Scale = allocations[0].Asset, allocations[0].Scale
			// The slice is new, so it needs no further copy.
			f.allocations = slices.DeleteFunc(allocations, func(a Allocation) bool { return a.Asset != f.Asset })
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

// Overlapping returns a project's own funds that are valid at some moment of a period.
func (timeline Timeline) Overlapping(owner *FundsOwner, period schema.TimeRange) (allocations []Allocation, payers []project.Payer) {
	for _, a := range owner.allocations {
		if a.Created <= timeline.IgnoreAfter && period.Overlaps(a.Start, a.End) {
			allocations = append(allocations, *a)
		}
	}
	for _, payer := range owner.payers {
		isEmpty := payer.Until != 0 && payer.From == payer.Until
		if payer.Created <= timeline.IgnoreAfter && !isEmpty && period.Overlaps(payer.From, payer.Until) {
			payers = append(payers, payer)
		}
	}
	return allocations, payers
}

// lapsedBefore returns funds without accounts, for a period in which no funds are valid. They have the asset in which
// the usage is owed: that of the funds that ended last before the period or, if there are none, that of the first funds
// that begin later in the same month.
func (timeline Timeline) lapsedBefore(period schema.TimeRange) Funds {
	_, monthEnd := calendar.Month(period.Last)
	var ended, coming Funds
	latestEnd, earliestStart := int64(0), monthEnd
	for _, owner := range timeline.Owners {
		consider := func(start, end int64, asset string, scale uint8) {
			f := Funds{Project: owner.Project.Path, projectID: owner.Project.NodeID, Asset: asset, Scale: scale}
			if start <= period.Last && end > latestEnd {
				ended, latestEnd = f, end
			}
			if start > period.Last && start < earliestStart {
				coming, earliestStart = f, start
			}
		}
		for _, a := range owner.allocations {
			if a.Created <= timeline.IgnoreAfter {
				consider(a.Start, a.End, a.Asset, a.Scale)
			}
		}
		for _, payer := range owner.payers {
			if payer.Created <= timeline.IgnoreAfter {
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
func (timeline Timeline) classAt(when int64) string {
	for _, owner := range timeline.Owners {
		var class string
		for _, one := range owner.classes {
			if one.From <= when && one.created <= timeline.IgnoreAfter {
				class = one.Class
			}
		}
		if class == priceplan.StandardClass {
			return ""
		}
		if class != "" {
			return class
		}
	}
	return ""
}

// ChangesIn returns, in order, the times after the first moment of a period at which the funds may change.
func (timeline Timeline) ChangesIn(period schema.TimeRange) (times []int64) {
	for _, owner := range timeline.Owners {
		for _, a := range owner.allocations {
			times = append(times, a.Start, a.End, max(a.Start, a.Created))
		}
		for _, payer := range owner.payers {
			times = append(times, payer.From, payer.Until, max(payer.From, payer.Created))
		}
		for _, one := range owner.classes {
			times = append(times, one.From, one.created)
		}
	}
	times = slices.DeleteFunc(times, func(when int64) bool { return when <= period.First || when > period.Last })
	slices.Sort(times)
	return slices.Compact(times)
}

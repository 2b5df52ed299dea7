package item

import (
	"cmp"
	"slices"

	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// This file decides which sources may pay an item, and in which order. A source is an allocation, a payer or a named
// account. The item's own sources, which were recorded when its usage was counted, come first. They are followed by
// backdated sources, whose current dates include the time of the usage.

func sourceFields(s *fill.Source, f kv.Fields) kv.Fields {
	f = f.Uint8((*uint8)(&s.Kind)).With(s.Of.Fields).Text(&s.Asset)
	f = kv.List(f, &s.Accounts, project.MaxPaying, (*project.Paying).Fields)
	f = kv.List(f, &s.Shares, project.MaxPaying, func(share *uint32, f kv.Fields) kv.Fields { return f.Uint32(share) })
	return f.Uint(&s.Allocation, &s.Budget.Hi, &s.Budget.Lo)
}

// AllocationSource returns an allocation as a source.
func AllocationSource(a *funds.Allocation) fill.Source {
	return fill.Source{Kind: fill.Allocation, Of: a.Project, Asset: a.Asset, Accounts: []project.Paying{a.Account}, Allocation: a.ID}
}

// PayerSource returns the payer of a project as a source.
func PayerSource(of tree.Ref, payer *project.Payer) fill.Source {
	return fill.Source{Kind: fill.Payer, Of: of, Asset: payer.Asset, Accounts: payer.Accounts, Shares: payer.Shares, Budget: payer.MonthlyBudget}
}

// Payer returns the payer of the funds, which has no accounts if there is none.
func (ownFunds *Funds) Payer() fill.Source {
	return fill.Source{Kind: fill.Payer, Of: ownFunds.Project, Asset: ownFunds.Asset, Accounts: ownFunds.Accounts, Shares: ownFunds.Shares, Budget: ownFunds.Budget}
}

// AddSource returns the position of a source, and adds it if it is new.
func (header *Header) AddSource(s fill.Source) int {
	for i := range header.Sources {
		known := &header.Sources[i]
		if known.Allocation == s.Allocation && known.Kind == s.Kind && known.Of == s.Of &&
			slices.Equal(known.Accounts, s.Accounts) && slices.Equal(known.Shares, s.Shares) {
			return i
		}
	}
	header.Sources = append(header.Sources, s)
	return len(header.Sources) - 1
}

// datedSource is a source with the period in which it is valid. An end of 0 is open.
type datedSource struct {
	source     int
	start, end int64
}

// FindEligible tells each item which sources may pay it.
func (b *Bill) FindEligible() {
	todaysSources := b.todaysSources()
	byFunds := make(map[uint32][]datedSource)
	for _, it := range b.Items {
		if _, known := byFunds[it.Funds]; !known {
			byFunds[it.Funds] = b.ownSources(b.FundsOf(it))
		}
		it.Eligible = nil
		isListed := make([]bool, len(b.Sources))
		candidates := slices.Concat(filterOverlapping(byFunds[it.Funds], b.periodOf(it)), b.backdatedSources(it, todaysSources))
		for _, s := range candidates {
			if !isListed[s.source] {
				isListed[s.source] = true
				it.Eligible = append(it.Eligible, s.source)
			}
		}
		if b.FundsOf(it).Inherited { // before format 4, all allocations paid before the payer
			slices.SortStableFunc(it.Eligible, func(x, y int) int { return cmp.Compare(b.Sources[x].Kind, b.Sources[y].Kind) })
		}
		kv.MeterOf(b.r).Charge(len(it.Eligible))
	}
}

// periodOf returns the period of an item's usage. For late usage, it extends to the month in which the item is billed.
func (b *Bill) periodOf(it *Item) schema.TimeRange {
	return schema.TimeRange{First: it.Time.First, Last: max(it.Time.Last, b.Key.Month)}
}

func filterOverlapping(all []datedSource, period schema.TimeRange) (found []datedSource) {
	for _, s := range all {
		if period.Overlaps(s.start, s.end) {
			found = append(found, s)
		}
	}
	return found
}

// compareAllocations puts a cancelled allocation last. It was often a mistake, so it pays only what the others cannot.
func compareAllocations(x, y *funds.Allocation) int {
	return cmp.Or(schema.CompareBool(x.Cancelled, y.Cancelled), cmp.Compare(x.End, y.End), cmp.Compare(x.ID, y.ID))
}

func (b *Bill) ownSources(ownFunds *Funds) (sources []datedSource) {
	var allocations []*funds.Allocation
	for _, id := range ownFunds.Allocations {
		allocations = append(allocations, funds.AllocationByID(b.r, id))
	}
	slices.SortFunc(allocations, compareAllocations)
	for _, a := range allocations {
		if a.Start < a.End { // or else it was cancelled before it began
			sources = append(sources, datedSource{b.AddSource(AllocationSource(a)), a.Start, a.End})
		}
	}
	if len(ownFunds.Accounts) > 0 {
		sources = append(sources, datedSource{source: b.AddSource(ownFunds.Payer())})
	}
	if ownFunds.Inherited && b.Row.Exists(b.r) { // a payer that was set before format 4 took over the debts
		owner, payer, ok := project.PayerOf(b.r, b.Row.ProjectPath, b.Row.ResourcePath, b.now)
		if ok && payer.Created == 0 && payer.Asset == ownFunds.Asset {
			sources = append(sources, datedSource{source: b.AddSource(PayerSource(tree.RefTo(b.r, owner), &payer))})
		}
	}
	return sources
}

// todaysSources returns the funds that are now valid at some time of the bill's usage, for the project and
// each one above it.
func (b *Bill) todaysSources() (byProject [][]datedSource) {
	period := schema.TimeRange{First: schema.MaxTime, Last: b.Key.Month}
	for _, it := range b.Items {
		period = schema.TimeRange{First: min(period.First, it.Time.First), Last: max(period.Last, it.Time.Last)}
	}
	for _, owner := range b.timeline().Owners {
		var sources []datedSource
		allocations, payers := b.timeline().Overlapping(&owner, period)
		for _, a := range allocations {
			sources = append(sources, datedSource{b.AddSource(AllocationSource(&a)), a.Start, a.End})
		}
		for _, payer := range payers {
			sources = append(sources, datedSource{b.AddSource(PayerSource(owner.Project, &payer)), payer.From, payer.Until})
		}
		byProject = append(byProject, sources)
	}
	return byProject
}

// backdatedSources returns the sources whose current dates overlap an item, and that are in the item's asset. They all
// come from the nearest project, going up the tree, that has any source for that time.
func (b *Bill) backdatedSources(it *Item, today [][]datedSource) []datedSource {
	whole := b.periodOf(it)
	if it.Key.Part != NoPart { // format 4 chose one project for a whole part
		part := b.Find(Key{Bill: b.Key, Part: it.Key.Part, Kind: Undivided}).Time
		whole = schema.TimeRange{First: min(whole.First, part.First), Last: max(whole.Last, part.Last)}
	}
	for _, sources := range today {
		if len(filterOverlapping(sources, whole)) > 0 {
			return slices.DeleteFunc(filterOverlapping(sources, b.periodOf(it)), func(s datedSource) bool {
				return b.Sources[s.source].Asset != b.FundsOf(it).Asset || it.Key.Part != NoPart && !b.mayPayConverted(s, it)
			})
		}
	}
	return nil
}

// mayPayConverted reports whether a backdated source may pay an item from before format 5 that it overlaps.
func (b *Bill) mayPayConverted(s datedSource, it *Item) bool {
	source := &b.Sources[s.source]
	isInherited := b.FundsOf(it).Inherited
	lastsUntilEnd := s.end == 0 || it.Time.Last < s.end
	switch {
	case b.IsDividing && !isInherited: // it is not known yet which days are due
		return false
	case it.Key.Kind != Undivided:
		return true
	case isInherited && !b.IsDividing: // before format 4 it was enough to overlap, except for a payer that had ended
		return lastsUntilEnd || source.Kind == fill.Allocation
	}
	// Its days are unknown, so the source must be valid for the whole period.
	return lastsUntilEnd && s.start <= max(it.Time.First, b.Key.Month)
}

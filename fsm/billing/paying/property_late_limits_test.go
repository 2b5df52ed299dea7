package paying

import "slices"

// This file keeps the histories of late usage within "Guarantees and their limits" in docs/reference/settlement.md.

// missingUsage is the usage that one run reports late.
type missingUsage struct {
	resource string
	// times has the period of a record, or each hour of a gauge.
	times []span
	// offsetsNegativeBill says that a bill of its plan is negative without it. That bill would reduce the
	// usage of a later month instead (limit 3).
	offsetsNegativeBill bool
}

// missingUsageOf describes the usage that a step is about to report or begin.
func (s *script) missingUsageOf(first step) missingUsage {
	var missing missingUsage
	switch u := first.(type) {
	case use:
		missing = missingUsage{resource: u.Resource, times: []span{u.span(s.m)}}
	case finishSale:
		missing = missingUsage{resource: ports, times: []span{{s.m.now, s.m.now}}}
	case setLevel:
		missing.resource = machine
		for at := s.m.now - u.Ago; at < s.m.now; at += hour {
			missing.times = append(missing.times, span{at, at})
		}
	}
	missing.offsetsNegativeBill = slices.ContainsFunc(s.m.bills, func(b *bill) bool {
		isNegative := slices.ContainsFunc(b.items, func(it *item) bool { return it.cost < 0 })
		return isNegative && b.project.path == s.favourite && b.resource == missing.resource
	})
	return missing
}

// fundsOf returns the funds of each of the usage's times, according to today's dates.
func (s *script) fundsOf(missing missingUsage) (all []funds) {
	for _, used := range missing.times {
		all = append(all, s.m.fundsDuring(s.m.project(s.favourite), missing.resource, used))
	}
	return all
}

// addUnlessAssetChanges adds funds for later days, unless they change the asset of the usage (limit 1).
// Before a project's first funds, usage is due in the asset of those that begin first.
func (s *script) addUnlessAssetChanges(later step, missing missingUsage) {
	trial := &script{drawer: &drawer{favourite: s.favourite}, oracle: newOracle()}
	for _, earlier := range s.history {
		trial.add(earlier)
	}
	trial.add(later)
	keepsAsset := func(before, after funds) bool { return before.asset == "" || before.asset == after.asset }
	if slices.EqualFunc(s.fundsOf(missing), trial.fundsOf(missing), keepsAsset) {
		s.add(later)
	}
}

// enlargeEarlyRenewals keeps the usage's allocations from running out if they have yet to receive the remainder of
// an allocation for other days. Only late usage would find that money (limit 1).
func (s *script) enlargeEarlyRenewals(missing missingUsage) {
	var names []string
	for _, own := range s.fundsOf(missing) {
		for _, a := range own.allocations {
			old := a.predecessor
			if old != nil && old.carryOver && old.end > s.m.now && !slices.Contains(own.allocations, old) {
				names = append(names, a.account.name)
			}
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		s.add(enlarge{Allocation: name, Amount: 5000 * dollar})
	}
}

// cancelBudgetCuts keeps the present budget in the future periods of the usage's payers. A lower one for the
// same accounts would also apply to their earlier periods, once it begins (limit 1).
func (s *script) cancelBudgetCuts(missing missingUsage) {
	for _, own := range filter(s.fundsOf(missing), func(f funds) bool { return f.payer != nil }) {
		budget := s.m.latestBudget(own.payer)
		isCut := func(p *payer) bool { return p.start > s.m.now && p.hasSameAccounts(own.payer) && p.budget < budget }
		for _, cut := range filter(own.owner.payers, isCut) {
			s.add(cut.withBudget(budget))
		}
	}
}

// withBudget returns the step that sets a payer's period again.
func (p *payer) withBudget(budget cents) setPayer {
	again := setPayer{Project: p.owner.path, Shares: p.shares, Resources: p.resources, Budget: budget, Start: p.start, KeepOthers: true}
	if p.end != never {
		again.End = p.end
	}
	for _, a := range p.accounts {
		again.Accounts = append(again.Accounts, a.name)
	}
	return again
}

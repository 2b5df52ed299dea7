package usage

import (
	"cmp"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// Funds are the money with which a project can pay for a plan of a resource: first allocations, in
// the order of their ends, and then the accounts of a payer within its budget.
type Funds struct {
	// Of is the project that has the allocations and the payer. It may be above the one that asks.
	Of    path.Path
	Asset string
	Scale uint8
	// Payee is the plan's revenue account. It is empty if the plan has none in the asset.
	Payee path.Path

	allocations []allocation
	// payer has no accounts if there is none.
	payer project.Payer
}

// FundsOf returns the funds that a project can use now. They may be empty, as when its allocations
// have ended. It returns false if nobody pays for the project.
func FundsOf(r kv.Reader, of, resource path.Path, plan string, now int64) (Funds, bool) {
	all := versionsOf(r, tree.RefTo(r, resource).Born, plan)
	f, ok := fundsInMonth(r, of, resource, all, now)
	f.allocations = slices.DeleteFunc(f.allocations, func(a allocation) bool { return !a.isActive(now) })
	f.chooseAsset(now)
	f.allocations = f.allocationsIn(f.Asset)
	if f.payer.Asset != f.Asset {
		f.payer = project.Payer{}
	}
	payee, _ := all.paidTo(f.Asset)
	f.Payee = payee.Path
	return f, ok
}

// fundsInMonth finds the nearest project that has a payer at a time, or an allocation in its month.
// Failing that, it finds the nearest whose allocations have ended, so that usage does not become
// free. The result includes ended allocations, and any assets.
func fundsInMonth(r kv.Reader, of, resource path.Path, all versions, at int64) (Funds, bool) {
	month, over := calendar.Month(at)
	withPayer, payer, _ := project.PayerOf(r, of, resource, at)
	var lapsed Funds
	for ; tree.IsProject(of); of = of.Parent() {
		f := Funds{Of: of}
		for a := range allocationsByProject.Scan(r, number(tree.RefTo(r, of).Born), nil, true) {
			if _, priced := all.paidTo(a.asset); priced && a.canPay(r, at) && a.start < over && a.covers(r, resource) {
				f.allocations = append(f.allocations, a)
			}
		}
		slices.SortStableFunc(f.allocations, func(a, b allocation) int { return cmp.Compare(a.end, b.end) })
		if of == withPayer {
			f.payer = payer
		}
		if f.chooseAsset(month) {
			return f, true
		}
		if last := len(f.allocations) - 1; last >= 0 && lapsed.Of == "" {
			f.Asset, f.Scale = f.allocations[last].asset, f.allocations[last].scale
			lapsed = f
		}
	}
	return lapsed, lapsed.Of != ""
}

// chooseAsset takes the asset of the first allocation that ends after a time, or else the payer's.
// It reports whether there is either.
func (f *Funds) chooseAsset(after int64) bool {
	if i := slices.IndexFunc(f.allocations, func(a allocation) bool { return a.end > after }); i >= 0 {
		f.Asset, f.Scale = f.allocations[i].asset, f.allocations[i].scale
		return true
	}
	if f.payer.Asset != "" {
		f.Asset, f.Scale = f.payer.Asset, f.payer.Scale
	}
	return f.payer.Asset != ""
}

func (f *Funds) allocationsIn(asset string) []allocation {
	return slices.DeleteFunc(slices.Clone(f.allocations), func(a allocation) bool { return a.asset != asset })
}

// billPayer returns the payer to store in a bill. It has no accounts if only allocations can pay.
func (f *Funds) billPayer() project.Payer {
	if f.payer.Asset == f.Asset {
		return f.payer
	}
	return project.Payer{Asset: f.Asset, Scale: f.Scale}
}

// PayerOnly reports whether the funds consist of a payer's accounts, without any active allocation.
func (f *Funds) PayerOnly() bool { return len(f.allocations) == 0 && len(f.payer.Accounts) > 0 }

func (f *Funds) accounts() (all []project.Paying) {
	for _, a := range f.allocations {
		all = append(all, a.account)
	}
	return append(all, f.payer.Accounts...)
}

// Accounts returns the open accounts of the funds, in the order in which they pay.
func (f *Funds) Accounts(r kv.Reader) (paths []path.Path) {
	for _, account := range f.accounts() {
		if isOpen(r, account) {
			paths = append(paths, account.Path)
		}
	}
	return paths
}

// Available returns how much more can be reserved.
func (f *Funds) Available(r kv.Reader, now int64) (sum money.Amount) {
	budget := Left(r, f.Of, &f.payer, now)
	for i, account := range f.accounts() {
		part := amountsOf(r, account, now).Reservable
		if i >= len(f.allocations) {
			part = least(part, budget)
			budget = reduced(budget, part)
		}
		sum = least(added(sum, part), money.Max)
	}
	return sum
}

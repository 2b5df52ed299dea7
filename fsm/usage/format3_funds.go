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
)

// This file finds funds by month as format 3 did, so that old logs replay to the same state.
// Do not change what it does.

func fundsOfFormat3(r kv.Reader, of, resource path.Path, versions plan.Versions, now int64) (Funds, bool) {
	f, ok := fundsInMonth(r, of, resource, versions, now)
	f.allocations = slices.DeleteFunc(f.allocations, func(a allocation) bool { return !a.isActive(now) })
	f.chooseAsset(now)
	f.allocations = f.allocationsIn(f.Asset)
	if f.payer.Asset != f.Asset {
		f.payer = project.Payer{}
	}
	payee, _ := versions.PaidTo(f.Asset)
	f.Payee = payee.Path
	return f, ok
}

// fundsInMonth finds the nearest project that has a payer at a time, or an allocation in its month.
// Failing that, it finds the nearest whose allocations have ended, so that usage does not become
// free. The result includes ended allocations, and any assets.
func fundsInMonth(r kv.Reader, of, resource path.Path, versions plan.Versions, at int64) (Funds, bool) {
	month, over := calendar.Month(at)
	withPayer, payer, _ := project.PayerOf(r, of, resource, at)
	var lapsed Funds
	for ; tree.IsProject(of); of = of.Parent() {
		f := Funds{Of: of}
		for a := range allocationsOfProject(r, tree.RefTo(r, of).Born) {
			if _, priced := versions.PaidTo(a.asset); priced && a.canPay(r, at) && a.start < over && a.covers(r, resource) {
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

// billPayer returns the payer to store in a bill. It has no accounts if only allocations can pay.
func (f *Funds) billPayer() project.Payer {
	if f.payer.Asset == f.Asset {
		return f.payer
	}
	return project.Payer{Asset: f.Asset, Scale: f.Scale}
}

// payerOf returns the payer of the funds, which has no accounts if there is none.
func payerOf(f *Funds) project.Payer { return f.payer }

// allocationsOf returns the allocations of the funds, in the order in which they pay.
func allocationsOf(f *Funds) []allocation { return f.allocations }

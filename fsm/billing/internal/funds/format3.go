package funds

import (
	"cmp"
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// This file finds funds by month as format 3 did, so that old logs replay to the same state.
// Do not change what it does.

func fundsOfFormat3(r kv.Reader, of, resource path.Path, versions priceplan.Versions, now int64) (Funds, bool) {
	f, ok := FundsInMonth(r, of, resource, versions, now)
	f.allocations = slices.DeleteFunc(f.allocations, func(a Allocation) bool { return !a.isActive(now) })
	f.chooseAsset(now)
	f.allocations = f.AllocationsIn(f.Asset)
	if f.payer.Asset != f.Asset {
		f.payer = project.Payer{}
	}
	payee, _ := versions.PaidTo(f.Asset)
	f.Payee = payee.Path
	return f, ok
}

// FundsInMonth finds the nearest project that has a payer at a time, or an allocation in its month.
// Failing that, it finds the nearest whose allocations have ended, so that usage does not become
// free. The result includes ended allocations, and any assets.
func FundsInMonth(r kv.Reader, of, resource path.Path, versions priceplan.Versions, at int64) (Funds, bool) {
	month, over := calendar.Month(at)
	withPayer, payer, _ := project.PayerOf(r, of, resource, at)
	var lapsed Funds
	for ; tree.IsProject(of); of = of.Parent() {
		f := Funds{Project: of}
		for a := range AllocationsOfProject(r, tree.RefTo(r, of).NodeID) {
			if _, priced := versions.PaidTo(a.Asset); priced && a.canPay(r, at) && a.Start < over && a.Covers(r, resource) {
				f.allocations = append(f.allocations, a)
			}
		}
		slices.SortStableFunc(f.allocations, func(a, b Allocation) int { return cmp.Compare(a.End, b.End) })
		if of == withPayer {
			f.payer = payer
		}
		if f.chooseAsset(month) {
			return f, true
		}
		if last := len(f.allocations) - 1; last >= 0 && lapsed.Project == "" {
			f.Asset, f.Scale = f.allocations[last].Asset, f.allocations[last].Scale
			lapsed = f
		}
	}
	return lapsed, lapsed.Project != ""
}

// chooseAsset takes the asset of the first allocation that ends after a time, or else the payer's.
// It reports whether there is either.
func (f *Funds) chooseAsset(after int64) bool {
	if i := slices.IndexFunc(f.allocations, func(a Allocation) bool { return a.End > after }); i >= 0 {
		f.Asset, f.Scale = f.allocations[i].Asset, f.allocations[i].Scale
		return true
	}
	if f.payer.Asset != "" {
		f.Asset, f.Scale = f.payer.Asset, f.payer.Scale
	}
	return f.payer.Asset != ""
}

// BillPayer returns the payer to store in a bill. It has no accounts if only allocations can pay.
func (f *Funds) BillPayer() project.Payer {
	if f.payer.Asset == f.Asset {
		return f.payer
	}
	return project.Payer{Asset: f.Asset, Scale: f.Scale}
}

// Payer returns the payer of the funds, which has no accounts if there is none.
func (f *Funds) Payer() project.Payer { return f.payer }

// Allocations returns the allocations of the funds, in the order of their ends. Those from
// FundsInMonth may have ended, or hold another asset.
func (f *Funds) Allocations() []Allocation { return f.allocations }

// reasonFormat3 is Reason in the words of format 3, which its notifications store. Do not change what it does.
func (state *AllowanceState) reasonFormat3(r kv.Reader) string {
	accounts := state.Funds.accounts()
	switch {
	case !state.Pays:
		return "it has no allocation and no payer"
	case len(accounts) == 0:
		return "it has no active allocation"
	case state.Price == nil:
		return "the plan does not price these jobs in " + state.Asset
	case !state.payeeIsOpen(r):
		return "the revenue account of the plan is frozen or closed"
	case slices.ContainsFunc(accounts, func(a project.Paying) bool { return ledger.IsFrozen(r, a.Path) }):
		return "an account that pays for it is frozen"
	case !state.Due.IsZero():
		return "its bills have " + state.Due.Format(state.Scale) + " " + state.Asset + " due"
	}
	var reservable money.Amount
	for _, account := range state.Funds.payer.Accounts {
		reservable = schema.MinAmount(schema.AddAmounts(reservable, AmountsOf(r, account, state.Now).Reservable), money.Max)
	}
	if state.Funds.payer.MonthlyBudget != money.Max && Left(r, state.ProjectPath, &state.Funds.payer, state.Now).Cmp(reservable) < 0 {
		return "its monthly budget is " + state.Funds.payer.MonthlyBudget.Format(state.Scale) + " " + state.Asset
	}
	return ""
}

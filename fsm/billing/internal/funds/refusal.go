package funds

import (
	"slices"
	"strings"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/project/admission"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// This file explains why a project's funds cannot pay for something. The funds are its allocations (grants of money for
// a period) and its payer (accounts that pay up to a monthly budget). The payee is the plan's revenue account.

// Refusal returns the error for a project that needs more for a resource than its funds have. The
// detail "due" is the amount that is missing, and "path" the project that has the funds.
func (f *Funds) Refusal(r kv.Reader, project, resource path.Path, needed money.Amount, now int64) error {
	refusal := f.describeShortage(r, project, resource, needed, now)
	if !admission.Applies(r) {
		return refusal
	}
	return f.reasonOfShortage(r, needed, now).Refuse(r, project, refusal)
}

func (f *Funds) reasonOfShortage(r kv.Reader, needed money.Amount, now int64) admission.Reason {
	if len(f.accounts()) == 0 {
		return admission.Funds
	}
	if f.hasBlockedPayee(r) || f.hasFrozenAccount(r) {
		return admission.Frozen
	}
	inAccounts, _ := f.inPayerAccounts(r, now)
	withoutBudget := schema.AddAmounts(inAccounts, f.availableFromAllocations(r, now))
	hasBudget := len(f.payer.Accounts) > 0 && f.payer.MonthlyBudget != money.Max
	if hasBudget && withoutBudget.Cmp(needed) >= 0 {
		return admission.Budget
	}
	return admission.Funds
}

func (f *Funds) describeShortage(r kv.Reader, project, resource path.Path, needed money.Amount, now int64) error {
	if f.Asset == "" {
		return fault.Insufficient.New("%s has no funds for %s: request an allocation, or set a payer", project, resource).
			With("path", string(project)).With("project", string(project)).With("resource", string(resource))
	}
	available := f.Available(r, now)
	due := schema.SubOrZero(needed, available)
	cause := f.explainShortage(r, needed, now)
	if due.IsZero() { // the money is there, but cannot move
		due = needed
	}
	if cause == (fault.Phrase{}) {
		cause = fault.Phrasef("its accounts have no more money")
	}
	owner := project
	if tree.IsProject(f.Project) {
		owner = f.Project
	}
	if owner != project {
		cause = fault.Phrasef("%s pays for it, and %s", owner, cause)
	}
	refusal := fault.Insufficient.New("%s has insufficient funds for %s: it needs %s, but only %s is available; %s",
		project, resource, f.formatAmount(needed), available.Format(f.Scale), cause)
	if admission.Applies(r) {
		reserved := f.reservedInAllocations(r, now)
		switch {
		case f.hasBlockedPayee(r):
			refusal = fault.Insufficient.New("%s cannot pay for %s: %s", project, resource, cause)
		case !reserved.IsZero():
			refusal = refusal.WithMessage("%s; its allocations have %s reserved for other work", refusal, f.formatAmount(reserved))
		}
	}
	return refusal.With("path", string(owner)).With("project", string(project)).With("resource", string(resource)).With("due", due.Format(f.Scale))
}

// reservedInAllocations returns the amount reserved in the allocations. It leaves out the payer's accounts,
// which other projects may share.
func (f *Funds) reservedInAllocations(r kv.Reader, now int64) (sum money.Amount) {
	for _, a := range f.allocations {
		sum = schema.MinAmount(schema.AddAmounts(sum, AmountsOf(r, a.Account, now).Reserved), money.Max)
	}
	return sum
}

func (f *Funds) formatAmount(amount money.Amount) string {
	return amount.Format(f.Scale) + " " + f.Asset
}

// explainShortage returns the reason, other than their size, why the funds do not cover needed, or an empty phrase. If
// needed is 0, it describes what limits the funds. It names no account, because the reader may not be allowed to see
// it.
func (f *Funds) explainShortage(r kv.Reader, needed money.Amount, now int64) fault.Phrase {
	switch {
	case f.Asset == "":
		return fault.Phrasef("it has no allocation and no payer")
	case len(f.accounts()) == 0:
		return fault.Phrasef("it has no active allocation or payer")
	case f.hasBlockedPayee(r):
		return fault.Phrasef("the revenue account of the plan is frozen or closed")
	}
	var reasons []string
	if f.hasFrozenAccount(r) {
		reasons = append(reasons, "an account that pays for it is frozen")
	}
	if len(f.payer.Accounts) == 0 {
		if len(reasons) == 0 && !needed.IsZero() {
			return fault.Phrasef("its allocations do not cover the cost, and it has no payer")
		}
		return fault.Phrasef("%s", strings.Join(reasons, ""))
	}
	if len(f.Accounts(r)) == 0 {
		return fault.Phrasef("the accounts that paid for it are closed")
	}
	fromPayer := schema.SubOrZero(needed, f.availableFromAllocations(r, now))
	inAccounts, scarcest := f.inPayerAccounts(r, now)
	budget := Left(r, f.Project, &f.payer, now)
	// Mention the budget if it is tighter than the accounts' balances, or too small for the payer's part of the cost.
	if f.payer.MonthlyBudget != money.Max && (budget.Cmp(inAccounts) < 0 || budget.Cmp(fromPayer) < 0) {
		reasons = append(reasons, "its monthly budget is "+f.formatAmount(f.payer.MonthlyBudget)+", of which "+budget.Format(f.Scale)+" is left")
	}
	if scarcest >= 0 && (inAccounts.Cmp(fromPayer) < 0 || inAccounts.IsZero()) {
		// Shares are in hundredths of a percent.
		share := money.Amount{Lo: uint64(f.payer.Shares[scarcest])}.Format(2)
		has := AmountsOf(r, f.payer.Accounts[scarcest], now).Reservable
		reasons = append(reasons, "the account that pays "+schema.TrimZeros(share)+" % of each cost has "+f.formatAmount(has)+" available")
	}
	return fault.Phrasef("%s", strings.Join(reasons, ", and "))
}

func (f *Funds) hasFrozenAccount(r kv.Reader) bool {
	return slices.ContainsFunc(f.accounts(), func(a project.Paying) bool { return ledger.IsFrozen(r, a.Path) })
}

func (f *Funds) hasBlockedPayee(r kv.Reader) bool { return f.Payee != "" && !canReceive(r, f.Payee) }

func canReceive(r kv.Reader, account path.Path) bool {
	_, _, _, err := ledger.AccountAt(r, account)
	return err == nil && !ledger.IsFrozen(r, account)
}

package usage

import (
	"slices"

	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/project"
	"acquired/fsm/usage/internal/schema"
)

// reasonFormat3 is reason in the words of format 3, which its notifications store. Do not change what it does.
func (f *funding) reasonFormat3(r kv.Reader) string {
	accounts := f.funds.accounts()
	switch {
	case !f.pays:
		return "it has no allocation and no payer"
	case len(accounts) == 0:
		return "it has no active allocation"
	case f.price == nil:
		return "the plan does not price these jobs in " + f.asset
	case !f.payeeIsOpen(r):
		return "the revenue account of the plan is frozen or closed"
	case slices.ContainsFunc(accounts, func(a project.Paying) bool { return ledger.IsFrozen(r, a.Path) }):
		return "an account that pays for it is frozen"
	case !f.due.IsZero():
		return "its bills have " + f.due.Format(f.scale) + " " + f.asset + " due"
	}
	var reservable money.Amount
	for _, account := range f.funds.payer.Accounts {
		reservable = schema.MinAmount(schema.AddAmounts(reservable, amountsOf(r, account, f.now).Reservable), money.Max)
	}
	if f.funds.payer.Most != money.Max && Left(r, f.ProjectPath, &f.funds.payer, f.now).Cmp(reservable) < 0 {
		return "its monthly budget is " + f.funds.payer.Most.Format(f.scale) + " " + f.asset
	}
	return ""
}

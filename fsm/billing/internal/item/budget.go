package item

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/project"
)

// This file applies a payer's monthly budget during settlement. The budget counts the payer's payments for the usage of
// that month, and the money that the payer has reserved.

func (b *Bill) budgetOf(payer *fill.Source) funds.MonthlyBudget {
	return funds.BudgetAt(payer.Of.Path, b.Key.Month, payer.Asset)
}

// findBudgets returns the remainder of each limited budget, adding back the payments that the bill has released. The
// limit comes from the latest payer with the same accounts, so raising a budget pays the debts that it caused.
func (b *Bill) findBudgets() (found fill.Budgets) {
	for i := range b.Sources {
		payer := &b.Sources[i]
		if payer.Kind != fill.Payer {
			continue
		}
		budget := b.budgetOf(payer)
		limit, isKnown := budget.LatestBudget(b.r, b.Row.ResourcePath, payer.Accounts, b.now)
		if !isKnown {
			limit = payer.Budget
		}
		if limit != money.Max {
			left := schema.Sub(limit.Big(), budget.UsedBy(b.r, payer.Accounts).Big())
			found = append(found, fill.Budget{Payer: payer, Position: i, Left: left, IsShared: !budget.HasSeparatePayers(b.r)})
		}
	}
	for _, change := range b.paymentChanges() {
		found.Spend(change.source, change.account, change.amount)
	}
	return found
}

// releaseBudgetOf removes an amount that was captured from a hold from the budget of the month in which it was reserved.
// The amount then counts against the month of the usage, like any other payment.
func (s *settlement) releaseBudgetOf(hold *funds.Hold, asset string, amount money.Amount) {
	if hold.Budget.Payer != "" {
		hold.RemoveFromBudget(s.tx, asset, amount)
	}
}

func (s *settlement) updateBudgets(changes []paymentChange) {
	type spender struct {
		payer   *fill.Source
		account project.Paying
	}
	var sums schema.Tally[spender]
	for _, change := range changes {
		if change.source.Kind == fill.Payer {
			sums.Add(spender{change.source, change.account}, change.amount)
		}
	}
	// Reductions come first, or moving a charge between accounts would warn that the budget is used up.
	slices.SortStableFunc(sums.Keys, func(x, y spender) int { return sums.Sums[x].Cmp(sums.Sums[y]) })
	for _, key := range sums.Keys {
		amount := sums.Sums[key]
		switch {
		case key.payer.Of.Find(s.tx) == nil: // the project was removed, and a new one at its path has its own budget
		case amount.Sign() < 0:
			s.budgetOf(key.payer).UnspendFrom(s.tx, key.account, schema.ClampToAmount(schema.Sub(nil, amount)))
		default:
			s.budgetOf(key.payer).SpendFrom(s.tx, key.account, schema.ClampToAmount(amount))
		}
	}
}

// BudgetedRefund is a refund that has been owed since format 4, which counted it against the budget until it was paid.
// It keeps counting, because otherwise the upgrade would free budget and cause payments.
type BudgetedRefund struct {
	bill.PaidBy
	Asset  string
	Amount *big.Int
}

func (r *BudgetedRefund) fields(f kv.Fields) kv.Fields {
	return schema.BigField(&r.Amount, f.With(r.PaidBy.Fields).Text(&r.Asset))
}

// releaseBudgetedRefunds frees the budget for the part of each BudgetedRefund that is no longer owed.
func (s *settlement) releaseBudgetedRefunds() {
	var kept []BudgetedRefund
	var counted schema.Tally[project.Paying]
	for _, refund := range s.BudgetedRefunds {
		stillOwed := schema.Min(refund.Amount, schema.Sub(s.released[refund.Account], counted.Total(refund.Account)))
		counted.Add(refund.Account, stillOwed)
		if refund.Of.Find(s.tx) != nil {
			freed := schema.ClampToAmount(schema.Sub(refund.Amount, stillOwed))
			funds.BudgetAt(refund.Of.Path, s.Key.Month, refund.Asset).Unspend(s.tx, freed)
		}
		if stillOwed.Sign() > 0 {
			refund.Amount = stillOwed
			kept = append(kept, refund)
		}
	}
	s.BudgetedRefunds = kept
}

package item

import (
	"cmp"
	"slices"

	"acquired/fsm/money"
	"acquired/fsm/project"
	"acquired/fsm/usage/internal/fill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

// A budget counts what its payers cover of the items of a month, and what they have reserved.

func (b *Bill) budgetOf(payer *Source) funds.MonthlyBudget {
	return funds.BudgetAt(payer.Of.Path, b.Key.Month, payer.Asset)
}

// setBudgets tells each payer what its budget leaves for this bill. The budget is that of the latest payer
// with the same accounts, so raising it pays what it held back.
func (b *Bill) setBudgets(in fillInput) {
	for i := range b.Sources {
		payer, source := &b.Sources[i], &in.Sources[i]
		if payer.Kind != fill.Payer {
			continue
		}
		limit, isKnown := funds.LatestBudget(b.r, payer.Of.Path, b.Row.ResourcePath, payer.Accounts, b.now)
		if !isKnown {
			limit = payer.Budget
		}
		source.Budget = limit.Big()
		if limit == money.Max {
			continue
		}
		budget := b.budgetOf(payer)
		isShared := !budget.HasSeparatePayers(b.r)
		for k, a := range in.accounts {
			if isShared && a.asset == payer.Asset || slices.Contains(source.Accounts, k) {
				source.Counted = append(source.Counted, k)
			}
		}
		paid := b.paidAsPayerOf(source.Owner, in.Sources)
		spentElsewhere := schema.Sub(budget.UsedBy(b.r, payer.Accounts).Big(), paid.Total(source.Counted...))
		source.Budget = schema.Sub(source.Budget, spentElsewhere)
	}
}

// paidAsPayerOf returns what each account has paid for a project's payers, as their budgets have counted it.
func (b *Bill) paidAsPayerOf(owner uint64, sources []fill.Source) (paid schema.Tally[int]) {
	for _, it := range b.Items {
		for _, p := range cmp.Or(b.stored[it.Key], &Item{}).Payments {
			if source := &sources[p.Source]; source.Kind == fill.Payer && source.Owner == owner {
				for j, account := range source.Accounts {
					paid.Add(account, p.Paid[j])
				}
			}
		}
	}
	return paid
}

// releaseBudgetOf stops counting a captured amount for the month of its reservation. It then counts for
// that of the usage, like any payment.
func (s *settlement) releaseBudgetOf(hold *funds.Hold, asset string, amount money.Amount) {
	if hold.Budget.Payer != "" {
		funds.MonthlyBudget{BudgetKey: hold.Budget, Asset: asset}.UnspendFrom(s.tx, hold.Account, amount)
	}
}

func (s *settlement) updateBudgets(changes []paymentChange) {
	type spender struct {
		payer   *Source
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
	for _, by := range sums.Keys {
		amount := sums.Sums[by]
		switch {
		case by.payer.Of.Find(s.tx) == nil: // a namesake has a budget of its own
		case amount.Sign() < 0:
			s.budgetOf(by.payer).UnspendFrom(s.tx, by.account, schema.ClampToAmount(schema.Sub(nil, amount)))
		default:
			s.budgetOf(by.payer).SpendFrom(s.tx, by.account, schema.ClampToAmount(amount))
		}
	}
}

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

// setBudgets gives each payer its budget and limit, and returns the use of each budget without this bill.
// The limit is that of the latest payer with the same accounts, so raising it pays what it held back.
func (b *Bill) setBudgets(sources []fill.Source) (spentElsewhere schema.Amounts) {
	var paid schema.Tally[int]
	for _, it := range b.Items {
		for _, p := range cmp.Or(b.stored[it.Key], &Item{}).Payments {
			paid.Add(p.Source, p.Paid.Sum())
		}
	}
	counts := make(map[int]int) // each source's position in spentElsewhere
	for i := range b.Sources {
		payer := &b.Sources[i]
		if payer.Kind != fill.Payer {
			continue
		}
		limit, isKnown := funds.LatestBudget(b.r, payer.Of.Path, b.Row.ResourcePath, payer.Accounts, b.now)
		if !isKnown {
			limit = payer.Budget
		}
		k, isCounted := counts[i]
		if !isCounted {
			k = len(spentElsewhere)
			sharing, accounts := b.sharingBudgetWith(i)
			for _, other := range sharing {
				counts[other] = k
			}
			spentElsewhere = append(spentElsewhere, b.budgetOf(payer).UsedBy(b.r, accounts).Big())
		}
		sources[i].Budget, sources[i].Limit = k, limit.Big()
		spentElsewhere[k] = schema.Sub(spentElsewhere[k], paid.Total(i))
	}
	return spentElsewhere
}

// sharingBudgetWith returns the payers whose payments count together with those of a payer, and their accounts.
// In a month with separate payers, these are only the ones that are connected to it by common accounts.
func (b *Bill) sharingBudgetWith(source int) (sharing []int, accounts []project.Paying) {
	budget := b.budgetOf(&b.Sources[source])
	areSeparate := budget.HasSeparatePayers(b.r)
	sharing = []int{source}
	isSharing := map[int]bool{source: true}
	for next := 0; next < len(sharing); next++ {
		own := b.Sources[sharing[next]].Accounts
		isOwn := func(account project.Paying) bool { return slices.Contains(own, account) }
		accounts = append(accounts, own...)
		for i := range b.Sources {
			other := &b.Sources[i]
			if isSharing[i] || other.Kind != fill.Payer || b.budgetOf(other) != budget {
				continue
			}
			if !areSeparate || slices.ContainsFunc(other.Accounts, isOwn) {
				isSharing[i] = true
				sharing = append(sharing, i)
			}
		}
	}
	return sharing, accounts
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

package funds

import (
	"cmp"
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
)

// A payer is a set of accounts that pays for a project, up to a monthly budget. If one payer replaces another during a
// month, the new budget includes what the old payer spent. But if a project has several payers at the same time, for
// different resources, each budget for that month excludes what the accounts of other payers have paid.

const (
	// separateBudgetsFormat is the first format that counts the spending of each account.
	separateBudgetsFormat = 5
	// maxSpendingAccounts limits the accounts that are counted separately in a month. The spending of further accounts
	// counts against every budget.
	maxSpendingAccounts = 1000
)

// AccountSpending is what one account paid or reserved of a Spending.
type AccountSpending struct {
	Account command.ID
	AssetAmount
	// Reserved is the part of Amount that is not paid yet. It is counted from PaidThresholdFormat.
	Reserved money.Amount
}

func (s *AccountSpending) fields(f kv.Fields) kv.Fields {
	return f.With(s.Account.Fields).Text(&s.Asset).Amount(&s.Amount)
}

// SpendFrom counts what an account pays, and warns the manager when the budget runs low.
func (b MonthlyBudget) SpendFrom(tx *command.Tx, account project.Paying, amount money.Amount) {
	if tx.Format < separateBudgetsFormat || amount.IsZero() {
		b.Spend(tx, amount)
		return
	}
	b.updateUsed(tx, account, func(used money.Amount) money.Amount { return schema.AddAmounts(used, amount) })
	warnOfBudget(tx, b.Payer)
}

// UnspendFrom takes back what an account had paid or reserved.
func (b MonthlyBudget) UnspendFrom(tx *command.Tx, account project.Paying, amount money.Amount) {
	if tx.Format < separateBudgetsFormat {
		b.Unspend(tx, amount)
		return
	}
	// The account's count omits what it paid before the upgrade, so the subtraction stops at 0.
	b.updateUsed(tx, account, func(used money.Amount) money.Amount { return schema.SubOrZero(used, amount) })
}

// updateUsed applies a function to the total, and to the count of an account.
func (b MonthlyBudget) updateUsed(tx *command.Tx, account project.Paying, apply func(money.Amount) money.Amount) {
	before := b.Used(tx)
	after := apply(before)
	if after == before {
		return
	}
	row := b.rowWithTotal(tx, after)
	row.Accounts = slices.Clone(row.Accounts)
	i := row.indexOfAccount(account.ID)
	switch {
	case i >= 0:
		row.Accounts[i].Amount = apply(row.Accounts[i].Amount)
	case len(row.Accounts) < maxSpendingAccounts:
		row.Accounts = append(row.Accounts, AccountSpending{Account: account.ID, AssetAmount: AssetAmount{b.Asset, apply(money.Amount{})}})
	}
	Spendings.Put(tx.Tx, row)
}

// indexOfAccount returns the position of an account in Accounts, or -1.
func (s *Spending) indexOfAccount(id command.ID) int {
	return slices.IndexFunc(s.Accounts, func(account AccountSpending) bool { return account.Account == id })
}

// UsedBy returns the amount that counts against the budget of the payer that has the given accounts.
func (b MonthlyBudget) UsedBy(r kv.Reader, accounts []project.Paying) money.Amount {
	used, _ := b.usedAndReservedBy(r, accounts)
	return used
}

// paidBy is like UsedBy, but leaves out the money that is only reserved.
func (b MonthlyBudget) paidBy(r kv.Reader, accounts []project.Paying) money.Amount {
	used, reserved := b.usedAndReservedBy(r, accounts)
	return schema.SubOrZero(used, reserved)
}

// usedAndReservedBy returns the result of UsedBy, and the part of it that is reserved.
func (b MonthlyBudget) usedAndReservedBy(r kv.Reader, accounts []project.Paying) (used, reserved money.Amount) {
	row, _ := Spendings.Get(r, b.BudgetKey)
	total := row.totalIn(r, b.Asset)
	var byOthers, reservedByOthers money.Amount
	for _, spent := range row.Accounts {
		isOwn := slices.ContainsFunc(accounts, func(a project.Paying) bool { return a.ID == spent.Account })
		switch {
		case spent.Asset != b.Asset:
		case isOwn:
			reserved = schema.AddAmounts(reserved, spent.Reserved)
		default:
			byOthers = schema.AddAmounts(byOthers, spent.Amount)
			reservedByOthers = schema.AddAmounts(reservedByOthers, spent.Reserved)
		}
	}
	if byOthers.IsZero() || !b.HasSeparatePayers(r) {
		return total, schema.AddAmounts(reserved, reservedByOthers)
	}
	return schema.SubOrZero(total, byOthers), reserved
}

// HasSeparatePayers reports whether the project has several payers at some moment of the month.
func (k BudgetKey) HasSeparatePayers(r kv.Reader) bool {
	start, end := calendar.Month(k.Month)
	var latestEnd int64
	for _, payer := range project.OwnPayers(r, k.Payer) {
		from := max(payer.From, start)
		until := min(cmp.Or(payer.Until, end), end)
		if from >= until {
			continue
		}
		if from < latestEnd {
			return true
		}
		latestEnd = until
	}
	return false
}

// LatestBudget returns the most recent budget of the payer that paid for the resource with the given accounts. Unlike
// project.LatestBudget, it allows for the same accounts having different budgets for different resources.
func (k BudgetKey) LatestBudget(r kv.Reader, resource path.Path, accounts []project.Paying, now int64) (budget money.Amount, ok bool) {
	// Besides now, look at the last moment before each change of payers.
	moments := []int64{now}
	if k.HasSeparatePayers(r) {
		for _, payer := range project.OwnPayers(r, k.Payer) {
			moments = append(moments, min(payer.From-1, now), min(payer.Until-1, now))
		}
		slices.Sort(moments)
	}
	for _, at := range slices.Backward(slices.Compact(moments)) {
		owner, payer, _ := project.PayerOf(r, k.Payer, resource, at)
		if owner == k.Payer && slices.Equal(payer.Accounts, accounts) {
			return payer.MonthlyBudget, true
		}
	}
	return project.LatestBudget(r, k.Payer, accounts, now)
}

package funds

import (
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/migration"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
)

// A monthly budget limits the sum of payments and reservations, but its warnings count only payments: most of a
// reservation usually comes back, and each threshold is announced only once. This file counts the reserved part.

// PaidThresholdFormat is the first format that counts AccountSpending.Reserved.
const PaidThresholdFormat = migration.PaidThresholdFormat

// addToBudget counts an amount that a hold has reserved against its budget, which it must have.
func (hold *Hold) addToBudget(tx *command.Tx, asset string, amount money.Amount) {
	budget := MonthlyBudget{hold.Budget, asset}
	if tx.Format < PaidThresholdFormat {
		budget.SpendFrom(tx, hold.Account, amount)
		return
	}
	add := func(counted money.Amount) money.Amount { return schema.AddAmounts(counted, amount) }
	budget.updateUsed(tx, hold.Account, add)
	hold.updateReserved(tx, add)
}

// RemoveFromBudget reverses addToBudget for an amount that the hold no longer reserves.
func (hold *Hold) RemoveFromBudget(tx *command.Tx, asset string, amount money.Amount) {
	MonthlyBudget{hold.Budget, asset}.UnspendFrom(tx, hold.Account, amount)
	hold.reduceReserved(tx, amount)
}

// countAsPaid records that a hold has paid an amount, which stays in its budget. It warns the manager when the budget
// runs low.
func (hold *Hold) countAsPaid(tx *command.Tx, amount money.Amount) {
	if hold.reduceReserved(tx, amount) {
		warnOfBudget(tx, hold.Budget.Payer)
	}
}

// reduceReserved takes an amount out of the reserved part of the hold's budget. It reports false if there is nothing to
// count.
func (hold *Hold) reduceReserved(tx *command.Tx, amount money.Amount) bool {
	if tx.Format < PaidThresholdFormat || hold.Budget.Payer == "" || amount.IsZero() {
		return false
	}
	hold.updateReserved(tx, func(reserved money.Amount) money.Amount { return schema.SubOrZero(reserved, amount) })
	return true
}

func (hold *Hold) updateReserved(tx *command.Tx, apply func(money.Amount) money.Amount) {
	row, _ := Spendings.Get(tx, hold.Budget)
	i := row.indexOfAccount(hold.Account.ID)
	if i < 0 {
		return // the reservations of accounts beyond maxSpendingAccounts count as paid
	}
	row.Accounts = slices.Clone(row.Accounts)
	row.Accounts[i].Reserved = apply(row.Accounts[i].Reserved)
	Spendings.Put(tx.Tx, row)
}

// CountReserved implements the hook of that name. It counts the holds that were placed before PaidThresholdFormat.
func CountReserved(tx *command.Tx) {
	type spender struct {
		budget  MonthlyBudget
		account command.ID
	}
	var reserved schema.Tally[spender]
	add := func(hold command.Hold) {
		// A job that was submitted at format 3 counts its budget itself, and its reservation stays counted as paid.
		if hold.Budget == "" || hold.Account == (command.ID{}) {
			return
		}
		placed, _ := ledger.FindDomainHold(tx, hold.Name)
		reserved.Add(spender{BudgetAt(hold.Budget, hold.Month, placed.Asset), hold.Account}, hold.Amount)
	}
	for _, hooks := range tx.Hooks {
		if hooks.Holds != nil {
			hooks.Holds(tx, add)
		}
	}
	for _, key := range reserved.Keys {
		key.budget.setReserved(tx, key.account, schema.ClampToAmount(reserved.Sums[key]))
	}
	month, _ := calendar.Month(tx.Time)
	for _, w := range slices.Collect(BudgetWarnings.All(tx)) {
		if w.month == month {
			w.forgetUnpaidThresholds(tx)
		}
	}
}

// setReserved stores the reserved part of an account's spending.
func (b MonthlyBudget) setReserved(tx *command.Tx, account command.ID, amount money.Amount) {
	row, exists := Spendings.Get(tx, b.BudgetKey)
	if !exists {
		return
	}
	row.Accounts = slices.Clone(row.Accounts)
	switch i := row.indexOfAccount(account); {
	case i >= 0:
		row.Accounts[i].Reserved = amount
	case len(row.Accounts) < maxSpendingAccounts: // holds from before separateBudgetsFormat are only in the total
		row.Accounts = append(row.Accounts, AccountSpending{Account: account, AssetAmount: AssetAmount{Asset: b.Asset}, Reserved: amount})
	}
	Spendings.Put(tx.Tx, row)
}

// forgetUnpaidThresholds lowers the announced thresholds to those that payments have reached, so that the ones which
// only a reservation has reached are announced when the money is spent.
func (w budgetWarning) forgetUnpaidThresholds(tx *command.Tx) {
	w.separate = slices.Clone(w.separate)
	present := presentPayers(tx, w.project)
	for _, payer := range present {
		announced := &w.only
		if len(present) > 1 {
			i := slices.IndexFunc(w.separate, func(t budgetThreshold) bool { return t.resource == payer.Resources[0] })
			if i < 0 {
				continue
			}
			announced = &w.separate[i]
		}
		paid := BudgetAt(w.project, w.month, payer.Asset).paidBy(tx, payer.Accounts)
		announced.percent = min(announced.percent, reachedThreshold(paid, announced.budget))
	}
	BudgetWarnings.Put(tx.Tx, w)
}

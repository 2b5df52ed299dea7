package billing

import (
	"math/big"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
)

// This file checks that the stored sums of money agree with the individual payments and reservations. It covers holds
// (money reserved in the ledger), monthly budgets, and allocations (grants of money for a period).

// fundsVerifier holds what payments and reservations add up to.
type fundsVerifier struct {
	*verifier
	budgets  schema.Tally[budgetOfProject]
	accounts schema.Tally[command.ID]
	spenders schema.Tally[accountInBudget]
	reserved schema.Tally[accountInBudget]
}

type accountInBudget struct {
	budget  budgetOfProject
	account command.ID
}

// budgetOfProject tells the budget of a project from that of an earlier one with the same path.
type budgetOfProject struct {
	funds.MonthlyBudget
	nodeID uint64
}

// verifyFunds checks holds, budgets and allocations against the records of what was reserved and paid.
func (f *verifier) verifyFunds() {
	sums := &fundsVerifier{verifier: f}
	sums.compareHolds()
	for p := range settle.AllPayments(f.v) {
		sums.addPayment(p.Account.ID, p.Of, p.Bill.Month, p.Asset, p.Amount)
	}
	for c := range funds.Captures.All(f.v) {
		for _, p := range c.Payments {
			sums.addPayment(p.Account.ID, p.Of, p.Month, c.Asset, p.Amount.Big())
		}
	}
	sums.compareBudgets()
	sums.compareAllocations()
}

func (f *fundsVerifier) addPayment(account command.ID, projectRef tree.Ref, month int64, asset string, amount *big.Int) {
	f.accounts.Add(account, amount)
	f.addToBudget(account, projectRef, month, asset, amount)
}

func (f *fundsVerifier) addToBudget(account command.ID, projectRef tree.Ref, at int64, asset string, amount *big.Int) {
	if projectRef.NodeID != 0 {
		budget := budgetOfProject{funds.BudgetAt(projectRef.Path, at, asset), projectRef.NodeID}
		f.budgets.Add(budget, amount)
		f.spenders.Add(accountInBudget{budget, account}, amount)
	}
}

func (f *fundsVerifier) compareHolds() {
	owned := make(map[string]bool)
	compare := func(claimed command.Hold) {
		h, ok := ledger.FindDomainHold(f.v, claimed.Name)
		if !ok {
			f.addFinding("hold %s is not in the ledger", claimed.Name)
			return
		}
		owned[h.Name] = true
		scale := ledger.ScaleOf(f.v, h.Asset)
		if h.Remaining.Big().Cmp(claimed.Amount) != 0 {
			f.addFinding("hold %s reserves %s %s in the ledger, but its owner has recorded %s",
				h.Name, h.Remaining.Format(scale), h.Asset, schema.FormatSigned(claimed.Amount, scale))
		}
		if claimed.Budget != "" {
			projectRef := tree.RefTo(f.v, claimed.Budget)
			f.addToBudget(h.DebitID, projectRef, claimed.Month, h.Asset, claimed.Amount)
			budget := budgetOfProject{funds.BudgetAt(claimed.Budget, claimed.Month, h.Asset), projectRef.NodeID}
			f.reserved.Add(accountInBudget{budget, claimed.Account}, claimed.Amount)
		}
	}
	for _, hooks := range f.v.Hooks {
		if hooks.Holds != nil {
			hooks.Holds(f.v, compare)
		}
	}
	for h := range ledger.OpenDomainHolds(f.v) {
		if !owned[h.Name] {
			f.addFinding("hold %s reserves %s %s, but does not belong to any job, sale, allowance or drive",
				h.Name, h.Remaining.Format(ledger.ScaleOf(f.v, h.Asset)), h.Asset)
		}
	}
}

// compareBudgets checks each budget's count against its payments and holds. It skips the months that began before
// format 4, whose payments are not all on record.
func (f *fundsVerifier) compareBudgets() {
	for row := range funds.Spendings.All(f.v) {
		if row.NodeID == 0 {
			continue
		}
		for _, counted := range append([]funds.AssetAmount{{Asset: row.Asset, Amount: row.Amount}}, row.Others...) {
			// Adding 0 makes sure that a stored budget is compared even if it has no payments.
			f.budgets.Add(budgetOfProject{funds.MonthlyBudget{BudgetKey: row.Key, Asset: counted.Asset}, row.NodeID}, new(big.Int))
		}
	}
	for _, b := range f.budgets.Keys {
		row, ok := funds.Spendings.Get(f.v, b.BudgetKey)
		// Skip rows from before format 4, whose NodeID is 0, and the budgets of removed projects.
		if ok && row.NodeID != b.nodeID || !schema.IsSameNode(f.v, b.Payer, b.nodeID) {
			continue
		}
		if counted, want := b.Used(f.v), f.budgets.Sums[b]; counted.Big().Cmp(want) != 0 {
			scale := ledger.ScaleOf(f.v, b.Asset)
			f.addFinding("the budget of %s for %s shows %s %s as used, but its payments and holds add up to %s",
				b.Payer, schema.MonthName(b.Month), counted.Format(scale), b.Asset, schema.FormatSigned(want, scale))
			continue
		}
		f.compareSpenders(b)
		f.compareReserved(b)
	}
}

// compareSpenders checks how much of a budget each account is counted to have spent. It accepts a count that is too
// small, because spending was not counted by account before format 5.
func (f *fundsVerifier) compareSpenders(b budgetOfProject) {
	row, _ := funds.Spendings.Get(f.v, b.BudgetKey)
	for _, counted := range row.Accounts {
		want := schema.OrZero(f.spenders.Sums[accountInBudget{b, counted.Account}])
		if counted.Asset == b.Asset && counted.Amount.Big().Cmp(want) > 0 {
			scale := ledger.ScaleOf(f.v, b.Asset)
			f.addFinding("the budget of %s for %s shows %s %s as used by one account, but that account's payments and holds add up to %s",
				b.Payer, schema.MonthName(b.Month), counted.Amount.Format(scale), b.Asset, schema.FormatSigned(want, scale))
		}
	}
}

// compareReserved checks how much of each account's spending a budget counts as not yet paid.
func (f *fundsVerifier) compareReserved(b budgetOfProject) {
	if kv.FormatOf(f.v) < funds.PaidThresholdFormat {
		return
	}
	row, _ := funds.Spendings.Get(f.v, b.BudgetKey)
	for _, counted := range row.Accounts {
		want := schema.OrZero(f.reserved.Sums[accountInBudget{b, counted.Account}])
		if counted.Asset == b.Asset && counted.Reserved.Big().Cmp(want) != 0 {
			scale := ledger.ScaleOf(f.v, b.Asset)
			f.addFinding("the budget of %s for %s shows %s %s as reserved by one account, but that account's holds add up to %s",
				b.Payer, schema.MonthName(b.Month), counted.Reserved.Format(scale), b.Asset, schema.FormatSigned(want, scale))
		}
	}
}

func (f *fundsVerifier) compareAllocations() {
	for a := range funds.Allocations.All(f.v) {
		if !a.Audited {
			continue
		}
		balances := funds.AmountsOf(f.v, a.Account, f.v.Time)
		received := schema.AddAmounts(a.Granted, a.CarriedIn)
		unused := schema.AddAmounts(balances.Free, balances.Reserved, a.Returned, a.CarriedOut)
		used := schema.Sub(received.Big(), unused.Big())
		if paid := schema.OrZero(f.accounts.Sums[a.Account.ID]); used.Cmp(paid) != 0 {
			f.addFinding("allocation %s of %s has used %s %s, but its payments minus refunds are %s: look for a direct transfer with acquired ledger statement %s, and reverse it",
				a.Name(), a.Project.Path, schema.FormatSigned(used, a.Scale), a.Asset, schema.FormatSigned(paid, a.Scale), a.Account.Path)
		}
	}
}

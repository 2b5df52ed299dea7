package usage

import (
	"math/big"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
)

// verifyingFunds holds what payments and reservations add up to.
type verifyingFunds struct {
	*verifying
	budgets  schema.Tally[budgetOfProject]
	accounts schema.Tally[command.ID]
}

// budgetOfProject tells the budget of a project from that of an earlier one with the same path.
type budgetOfProject struct {
	monthlyBudget
	born uint64
}

// verifyFunds checks holds, budgets and allocations against the records of what was reserved and paid.
func (f *verifying) verifyFunds() {
	funds := &verifyingFunds{verifying: f}
	funds.compareHolds()
	for p := range billPayments(f.v) {
		funds.addPayment(p.account.ID, p.of, p.bill.Month, p.asset, p.amount)
	}
	for c := range captures.All(f.v) {
		for _, p := range c.payments {
			funds.addPayment(p.account.ID, p.of, p.month, c.asset, p.amount.Big())
		}
	}
	funds.compareBudgets()
	funds.compareAllocations()
}

func (f *verifyingFunds) addPayment(account command.ID, of tree.Ref, month int64, asset string, amount *big.Int) {
	f.accounts.Add(account, amount)
	f.addToBudget(of, month, asset, amount)
}

func (f *verifyingFunds) addToBudget(of tree.Ref, at int64, asset string, amount *big.Int) {
	if of.Born != 0 {
		f.budgets.Add(budgetOfProject{budgetAt(of.Path, at, asset), of.Born}, amount)
	}
}

// listHolds implements the hook Holds.
func listHolds(r kv.Reader, add func(command.Hold)) {
	for a := range allowances.All(r) {
		for _, h := range a.reservation.Holds() {
			add(h)
		}
	}
}

func (f *verifyingFunds) compareHolds() {
	owned := make(map[string]bool)
	compare := func(claimed command.Hold) {
		h, ok := ledger.FindDomainHold(f.v, claimed.Name)
		if !ok {
			f.find("hold %s is not in the ledger", claimed.Name)
			return
		}
		owned[h.Name] = true
		if scale := ledger.ScaleOf(f.v, h.Asset); h.Remaining.Big().Cmp(claimed.Amount) != 0 {
			f.find("hold %s reserves %s %s, and its owner counts %s", h.Name, h.Remaining.Format(scale), h.Asset, schema.FormatSigned(claimed.Amount, scale))
		}
		if claimed.Budget != "" {
			f.addToBudget(tree.RefTo(f.v, claimed.Budget), claimed.Month, h.Asset, claimed.Amount)
		}
	}
	for _, hooks := range f.v.Hooks {
		if hooks.Holds != nil {
			hooks.Holds(f.v, compare)
		}
	}
	for h := range ledger.OpenDomainHolds(f.v) {
		if !owned[h.Name] {
			f.find("hold %s reserves %s %s, and belongs to no job, allowance or drive", h.Name, h.Remaining.Format(ledger.ScaleOf(f.v, h.Asset)), h.Asset)
		}
	}
}

// compareBudgets leaves out the months that began before format 4, whose payments are not all on record.
func (f *verifyingFunds) compareBudgets() {
	for row := range allSpent.All(f.v) {
		if row.born == 0 {
			continue
		}
		for _, counted := range append([]assetAmount{{row.asset, row.amount}}, row.others...) {
			f.budgets.Add(budgetOfProject{monthlyBudget{row.key, counted.asset}, row.born}, new(big.Int))
		}
	}
	for _, b := range f.budgets.Keys {
		if row, ok := allSpent.Get(f.v, b.spentKey); ok && row.born != b.born || !schema.IsSameNode(f.v, b.payer, b.born) {
			continue
		}
		if counted, want := b.used(f.v), f.budgets.Sums[b]; counted.Big().Cmp(want) != 0 {
			scale := ledger.ScaleOf(f.v, b.asset)
			f.find("the budget of %s for %s counts %s %s, and its payments and holds have %s",
				b.payer, schema.MonthName(b.month), counted.Format(scale), b.asset, schema.FormatSigned(want, scale))
		}
	}
}

func (f *verifyingFunds) compareAllocations() {
	for a := range allocations.All(f.v) {
		if !a.audited {
			continue
		}
		in := amountsOf(f.v, a.account, f.v.Time)
		used := schema.Sub(schema.AddAmounts(a.granted, a.carriedIn).Big(), schema.AddAmounts(in.Free, in.Reserved, a.returned, a.carriedOut).Big())
		if paid := schema.OrZero(f.accounts.Sums[a.account.ID]); used.Cmp(paid) != 0 {
			f.find("allocation %s of %s has used %s %s, and its payments less refunds are %s",
				a.name(), a.project.Path, schema.FormatSigned(used, a.scale), a.asset, schema.FormatSigned(paid, a.scale))
		}
	}
}

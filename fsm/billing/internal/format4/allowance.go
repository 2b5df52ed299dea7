package format4

import (
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
)

// takeFromAllowance pays up to an amount of the bill from what a project's allowance for the resource
// holds of an account, and returns how much that was.
func (st *State) takeFromAllowance(tx *command.Tx, of tree.Ref, by bill.PaidBy, asset string, amount money.Amount) (taken money.Amount) {
	if amount.IsZero() {
		return taken
	}
	a, ok := funds.Allowances.Get(tx, funds.AllowanceKey{Project: of.NodeID, Resource: st.Bill.Key.Resource})
	if !ok {
		return taken
	}
	holds := a.CopyHolds()
	for i := range holds {
		p := &holds[i]
		part := schema.MinAmount(schema.SubOrZero(amount, taken), p.Amount)
		if part.IsZero() || p.Account != by.Account || ledger.CaptureDelivered(tx, st.StepName(st.Steps+1), p.Name, st.Purpose(false), part) != nil {
			continue
		}
		st.Steps++
		p.Amount, taken = schema.SubOrZero(p.Amount, part), schema.AddAmounts(taken, part)
		if p.Budget.Payer != "" { // it counted for the month of the reservation, and now for that of the usage
			funds.MonthlyBudget{BudgetKey: p.Budget, Asset: asset}.Unspend(tx, part)
		}
		if by.Of.NodeID != 0 {
			funds.BudgetAt(by.Of.Path, st.Bill.Key.Month, asset).Spend(tx, part)
		}
	}
	if !taken.IsZero() {
		a.SetHolds(holds)
		funds.Allowances.Put(tx.Tx, a)
	}
	return taken
}

// AllowanceShare returns what a bill has due that the present funds may pay, and what the project has paid of it.
// A debt from before these funds does not keep jobs from starting.
func (st *State) AllowanceShare(state *funds.AllowanceState) (due, paid *big.Int) {
	due, paid = new(big.Int), new(big.Int)
	for _, i := range st.OldestFirst() {
		p := &st.Parts[i]
		if p.Funds.Project.NodeID != state.Key.Project || p.Funds.Asset != state.Asset {
			continue
		}
		for _, c := range p.Coverages {
			paid = schema.Add(paid, c.Total(bill.Paid))
		}
		if state.MayPay(p.Funds.Accounts, p.Used) {
			due = schema.Add(due, st.Dues(i).Sum())
		}
	}
	return due, paid
}

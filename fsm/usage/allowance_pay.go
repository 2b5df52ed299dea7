package usage

import (
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// takeFromAllowance pays up to an amount of the bill from what a project's allowance for the resource
// holds of an account, and returns how much that was.
func (st *billState) takeFromAllowance(tx *command.Tx, of tree.Ref, by paidBy, asset string, amount money.Amount) (taken money.Amount) {
	if amount.IsZero() {
		return taken
	}
	a, ok := funds.Allowances.Get(tx, funds.AllowanceKey{Project: of.Born, Resource: st.bill.key.Resource})
	if !ok {
		return taken
	}
	holds := a.CopyHolds()
	for i := range holds {
		p := &holds[i]
		part := schema.MinAmount(schema.SubOrZero(amount, taken), p.Amount)
		if part.IsZero() || p.Account != by.account || ledger.CaptureDelivered(tx, st.stepName(st.steps+1), p.Name, st.purpose(false), part) != nil {
			continue
		}
		st.steps++
		p.Amount, taken = schema.SubOrZero(p.Amount, part), schema.AddAmounts(taken, part)
		if p.Budget.Payer != "" { // it counted for the month of the reservation, and now for that of the usage
			funds.MonthlyBudget{BudgetKey: p.Budget, Asset: asset}.Unspend(tx, part)
		}
		if by.of.Born != 0 {
			funds.BudgetAt(by.of.Path, st.bill.key.Month, asset).Spend(tx, part)
		}
	}
	if !taken.IsZero() {
		a.SetHolds(holds)
		funds.Allowances.Put(tx.Tx, a)
	}
	return taken
}

// addUpBills finds the debts that the allowance's funds will pay, and what they paid in this month.
func addUpBills(r kv.Reader, state *funds.AllowanceState) {
	if system.CurrentFormat(r) < 4 {
		addUpBillsFormat3(r, state)
		return
	}
	month, _ := calendar.Month(state.Now)
	for n := range tree.Subtree(r, state.ProjectPath, "") {
		for _, b := range billsOf(r, n.Born) {
			ofResource := b.key.Resource == state.Key.Resource
			if b.next == 0 && !(ofResource && b.key.Month == month) {
				continue
			}
			due, paid := allowanceShareOf(state, b.evaluate(r, plan.VersionsOf(r, b.key.Resource, b.key.Plan), state.Now))
			state.Due = schema.ClampToAmount(schema.Add(state.Due.Big(), due))
			if ofResource && due.Sign() > 0 {
				state.Unpaid = append(state.Unpaid, b.key)
			}
			if ofResource && b.key.Month == month {
				state.Paid = schema.ClampToAmount(schema.Add(state.Paid.Big(), paid))
			}
		}
	}
}

// allowanceShareOf returns what a bill has due that the present funds may pay, and what the project has paid of it.
// A debt from before these funds does not keep jobs from starting.
func allowanceShareOf(state *funds.AllowanceState, st *billState) (due, paid *big.Int) {
	due, paid = new(big.Int), new(big.Int)
	for _, i := range st.oldestFirst() {
		p := &st.parts[i]
		if p.funds.Of.Born != state.Key.Project || p.funds.Asset != state.Asset {
			continue
		}
		for _, l := range p.lanes {
			paid = schema.Add(paid, l.total(paidRun))
		}
		if state.MayPay(p.funds.Accounts, p.used) {
			due = schema.Add(due, st.dues(i).Sum())
		}
	}
	return due, paid
}

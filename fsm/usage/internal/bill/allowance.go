package bill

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

// LoadAllowance returns a project's allowance for a resource, with its funds, price and debts. The
// allowance need not exist yet.
func LoadAllowance(r kv.Reader, of, resource *tree.Node, planName, measure string, now int64) *funds.AllowanceState {
	state := &funds.AllowanceState{Now: now}
	key := funds.AllowanceKey{Project: of.Born, Resource: resource.Born}
	state.Allowance, state.Stored = funds.Allowances.Get(r, key)
	if !state.Stored {
		state.Allowance = funds.Allowance{Key: key, Paths: schema.Paths{ProjectPath: of.Path, ResourcePath: resource.Path}}
	}
	if valid, ok := funds.FundsOf(r, of.Path, resource.Path, planName, now); ok && valid.Of == of.Path {
		state.Funds, state.Pays = valid, true
		if state.Reservation.Held().IsZero() {
			state.Asset, state.Scale = valid.Asset, valid.Scale
		}
	}
	state.Price = funds.HighestPrice(plan.VersionsOf(r, resource.Born, planName), measure, state.Asset, now, funds.ClassesBelow(r, of.Path, now))
	addUpBills(r, state)
	return state
}

// takeFromAllowance pays up to an amount of the bill from what a project's allowance for the resource
// holds of an account, and returns how much that was.
func (st *State) takeFromAllowance(tx *command.Tx, of tree.Ref, by PaidBy, asset string, amount money.Amount) (taken money.Amount) {
	if amount.IsZero() {
		return taken
	}
	a, ok := funds.Allowances.Get(tx, funds.AllowanceKey{Project: of.Born, Resource: st.Bill.Key.Resource})
	if !ok {
		return taken
	}
	holds := a.CopyHolds()
	for i := range holds {
		p := &holds[i]
		part := schema.MinAmount(schema.SubOrZero(amount, taken), p.Amount)
		if part.IsZero() || p.Account != by.Account || ledger.CaptureDelivered(tx, st.StepName(st.Steps+1), p.Name, st.purpose(false), part) != nil {
			continue
		}
		st.Steps++
		p.Amount, taken = schema.SubOrZero(p.Amount, part), schema.AddAmounts(taken, part)
		if p.Budget.Payer != "" { // it counted for the month of the reservation, and now for that of the usage
			funds.MonthlyBudget{BudgetKey: p.Budget, Asset: asset}.Unspend(tx, part)
		}
		if by.Of.Born != 0 {
			funds.BudgetAt(by.Of.Path, st.Bill.Key.Month, asset).Spend(tx, part)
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
		for _, b := range OfProject(r, n.Born) {
			ofResource := b.Key.Resource == state.Key.Resource
			if b.Next == 0 && !(ofResource && b.Key.Month == month) {
				continue
			}
			due, paid := allowanceShareOf(state, b.Evaluate(r, plan.VersionsOf(r, b.Key.Resource, b.Key.Plan), state.Now))
			state.Due = schema.ClampToAmount(schema.Add(state.Due.Big(), due))
			if ofResource && due.Sign() > 0 {
				state.Unpaid = append(state.Unpaid, b.Key)
			}
			if ofResource && b.Key.Month == month {
				state.Paid = schema.ClampToAmount(schema.Add(state.Paid.Big(), paid))
			}
		}
	}
}

// allowanceShareOf returns what a bill has due that the present funds may pay, and what the project has paid of it.
// A debt from before these funds does not keep jobs from starting.
func allowanceShareOf(state *funds.AllowanceState, st *State) (due, paid *big.Int) {
	due, paid = new(big.Int), new(big.Int)
	for _, i := range st.OldestFirst() {
		p := &st.Parts[i]
		if p.Funds.Of.Born != state.Key.Project || p.Funds.Asset != state.Asset {
			continue
		}
		for _, c := range p.Coverages {
			paid = schema.Add(paid, c.Total(Paid))
		}
		if state.MayPay(p.Funds.Accounts, p.Used) {
			due = schema.Add(due, st.Dues(i).Sum())
		}
	}
	return due, paid
}

package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// takeFromAllowance pays up to an amount of the bill from what a project's allowance for the resource
// holds of an account, and returns how much that was.
func (st *billState) takeFromAllowance(tx *command.Tx, of tree.Ref, by paidBy, asset string, amount money.Amount) (taken money.Amount) {
	if amount.IsZero() {
		return taken
	}
	a, ok := allowances.Get(tx, allowanceKey{of.Born, st.bill.key.Resource})
	if !ok {
		return taken
	}
	holds := a.copyHolds()
	for i := range holds {
		p := &holds[i]
		part := schema.MinAmount(schema.SubOrZero(amount, taken), p.amount)
		if part.IsZero() || p.account != by.account || ledger.CaptureDelivered(tx, st.stepName(st.steps+1), p.hold, st.purpose(false), part) != nil {
			continue
		}
		st.steps++
		p.amount, taken = schema.SubOrZero(p.amount, part), schema.AddAmounts(taken, part)
		if p.budget.payer != "" { // it counted for the month of the reservation, and now for that of the usage
			monthlyBudget{p.budget, asset}.unspend(tx, part)
		}
		if by.of.Born != 0 {
			budgetAt(by.of.Path, st.bill.key.Month, asset).spend(tx, part)
		}
	}
	if !taken.IsZero() {
		a.setHolds(holds)
		allowances.Put(tx.Tx, a)
	}
	return taken
}

// addUpBills finds the debts that the allowance's funds will pay, and what they paid in this month.
func (f *funding) addUpBills(r kv.Reader) {
	if system.CurrentFormat(r) < 4 {
		f.addUpBillsFormat3(r)
		return
	}
	month, _ := calendar.Month(f.now)
	for n := range tree.Subtree(r, f.ProjectPath, "") {
		for _, b := range billsOf(r, n.Born) {
			ofResource := b.key.Resource == f.key.resource
			if b.next == 0 && !(ofResource && b.key.Month == month) {
				continue
			}
			due, paid := f.shareOf(b.evaluate(r, plan.VersionsOf(r, b.key.Resource, b.key.Plan), f.now))
			f.due = schema.ClampToAmount(schema.Add(f.due.Big(), due))
			if ofResource && due.Sign() > 0 {
				f.unpaid = append(f.unpaid, b.key)
			}
			if ofResource && b.key.Month == month {
				f.paid = schema.ClampToAmount(schema.Add(f.paid.Big(), paid))
			}
		}
	}
}

// shareOf returns what a bill has due that the present funds may pay, and what the project has paid of it.
// A debt from before these funds does not keep jobs from starting.
func (f *funding) shareOf(st *billState) (due, paid *big.Int) {
	due, paid = new(big.Int), new(big.Int)
	for _, i := range st.oldestFirst() {
		p := &st.parts[i]
		if p.funds.of.Born != f.key.project || p.funds.Asset != f.asset {
			continue
		}
		for _, l := range p.lanes {
			paid = schema.Add(paid, l.total(paidRun))
		}
		if f.mayPay(p.funds.accounts, p.used) {
			due = schema.Add(due, st.dues(i).Sum())
		}
	}
	return due, paid
}

// reservedAhead returns how much of an allocation its project's allowances hold for jobs that have not started.
func (a *allocation) reservedAhead(r kv.Reader, now int64) (ahead money.Amount) {
	for one := range allowances.Between(r, allowanceKey{project: a.project.Born}, allowanceKey{project: a.project.Born + 1}) {
		c, _ := connectors.Get(r, schema.NodeID(one.key.resource))
		f := funding{allowance: one, price: highestPrice(plan.VersionsOf(r, one.key.resource, c.plan), c.measure, one.asset, now, classesBelow(r, one.ProjectPath, now))}
		running := f.cost(one.running)
		for _, p := range one.reservation.holds {
			needed := schema.MinAmount(running, p.amount)
			running = schema.SubOrZero(running, needed)
			if p.account == a.account {
				ahead = schema.AddAmounts(ahead, schema.SubOrZero(p.amount, needed))
			}
		}
	}
	return ahead
}

// mayPay reports whether the present funds may pay for usage of a period that was charged to some accounts.
func (f *funding) mayPay(accounts []project.Paying, used schema.TimeRange) bool {
	present := f.funds.accounts()
	payer := &f.funds.payer
	hasAccount := slices.ContainsFunc(accounts, func(a project.Paying) bool { return slices.Contains(present, a) })
	hasAllocation := slices.ContainsFunc(f.funds.allocations, func(a allocation) bool { return used.Overlaps(a.start, a.end) })
	hasPayer := len(payer.Accounts) > 0 && used.Overlaps(payer.From, payer.Until)
	return hasAccount || hasAllocation || hasPayer
}

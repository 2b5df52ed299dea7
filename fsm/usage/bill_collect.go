package usage

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

// This file moves the money of a bill.

// reconcile collects what is due and returns what was paid too much, as far as the accounts allow.
func (st *billState) reconcile(tx *command.Tx) {
	st.passCredits(tx)
	if !schema.IsSameNode(tx, st.ProjectPath, st.bill.key.Project) {
		st.writeOff("the project was removed")
	}
	st.collect(tx)
	if st.payRefunds(tx) { // which may have freed money or budget
		st.collect(tx)
	}
}

func (st *billState) collect(tx *command.Tx) {
	for _, i := range st.oldestFirst() {
		if st.parts[i].inherited {
			st.collectFromLaterAllocations(tx, i)
		}
		st.collectFromOwnFunds(tx, i)
		st.collectFromLaterAllocations(tx, i)
		st.collectFromLaterPayers(tx, i)
	}
}

func (st *billState) isDue(i int) bool { return st.dues(i).Sum().Sign() > 0 }

func (st *billState) collectFromOwnFunds(tx *command.Tx, i int) {
	if !st.isDue(i) {
		return
	}
	snapshot := &st.parts[i].funds
	var own []funds.Allocation
	for _, id := range snapshot.Allocations {
		own = append(own, *funds.AllocationByID(tx, id))
	}
	// A cancelled allocation was often a mistake, so it pays only what the others cannot.
	slices.SortStableFunc(own, func(a, b funds.Allocation) int {
		return cmp.Or(schema.CompareBool(a.Cancelled, b.Cancelled), cmp.Compare(a.End, b.End))
	})
	for _, a := range own {
		if st.parts[i].used.Overlaps(a.Start, a.End) {
			st.collectFromAllocation(tx, i, a.ID, st.costs[i])
		}
	}
	payer := project.Payer{Accounts: snapshot.Accounts, Asset: snapshot.Asset, Most: st.budgetOf(snapshot)}
	if len(snapshot.Shares) == 0 {
		st.collectInTurn(tx, i, snapshot.Of, &payer, st.costs[i])
		return
	}
	// The budget limits all shares alike, so it cannot shift a cost to the first account.
	dues := st.dues(i)
	within := dues.Apportion(schema.Min(dues.Sum(), funds.Left(tx, snapshot.Of.Path, &payer, st.bill.key.Month).Big()))
	keepable := dues
	if st.keepableRefunds(i, snapshot.Of, &payer, dues.Sum()).Cmp(dues.Sum()) < 0 {
		// The refunds are paid first, and the budget that they free is then divided.
		keepable = dues.Apportion(st.dueByReassignment(i))
	}
	for j, account := range snapshot.Accounts {
		by := paidBy{account, snapshot.Of}
		paid := st.keepRefund(by, keepable[j])
		paid = schema.Add(paid, st.takeReserved(tx, i, snapshot.Of, by, schema.Sub(dues[j], paid)))
		paid = schema.Add(paid, st.takeFree(tx, i, by, schema.Min(schema.Sub(dues[j], paid), within[j])))
		st.coverLane(i, j, run{kind: paidRun, paidBy: by, amount: paid})
	}
}

// budgetOf returns the monthly budget of the project's latest payer with the same accounts, so that
// raising a budget pays what it held back.
func (st *billState) budgetOf(snapshot *funds.Snapshot) money.Amount {
	if budget, ok := project.LatestBudget(st.r, snapshot.Of.Path, snapshot.Accounts, st.now); ok {
		return budget
	}
	return snapshot.Budget
}

// laterFunds returns the funds that are now valid for some of a part's usage, in its asset.
func (st *billState) laterFunds(i int) (of tree.Ref, allocations []funds.Allocation, payers []project.Payer) {
	p, t := &st.parts[i], st.timeline()
	used := schema.TimeRange{First: p.used.First, Last: max(p.used.Last, st.bill.key.Month)}
	for _, owner := range t.Owners {
		allocations, payers = t.Overlapping(&owner, used)
		if len(allocations)+len(payers) > 0 {
			allocations = slices.DeleteFunc(allocations, func(a funds.Allocation) bool { return a.Asset != p.funds.Asset })
			payers = slices.DeleteFunc(payers, func(payer project.Payer) bool { return payer.Asset != p.funds.Asset })
			return owner.Project, allocations, payers
		}
	}
	return of, nil, nil
}

func (st *billState) collectFromLaterAllocations(tx *command.Tx, i int) {
	if !st.isDue(i) {
		return
	}
	_, list, _ := st.laterFunds(i)
	traced := st.tracePart(i)
	for _, a := range list {
		if slices.Contains(st.parts[i].funds.Allocations, a.ID) {
			continue
		}
		awaitsRefund := st.refundTo(paidBy{account: a.Account}) >= 0
		if !awaitsRefund && !funds.AllocationByID(tx, a.ID).HasMoney(tx) {
			continue
		}
		limit := traced.mayStillPay(datedAllocation(&a))
		if limit.Sign() <= 0 {
			continue
		}
		st.collectFromAllocation(tx, i, a.ID, limit)
		if !st.isDue(i) {
			return
		}
		traced.forgetDues()
	}
}

func (st *billState) collectFromLaterPayers(tx *command.Tx, i int) {
	if !st.isDue(i) {
		return
	}
	own := &st.parts[i].funds
	if st.parts[i].inherited { // before format 4, a new payer took over the debts
		if of, payer, ok := project.PayerOf(tx, st.ProjectPath, st.ResourcePath, tx.Time); ok && payer.Created == 0 && payer.Asset == own.Asset {
			st.collectInTurn(tx, i, tree.RefTo(tx, of), &payer, st.costs[i])
		}
	}
	of, _, payers := st.laterFunds(i)
	for _, payer := range payers {
		if own.HasPayer(of, &payer) || !st.isDue(i) {
			continue
		}
		payer.Most = st.budgetOf(&funds.Snapshot{Of: of, Accounts: payer.Accounts, Budget: payer.Most})
		dated, before := datedAccounts{of, payer.Accounts, payer.From, payer.Until}, st.dues(i).Sum()
		limit := st.tracePart(i).mayStillPay(dated)
		if len(payer.Shares) == 0 {
			st.collectInTurn(tx, i, of, &payer, limit)
		} else {
			st.collectInShares(tx, i, of, &payer, limit)
		}
		if p := &st.parts[i]; st.dues(i).Sum().Cmp(before) < 0 && !st.coversPart(i, dated) && !slices.ContainsFunc(p.paidLater, dated.equal) {
			p.paidLater = append(slices.Clone(p.paidLater), dated)
		}
	}
}

// coverWith asks take for up to a limit of what is due, and divides what it pays among the lanes.
func (st *billState) coverWith(i int, by paidBy, limit *big.Int, take func(amount *big.Int) *big.Int) (paid *big.Int) {
	wanted := schema.Min(limit, st.dues(i).Sum())
	if wanted.Sign() <= 0 {
		return new(big.Int)
	}
	paid = take(wanted)
	st.coverPart(i, run{kind: paidRun, paidBy: by, amount: paid})
	return paid
}

// coverPart divides a run among the lanes of a part, in proportion to what they have due.
func (st *billState) coverPart(i int, next run) {
	for j, share := range st.duesFor(next, i).Apportion(next.amount) {
		st.coverLane(i, j, next.withAmount(share))
	}
}

func (st *billState) collectFromAllocation(tx *command.Tx, i int, id uint64, limit *big.Int) {
	a, _ := funds.FindAllocation(tx, id)
	by := paidBy{account: a.Account}
	st.coverWith(i, by, limit, func(wanted *big.Int) *big.Int {
		kept := st.keepRefund(by, wanted)
		paid := schema.Add(kept, st.takeReserved(tx, i, a.Project, by, schema.Sub(wanted, kept)))
		if rest := schema.ClampToAmount(schema.Sub(wanted, paid)); !rest.IsZero() {
			a.Reclaim(tx, rest)
			paid = schema.Add(paid, st.takeFree(tx, i, by, schema.MinAmount(rest, funds.AmountsOf(tx, a.Account, tx.Time).Reservable).Big()))
		}
		a.Backdate(st.unpaidRange(i), schema.Sub(paid, kept))
		a.Update(tx)
		return paid
	})
}

func (st *billState) collectInTurn(tx *command.Tx, i int, of tree.Ref, payer *project.Payer, limit *big.Int) {
	for _, account := range payer.Accounts {
		by := paidBy{account, of}
		fromAllowance := func(wanted *big.Int) *big.Int { return st.takeReserved(tx, i, of, by, wanted) }
		limit = schema.Sub(limit, st.coverWith(i, by, limit, fromAllowance))
	}
	for _, account := range payer.Accounts {
		by := paidBy{account, of}
		keepable := st.keepableRefunds(i, of, payer, limit)
		limit = schema.Sub(limit, st.coverWith(i, by, keepable, func(wanted *big.Int) *big.Int { return st.keepRefund(by, wanted) }))
		within := schema.Min(limit, funds.Left(tx, of.Path, payer, st.bill.key.Month).Big())
		limit = schema.Sub(limit, st.coverWith(i, by, within, func(wanted *big.Int) *big.Int { return st.takeFree(tx, i, by, wanted) }))
		if len(st.refunds) > 0 && funds.Left(tx, of.Path, payer, st.bill.key.Month).IsZero() && !funds.AmountsOf(tx, account, tx.Time).Reservable.IsZero() {
			return // the refunds free the budget, and then it is still this account's turn
		}
	}
}

// takeReserved takes up to an amount from what a project's allowance holds of an account. That money
// is already committed, so the budget does not limit it.
func (st *billState) takeReserved(tx *command.Tx, i int, of tree.Ref, by paidBy, amount *big.Int) *big.Int {
	return st.takeFromAllowance(tx, of, by, st.parts[i].funds.Asset, schema.ClampToAmount(amount)).Big()
}

// keepableRefunds returns how much of an amount a payer may pay from the bill's pending refunds: as
// much as its budget would have left after them. Reassigned usage was paid before, so it needs no budget.
func (st *billState) keepableRefunds(i int, of tree.Ref, payer *project.Payer, amount *big.Int) *big.Int {
	if len(st.refunds) == 0 {
		return amount
	}
	used := funds.BudgetAt(of.Path, st.bill.key.Month, payer.Asset).Used(st.r)
	left := schema.Sub(payer.Most.Big(), used.Big())
	for _, r := range st.refunds {
		if r.of == of && r.asset == payer.Asset {
			left = schema.Add(left, r.amount)
		}
	}
	return schema.Min(amount, schema.Max(left, st.dueByReassignment(i)))
}

// keepRefund cancels up to an amount of a pending refund, and returns how much.
func (s *sheet) keepRefund(by paidBy, amount *big.Int) *big.Int {
	i := s.refundTo(by)
	if i < 0 {
		return new(big.Int)
	}
	kept := schema.Min(amount, s.refunds[i].amount)
	pending := &s.refunds[i]
	pending.amount = schema.Sub(pending.amount, kept)
	if pending.amount.Sign() == 0 {
		s.refunds = slices.Delete(s.refunds, i, i+1)
	}
	return kept
}

// takeFree moves up to an amount from an account to the plan's revenue account.
func (st *billState) takeFree(tx *command.Tx, i int, by paidBy, amount *big.Int) *big.Int {
	asset := st.parts[i].funds.Asset
	payee, ok := st.all.PaidTo(asset)
	if !ok || amount.Sign() == 0 {
		return new(big.Int)
	}
	moved := st.transfer(tx, st.purpose(false), by.account, payee, amount)
	if by.of.Born != 0 {
		funds.BudgetAt(by.of.Path, st.bill.key.Month, asset).Spend(tx, moved)
	}
	return moved.Big()
}

// transfer makes the bill's next step in the ledger. Statements find the steps by their numbers.
func (st *billState) transfer(tx *command.Tx, description string, from, to project.Paying, amount *big.Int) money.Amount {
	step := st.stepName(st.steps + 1)
	moved := funds.TransferUpTo(tx, step, description, from, to, schema.ClampToAmount(amount))
	if ledger.HasStep(tx, step) { // the hourly attempts of an empty account make none
		st.steps++
	}
	return moved
}

// payRefunds returns payments to their accounts, and reports whether any money moved.
func (st *billState) payRefunds(tx *command.Tx) (paid bool) {
	start, end := st.month()
	for i := range st.refunds {
		r := &st.refunds[i]
		from, hasRevenue := st.all.PaidTo(r.asset)
		heirOf := r.of.Path
		if st.exists(tx) {
			heirOf = st.ProjectPath
		} else if r.of.Find(tx) == nil {
			heirOf = ""
		}
		to, ok := funds.RefundTarget(tx, r.account, heirOf, r.asset)
		if !ok || !hasRevenue {
			continue
		}
		moved := st.transfer(tx, st.purpose(true), from, to, r.amount)
		r.amount, paid = schema.Sub(r.amount, moved.Big()), paid || !moved.IsZero()
		if r.of.Find(tx) != nil {
			funds.BudgetAt(r.of.Path, start, r.asset).Unspend(tx, moved)
		}
		if a, isAllocation := funds.AllocationOfAccount(tx, r.account.ID); isAllocation {
			a.Backdate(schema.TimeRange{First: start, Last: min(tx.Time, end-1)}, schema.Sub(nil, moved.Big()))
			a.Update(tx)
		}
	}
	st.refunds = slices.DeleteFunc(st.refunds, func(r refund) bool { return r.amount.Sign() == 0 })
	return paid
}

// passCredits gives what negative parts are worth to other parts in the same asset: first those of this
// bill, and then those of the project's other bills of the plan, newest first. So no bill pays out more
// than it collected.
func (st *billState) passCredits(tx *command.Tx) {
	for i := range st.parts {
		if st.costs[i].Sign() >= 0 {
			continue
		}
		st.passCredit(i, st)
		for _, b := range slices.Backward(billsOf(tx, st.bill.key.Project)) {
			if b.key.ProjectPlanKey != st.bill.key.ProjectPlanKey || b.key == st.bill.key || st.costs[i].Sign() == 0 {
				continue
			}
			if other := b.evaluate(tx, st.all, tx.Time); st.passCredit(i, other) {
				other.payRefunds(tx)
				other.finish(tx)
			}
		}
	}
}

func (st *billState) passCredit(i int, to *billState) (passed bool) {
	for _, j := range slices.Backward(to.oldestFirst()) {
		amount := schema.Min(schema.Sub(nil, st.costs[i]), to.costs[j])
		if amount.Sign() <= 0 || to.parts[j].funds.Asset != st.parts[i].funds.Asset {
			continue
		}
		st.parts[i].carried, st.costs[i] = schema.Sub(st.parts[i].carried, amount), schema.Add(st.costs[i], amount)
		to.parts[j].carried, to.costs[j] = schema.Add(to.parts[j].carried, amount), schema.Sub(to.costs[j], amount)
		passed = true
	}
	to.shortenLanes(lessUsage)
	return passed
}

package format4

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// This file moves the money of a bill.

// Reconcile collects what is due and returns what was paid too much, as far as the accounts allow.
func (st *State) Reconcile(tx *command.Tx) {
	st.passCredits(tx)
	if !schema.IsSameNode(tx, st.ProjectPath, st.Bill.Key.Project) {
		st.writeOff("the project was removed")
	}
	st.collect(tx)
	if st.PayRefunds(tx) { // which may have freed money or budget
		st.collect(tx)
	}
}

func (st *State) collect(tx *command.Tx) {
	for _, i := range st.OldestFirst() {
		if st.Parts[i].Inherited {
			st.collectFromLaterAllocations(tx, i)
		}
		st.collectFromOwnFunds(tx, i)
		st.collectFromLaterAllocations(tx, i)
		st.collectFromLaterPayers(tx, i)
	}
}

// IsDue reports whether a part has an unpaid amount.
func (st *State) IsDue(i int) bool { return st.Dues(i).Sum().Sign() > 0 }

func (st *State) collectFromOwnFunds(tx *command.Tx, i int) {
	if !st.IsDue(i) {
		return
	}
	snapshot := &st.Parts[i].Funds
	var own []funds.Allocation
	for _, id := range snapshot.Allocations {
		own = append(own, *funds.AllocationByID(tx, id))
	}
	// A cancelled allocation was often a mistake, so it pays only what the others cannot.
	slices.SortStableFunc(own, func(a, b funds.Allocation) int {
		return cmp.Or(schema.CompareBool(a.Cancelled, b.Cancelled), cmp.Compare(a.End, b.End))
	})
	for _, a := range own {
		if st.Parts[i].Used.Overlaps(a.Start, a.End) {
			st.CollectFromAllocation(tx, i, a.ID, st.Costs[i])
		}
	}
	payer := project.Payer{Accounts: snapshot.Accounts, Asset: snapshot.Asset, MonthlyBudget: st.budgetOf(snapshot)}
	if len(snapshot.Shares) == 0 {
		st.collectInTurn(tx, i, snapshot.Project, &payer, st.Costs[i])
		return
	}
	// The budget limits all shares alike, so it cannot shift a cost to the first account.
	dues := st.Dues(i)
	within := dues.Apportion(schema.Min(dues.Sum(), funds.Left(tx, snapshot.Project.Path, &payer, st.Bill.Key.Month).Big()))
	keepable := dues
	if st.keepableRefunds(i, snapshot.Project, &payer, dues.Sum()).Cmp(dues.Sum()) < 0 {
		// The refunds are paid first, and the budget that they free is then divided.
		keepable = dues.Apportion(st.dueByReassignment(i))
	}
	for j, account := range snapshot.Accounts {
		by := bill.PaidBy{Account: account, Of: snapshot.Project}
		paid := st.keepRefund(by, keepable[j])
		paid = schema.Add(paid, st.takeReserved(tx, i, snapshot.Project, by, schema.Sub(dues[j], paid)))
		paid = schema.Add(paid, st.TakeFree(tx, i, by, schema.Min(schema.Sub(dues[j], paid), within[j])))
		st.coverCoverage(i, j, CoverageEntry{Kind: bill.Paid, PaidBy: by, Amount: paid})
	}
}

// budgetOf returns the monthly budget of the project's latest payer with the same accounts, so that
// raising a budget pays what it held back.
func (st *State) budgetOf(snapshot *funds.Snapshot) money.Amount {
	if budget, ok := project.LatestBudget(st.R, snapshot.Project.Path, snapshot.Accounts, st.Now); ok {
		return budget
	}
	return snapshot.Budget
}

// laterFunds returns the funds that are now valid for some of a part's usage, in its asset.
func (st *State) laterFunds(i int) (of tree.Ref, allocations []funds.Allocation, payers []project.Payer) {
	p, t := &st.Parts[i], st.Timeline()
	used := schema.TimeRange{First: p.Used.First, Last: max(p.Used.Last, st.Bill.Key.Month)}
	for _, owner := range t.Owners {
		allocations, payers = t.Overlapping(&owner, used)
		if len(allocations)+len(payers) > 0 {
			allocations = slices.DeleteFunc(allocations, func(a funds.Allocation) bool { return a.Asset != p.Funds.Asset })
			payers = slices.DeleteFunc(payers, func(payer project.Payer) bool { return payer.Asset != p.Funds.Asset })
			return owner.Project, allocations, payers
		}
	}
	return of, nil, nil
}

func (st *State) collectFromLaterAllocations(tx *command.Tx, i int) {
	if !st.IsDue(i) {
		return
	}
	_, list, _ := st.laterFunds(i)
	traced := st.tracePart(i)
	for _, a := range list {
		if slices.Contains(st.Parts[i].Funds.Allocations, a.ID) {
			continue
		}
		awaitsRefund := st.refundTo(bill.PaidBy{Account: a.Account}) >= 0
		if !awaitsRefund && !funds.AllocationByID(tx, a.ID).HasMoney(tx) {
			continue
		}
		limit := traced.mayStillPay(datedAllocation(&a))
		if limit.Sign() <= 0 {
			continue
		}
		st.CollectFromAllocation(tx, i, a.ID, limit)
		if !st.IsDue(i) {
			return
		}
		traced.forgetDues()
	}
}

func (st *State) collectFromLaterPayers(tx *command.Tx, i int) {
	if !st.IsDue(i) {
		return
	}
	own := &st.Parts[i].Funds
	if st.Parts[i].Inherited { // before format 4, a new payer took over the debts
		if of, payer, ok := project.PayerOf(tx, st.ProjectPath, st.ResourcePath, tx.Time); ok && payer.Created == 0 && payer.Asset == own.Asset {
			st.collectInTurn(tx, i, tree.RefTo(tx, of), &payer, st.Costs[i])
		}
	}
	of, _, payers := st.laterFunds(i)
	for _, payer := range payers {
		if own.HasPayer(of, &payer) || !st.IsDue(i) {
			continue
		}
		payer.MonthlyBudget = st.budgetOf(&funds.Snapshot{Project: of, Accounts: payer.Accounts, Budget: payer.MonthlyBudget})
		dated, before := DatedAccounts{of, payer.Accounts, payer.From, payer.Until}, st.Dues(i).Sum()
		limit := st.tracePart(i).mayStillPay(dated)
		if len(payer.Shares) == 0 {
			st.collectInTurn(tx, i, of, &payer, limit)
		} else {
			st.collectInShares(tx, i, of, &payer, limit)
		}
		if p := &st.Parts[i]; st.Dues(i).Sum().Cmp(before) < 0 && !st.coversPart(i, dated) && !slices.ContainsFunc(p.paidLater, dated.equal) {
			p.paidLater = append(slices.Clone(p.paidLater), dated)
		}
	}
}

// CoverWith asks take for up to a limit of what is due, and divides what it pays among the coverages.
func (st *State) CoverWith(i int, by bill.PaidBy, limit *big.Int, take func(amount *big.Int) *big.Int) (paid *big.Int) {
	wanted := schema.Min(limit, st.Dues(i).Sum())
	if wanted.Sign() <= 0 {
		return new(big.Int)
	}
	paid = take(wanted)
	st.coverPart(i, CoverageEntry{Kind: bill.Paid, PaidBy: by, Amount: paid})
	return paid
}

// coverPart divides an entry among the coverages of a part, in proportion to what they have due.
func (st *State) coverPart(i int, next CoverageEntry) {
	for j, share := range st.duesFor(next, i).Apportion(next.Amount) {
		st.coverCoverage(i, j, next.withAmount(share))
	}
}

// CollectFromAllocation pays up to a limit of what a part has due from an allocation.
func (st *State) CollectFromAllocation(tx *command.Tx, i int, id uint64, limit *big.Int) {
	a, _ := funds.FindAllocation(tx, id)
	by := bill.PaidBy{Account: a.Account}
	st.CoverWith(i, by, limit, func(wanted *big.Int) *big.Int {
		kept := st.keepRefund(by, wanted)
		paid := schema.Add(kept, st.takeReserved(tx, i, a.Project, by, schema.Sub(wanted, kept)))
		if rest := schema.ClampToAmount(schema.Sub(wanted, paid)); !rest.IsZero() {
			a.Reclaim(tx, rest)
			paid = schema.Add(paid, st.TakeFree(tx, i, by, schema.MinAmount(rest, funds.AmountsOf(tx, a.Account, tx.Time).Reservable).Big()))
		}
		a.Backdate(st.unpaidRange(i), schema.Sub(paid, kept))
		a.Update(tx)
		return paid
	})
}

func (st *State) collectInTurn(tx *command.Tx, i int, of tree.Ref, payer *project.Payer, limit *big.Int) {
	for _, account := range payer.Accounts {
		by := bill.PaidBy{Account: account, Of: of}
		fromAllowance := func(wanted *big.Int) *big.Int { return st.takeReserved(tx, i, of, by, wanted) }
		limit = schema.Sub(limit, st.CoverWith(i, by, limit, fromAllowance))
	}
	for _, account := range payer.Accounts {
		by := bill.PaidBy{Account: account, Of: of}
		keepable := st.keepableRefunds(i, of, payer, limit)
		limit = schema.Sub(limit, st.CoverWith(i, by, keepable, func(wanted *big.Int) *big.Int { return st.keepRefund(by, wanted) }))
		within := schema.Min(limit, funds.Left(tx, of.Path, payer, st.Bill.Key.Month).Big())
		limit = schema.Sub(limit, st.CoverWith(i, by, within, func(wanted *big.Int) *big.Int { return st.TakeFree(tx, i, by, wanted) }))
		if len(st.Refunds) > 0 && funds.Left(tx, of.Path, payer, st.Bill.Key.Month).IsZero() && !funds.AmountsOf(tx, account, tx.Time).Reservable.IsZero() {
			return // the refunds free the budget, and then it is still this account's turn
		}
	}
}

// takeReserved takes up to an amount from what a project's allowance holds of an account. That money
// is already committed, so the budget does not limit it.
func (st *State) takeReserved(tx *command.Tx, i int, of tree.Ref, by bill.PaidBy, amount *big.Int) *big.Int {
	return st.takeFromAllowance(tx, of, by, st.Parts[i].Funds.Asset, schema.ClampToAmount(amount)).Big()
}

// keepableRefunds returns how much of an amount a payer may pay from the bill's pending refunds: as
// much as its budget would have left after them. Reassigned usage was paid before, so it needs no budget.
func (st *State) keepableRefunds(i int, of tree.Ref, payer *project.Payer, amount *big.Int) *big.Int {
	if len(st.Refunds) == 0 {
		return amount
	}
	used := funds.BudgetAt(of.Path, st.Bill.Key.Month, payer.Asset).Used(st.R)
	left := schema.Sub(payer.MonthlyBudget.Big(), used.Big())
	for _, r := range st.Refunds {
		if r.Of == of && r.Asset == payer.Asset {
			left = schema.Add(left, r.Amount)
		}
	}
	return schema.Min(amount, schema.Max(left, st.dueByReassignment(i)))
}

// keepRefund cancels up to an amount of a pending refund, and returns how much.
func (b *Breakdown) keepRefund(by bill.PaidBy, amount *big.Int) *big.Int {
	i := b.refundTo(by)
	if i < 0 {
		return new(big.Int)
	}
	kept := schema.Min(amount, b.Refunds[i].Amount)
	pending := &b.Refunds[i]
	pending.Amount = schema.Sub(pending.Amount, kept)
	if pending.Amount.Sign() == 0 {
		b.Refunds = slices.Delete(b.Refunds, i, i+1)
	}
	return kept
}

// TakeFree moves up to an amount from an account to the plan's revenue account.
func (st *State) TakeFree(tx *command.Tx, i int, by bill.PaidBy, amount *big.Int) *big.Int {
	asset := st.Parts[i].Funds.Asset
	payee, ok := st.Versions.PaidTo(asset)
	if !ok || amount.Sign() == 0 {
		return new(big.Int)
	}
	moved := st.transfer(tx, st.Purpose(false), by.Account, payee, amount)
	if by.Of.NodeID != 0 {
		funds.BudgetAt(by.Of.Path, st.Bill.Key.Month, asset).Spend(tx, moved)
	}
	return moved.Big()
}

// transfer makes the bill's next step in the ledger. Statements find the steps by their numbers.
func (st *State) transfer(tx *command.Tx, description string, from, to project.Paying, amount *big.Int) money.Amount {
	step := st.StepName(st.Steps + 1)
	moved := funds.TransferUpTo(tx, step, description, from, to, schema.ClampToAmount(amount))
	if ledger.HasStep(tx, step) { // the hourly attempts of an empty account make none
		st.Steps++
	}
	return moved
}

// PayRefunds returns payments to their accounts, and reports whether any money moved.
func (st *State) PayRefunds(tx *command.Tx) (paid bool) {
	start, end := st.month()
	for i := range st.Refunds {
		r := &st.Refunds[i]
		from, hasRevenue := st.Versions.PaidTo(r.Asset)
		heirOf := r.Of.Path
		if st.Exists(tx) {
			heirOf = st.ProjectPath
		} else if r.Of.Find(tx) == nil {
			heirOf = ""
		}
		to, ok := funds.RefundTarget(tx, r.Account, heirOf, r.Asset)
		if !ok || !hasRevenue {
			continue
		}
		moved := st.transfer(tx, st.Purpose(true), from, to, r.Amount)
		r.Amount, paid = schema.Sub(r.Amount, moved.Big()), paid || !moved.IsZero()
		if r.Of.Find(tx) != nil {
			funds.BudgetAt(r.Of.Path, start, r.Asset).Unspend(tx, moved)
		}
		if a, isAllocation := funds.AllocationOfAccount(tx, r.Account.ID); isAllocation {
			a.Backdate(schema.TimeRange{First: start, Last: min(tx.Time, end-1)}, schema.Sub(nil, moved.Big()))
			a.Update(tx)
		}
	}
	st.Refunds = slices.DeleteFunc(st.Refunds, func(r Refund) bool { return r.Amount.Sign() == 0 })
	return paid
}

// passCredits gives what negative parts are worth to other parts in the same asset: first those of this
// bill, and then those of the project's other bills of the plan, newest first. So no bill pays out more
// than it collected.
func (st *State) passCredits(tx *command.Tx) {
	for i := range st.Parts {
		if st.Costs[i].Sign() >= 0 {
			continue
		}
		st.passCredit(i, st)
		for _, b := range slices.Backward(bill.OfProject(tx, st.Bill.Key.Project)) {
			if b.Key.ProjectPlanKey != st.Bill.Key.ProjectPlanKey || b.Key == st.Bill.Key || st.Costs[i].Sign() == 0 {
				continue
			}
			if other := Evaluate(tx, &b, st.Versions, tx.Time); st.passCredit(i, other) {
				other.PayRefunds(tx)
				other.Finish(tx)
			}
		}
	}
}

func (st *State) passCredit(i int, to *State) (passed bool) {
	for _, j := range slices.Backward(to.OldestFirst()) {
		amount := schema.Min(schema.Sub(nil, st.Costs[i]), to.Costs[j])
		if amount.Sign() <= 0 || to.Parts[j].Funds.Asset != st.Parts[i].Funds.Asset {
			continue
		}
		st.Parts[i].carried, st.Costs[i] = schema.Sub(st.Parts[i].carried, amount), schema.Add(st.Costs[i], amount)
		to.Parts[j].carried, to.Costs[j] = schema.Add(to.Parts[j].carried, amount), schema.Sub(to.Costs[j], amount)
		passed = true
	}
	to.ShortenCoverages(LessUsage)
	return passed
}

// unpaidRange estimates when the usage that a part still owes took place. Earlier payments covered the
// start of its range: spreading each payment over all of it would make recent use seem older.
func (st *State) unpaidRange(i int) schema.TimeRange {
	used, cost := st.Parts[i].Used, st.Costs[i]
	if covered := schema.Sub(cost, st.Dues(i).Sum()); covered.Sign() > 0 {
		used.First += schema.MulDiv(big.NewInt(used.Last-used.First), covered, cost).Int64()
	}
	return used
}

// Settle settles a bill, and reports whether something is still due.
func Settle(tx *command.Tx, b *bill.Bill) (unpaid bool) {
	st := Evaluate(tx, b, priceplan.VersionsOf(tx, b.Key.Resource, b.Key.Plan), tx.Time)
	st.Reconcile(tx)
	st.Finish(tx)
	return len(st.Debts()) > 0
}

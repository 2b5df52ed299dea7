package item

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/project"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/fill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

// This file is where a settlement meets the ledger.

// findMoney returns the most that the accounts can pay. A removed project pays nothing more.
func (b *Bill) findMoney(accounts []account) fill.Money {
	found := fill.Money{Free: fill.Zeros(len(accounts)), Owed: make(map[int]*big.Int)}
	for i, a := range accounts {
		found.Owed[i] = refundTo(b.Refunds, a.Paying).Amount
	}
	if b.isProjectRemoved() {
		return found
	}
	for i, a := range accounts {
		switch {
		case a.allocation == 0:
			found.Free[i] = money.Max.Big()
		case !b.isRevenueBlocked(a.asset): // or else an ended one would reclaim and return its remainder every hour
			found.Free[i] = b.mostFromAllocation(a.allocation)
		}
	}
	found.Holds = b.findHolds(accounts)
	return found
}

// isRevenueBlocked reports whether the plan's revenue account is frozen or closed.
func (b *Bill) isRevenueBlocked(asset string) bool {
	revenue, hasRevenue := b.Versions.PaidTo(asset)
	return hasRevenue && (!funds.IsOpen(b.r, revenue) || ledger.IsFrozen(b.r, revenue.Path))
}

// mostFromAllocation includes the remainder that an ended allocation may be able to reclaim.
func (b *Bill) mostFromAllocation(id uint64) *big.Int {
	a := funds.AllocationByID(b.r, id)
	most := funds.AmountsOf(b.r, a.Account, b.now).Reservable
	if a.End <= b.now && b.now < max(a.End+funds.LateWindow, a.WaitsUntil) {
		most = schema.AddAmounts(most, a.Returned, a.CarriedOut)
		for _, back := range a.GaveBack {
			most = schema.AddAmounts(most, back.Amount)
		}
	}
	return most.Big()
}

// allowances returns those for the bill's resource of the projects whose funds may pay.
func (b *Bill) allowances() (all []funds.Allowance) {
	seen := map[uint64]bool{0: true}
	for _, source := range b.Sources {
		if seen[source.Of.Born] {
			continue
		}
		seen[source.Of.Born] = true
		if a, ok := funds.Allowances.Get(b.r, funds.AllowanceKey{Project: source.Of.Born, Resource: b.Key.Resource}); ok {
			all = append(all, a)
		}
	}
	return all
}

func (b *Bill) findHolds(accounts []account) (found []fill.Hold) {
	for _, allowance := range b.allowances() {
		for _, hold := range allowance.CopyHolds() {
			if i := slices.IndexFunc(accounts, func(a account) bool { return a.Paying == hold.Account }); i >= 0 {
				found = append(found, fill.Hold{
					Name: hold.Name, Owner: allowance.Key.Project, Account: i, Amount: hold.Amount.Big(), IsInBudget: hold.Budget.Month == b.Key.Month,
				})
			}
		}
	}
	return found
}

// collect moves up to an amount from the ith account to the plan's revenue account.
func (s *settlement) collect(i int, amount *big.Int) {
	from, m := s.in.accounts[i], &s.moves[i]
	rest := schema.ClampToAmount(amount)
	revenue, hasRevenue := s.Versions.PaidTo(from.asset)
	if !hasRevenue {
		return
	}
	if from.allocation != 0 {
		a, _ := funds.FindAllocation(s.tx, from.allocation)
		a.Reclaim(s.tx, rest)
		a.Store(s.tx)
		m.hasReclaimed = true
		rest = schema.MinAmount(rest, funds.AmountsOf(s.tx, a.Account, s.tx.Time).Reservable)
	}
	if !rest.IsZero() {
		moved := funds.TransferUpTo(s.tx, s.Row.NextStep(), s.Row.Purpose(false), from.Paying, revenue, rest)
		m.transferred = schema.Add(m.transferred, moved.Big())
		s.countStep(m)
	}
}

// capture pays an amount from a hold of an allowance, and reports whether the ledger has allowed that.
func (s *settlement) capture(held fill.Hold, amount *big.Int) bool {
	from, m := s.in.accounts[held.Account], &s.moves[held.Account]
	part := schema.ClampToAmount(amount)
	if err := ledger.CaptureDelivered(s.tx, s.Row.NextStep(), held.Name, s.Row.Purpose(false), part); err != nil {
		return false
	}
	s.countStep(m)
	m.captured = schema.Add(m.captured, amount)

	allowance, _ := funds.Allowances.Get(s.tx, funds.AllowanceKey{Project: held.Owner, Resource: s.Key.Resource})
	holds := allowance.CopyHolds()
	hold := &holds[slices.IndexFunc(holds, func(h funds.Hold) bool { return h.Name == held.Name })]
	s.releaseBudgetOf(hold, from.asset, part)
	hold.Amount = schema.SubOrZero(hold.Amount, part)
	allowance.SetHolds(holds)
	funds.Allowances.Put(s.tx.Tx, allowance)
	return true
}

func (s *settlement) countStep(m *move) {
	if step := s.Row.NextStep(); ledger.HasStep(s.tx, step) { // the hourly attempts of an empty account make none
		s.Row.CountStep(s.tx, s.Versions)
		m.lastStep = step
	}
}

// payRefunds returns the released money, and keeps what cannot move as owed. It returns the fault of
// the first refund that has grown, or that the cause's substitute could not take.
func (s *settlement) payRefunds() (refusal error) {
	before := s.Refunds
	s.Refunds = nil
	hasSubstitute := s.cause != nil && s.cause.RefundTo.Path != ""
	for _, i := range s.refundOrder() {
		a, m := s.in.accounts[i], &s.moves[i]
		amount := s.released[a.Paying]
		revenue, _ := s.Versions.PaidTo(a.asset)
		to, err := funds.Refund(s.tx, s.cause, s.Row.NextStep(), s.Row.Purpose(true), revenue, a.Paying, schema.ClampToAmount(amount))
		if err == nil {
			s.countStep(m)
			m.refunded, m.refundedTo = amount, to
			s.Refunded = append(s.Refunded, bill.Payment{PaidBy: bill.PaidBy{Account: to}, Asset: a.asset, Amount: amount})
			delete(s.released, a.Paying)
			continue
		}
		owed := refundTo(before, a.Paying)
		hasGrown := amount.Cmp(owed.Amount) > 0
		if hasGrown {
			owed.why = owed.why.and(s.explanation)
		}
		if hasGrown || hasSubstitute {
			refusal = cmp.Or(refusal, err)
		}
		owed.Amount = amount
		s.Refunds = append(s.Refunds, owed)
	}
	return refusal
}

// refundOrder returns the accounts with released money, by path. The revenue account may not have enough for all.
func (s *settlement) refundOrder() (order []int) {
	for i, a := range s.in.accounts {
		if s.released[a.Paying].Sign() != 0 {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(x, y int) int { return cmp.Compare(s.in.accounts[x].Path, s.in.accounts[y].Path) })
	return order
}

// refundTo returns the refund that an account is owed, which may be 0.
func refundTo(all []Refund, to project.Paying) Refund {
	if i := slices.IndexFunc(all, func(r Refund) bool { return r.Account == to }); i >= 0 {
		return all[i]
	}
	return Refund{Account: to, Amount: new(big.Int)}
}

// updateAllocations tells each allocation whose money has moved when the usage took place, for its forecast.
func (s *settlement) updateAllocations(changes []paymentChange) {
	for i, paying := range s.in.accounts {
		if paying.allocation == 0 || s.moves[i].lastStep == "" && !s.moves[i].hasReclaimed {
			continue
		}
		a, _ := funds.FindAllocation(s.tx, paying.allocation)
		for _, change := range changes {
			if change.account == a.Account {
				a.Backdate(change.item.Time, change.amount)
			}
		}
		a.Update(s.tx)
	}
}

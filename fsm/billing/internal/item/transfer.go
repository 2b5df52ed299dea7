package item

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
)

// This file makes the ledger transfers of a settlement: it finds out how much each account can pay, collects payments,
// and pays refunds. A source is an allocation, a payer or a named account. A hold is reserved money that belongs to an
// allowance, from which Slurm's bills are paid. A step is one named movement of money in the ledger.

// eachAccount returns the accounts of the sources, each with the first source that has it.
func (header *Header) eachAccount(yield func(project.Paying, *fill.Source) bool) {
	seen := make(map[project.Paying]bool)
	for i := range header.Sources {
		for _, paying := range header.Sources[i].Accounts {
			if !seen[paying] && !yield(paying, &header.Sources[i]) {
				return
			}
			seen[paying] = true
		}
	}
}

func (b *Bill) findAccounts() (all []*account) {
	for paying, source := range b.eachAccount {
		a := &account{Paying: paying, asset: source.Asset, owed: b.refundOwedTo(paying), transferred: new(big.Int)}
		if source.Allocation != 0 {
			a.allocation = funds.AllocationByID(b.r, source.Allocation)
		}
		all = append(all, a)
	}
	return all
}

// findMoney returns the most that the accounts can pay. A removed project pays nothing more.
func (s *settlement) findMoney() fill.Money {
	found := fill.Money{Free: fill.Balances{}, Owed: fill.Balances{}, Ranks: make(map[uint64]int), Budgets: s.findBudgets()}
	var allocations []*funds.Allocation
	for _, a := range s.accounts {
		found.Owed[a.Paying] = a.owed.Amount
		if a.allocation != nil {
			allocations = append(allocations, a.allocation)
		}
	}
	slices.SortFunc(allocations, compareAllocations)
	for rank, a := range allocations {
		found.Ranks[a.ID] = rank
	}
	if s.isProjectRemoved() {
		return found
	}
	for _, a := range s.accounts {
		switch {
		case a.allocation == nil:
			found.Free[a.Paying] = money.Max.Big()
		// If the revenue account is blocked, an allocation offers nothing. Otherwise an ended allocation would reclaim
		// its remainder and return it again every hour.
		case !s.isRevenueBlocked(a.asset):
			found.Free[a.Paying] = s.maxFromAllocation(a.allocation)
			for _, d := range s.divertedFrom(a) {
				found.Free[a.Paying] = schema.Add(found.Free[a.Paying], s.collectableAmount(d, a.asset).Big())
			}
		}
	}
	found.Holds = s.findHolds()
	return found
}

// payee returns the revenue account that receives the bill's payments in an asset now, and pays its refunds.
func (b *Bill) payee(asset string) (revenue project.Paying, ok bool) {
	return funds.PayeeOf(b.r, b.Versions, asset, b.now)
}

// isRevenueBlocked reports whether the plan's revenue account is frozen or closed.
func (b *Bill) isRevenueBlocked(asset string) bool {
	revenue, hasRevenue := b.payee(asset)
	return hasRevenue && (!funds.IsOpen(b.r, revenue) || ledger.IsFrozen(b.r, revenue.Path))
}

// maxFromAllocation returns the most that an allocation can pay, including a remainder that it may reclaim.
func (b *Bill) maxFromAllocation(a *funds.Allocation) *big.Int {
	most := funds.AmountsOf(b.r, a.Account, b.now).Reservable
	// For a limited time after its end, an allocation may take back the money that it has passed on.
	if a.End <= b.now && b.now < max(a.End+funds.LateWindow, a.WaitsUntil) {
		most = schema.AddAmounts(most, a.Returned, a.CarriedOut)
		for _, back := range a.GaveBack {
			most = schema.AddAmounts(most, back.Amount)
		}
	}
	return most.Big()
}

// findHolds returns the holds of the allowances for the bill's resource, in the projects whose funds may pay.
func (b *Bill) findHolds() (found []fill.Hold) {
	seen := map[uint64]bool{0: true}
	for _, source := range b.Sources {
		owner := source.Of.NodeID
		if seen[owner] {
			continue
		}
		seen[owner] = true
		allowance, _ := funds.Allowances.Get(b.r, funds.AllowanceKey{Project: owner, Resource: b.Key.Resource})
		for _, hold := range allowance.CopyHolds() {
			found = append(found, fill.Hold{
				Name: hold.Name, Owner: owner, Account: hold.Account, Amount: hold.Amount.Big(),
				IsInBudget: hold.Budget.Month == b.Key.Month,
			})
		}
	}
	return found
}

// collect moves up to an amount from an account to the plan's revenue account.
func (s *settlement) collect(from *account, amount *big.Int) {
	rest := schema.ClampToAmount(amount)
	revenue, hasRevenue := s.payee(from.asset)
	if !hasRevenue {
		return
	}
	rest = s.collectDiverted(from, revenue, rest)
	if from.allocation != nil {
		a, _ := funds.FindAllocation(s.tx, from.allocation.ID)
		a.Reclaim(s.tx, rest)
		a.Store(s.tx)
		from.hasReclaimed = true
		rest = schema.MinAmount(rest, funds.AmountsOf(s.tx, a.Account, s.tx.Time).Reservable)
	}
	if !rest.IsZero() {
		moved := funds.TransferUpTo(s.tx, s.Row.NextStep(), s.Row.Purpose(false), from.Paying, revenue, rest)
		from.transferred = schema.Add(from.transferred, moved.Big())
		s.countStep(from)
	}
}

// redirect makes a hold of an allowance pay the present revenue account, and returns its name from then on.
func (s *settlement) redirect(held fill.Hold) string {
	if s.tx.Format < priceplan.ScheduleFormat {
		return held.Name
	}
	revenue, _ := s.payee(s.account(held.Account).asset)
	allowance, _ := funds.Allowances.Get(s.tx, funds.AllowanceKey{Project: held.Owner, Resource: s.Key.Resource})
	name := allowance.Redirect(s.tx, held.Name, revenue.Path)
	if name != held.Name {
		funds.Allowances.Put(s.tx.Tx, allowance)
	}
	return name
}

// capture pays an amount from a hold of an allowance, and reports whether the ledger has allowed that.
func (s *settlement) capture(held fill.Hold, amount *big.Int) bool {
	from := s.account(held.Account)
	part := schema.ClampToAmount(amount)
	if err := ledger.CaptureDelivered(s.tx, s.Row.NextStep(), held.Name, s.Row.Purpose(false), part); err != nil {
		return false
	}
	s.countStep(from)
	from.captured = schema.Add(from.captured, amount)

	allowance, _ := funds.Allowances.Get(s.tx, funds.AllowanceKey{Project: held.Owner, Resource: s.Key.Resource})
	holds := allowance.CopyHolds()
	hold := &holds[slices.IndexFunc(holds, func(h funds.Hold) bool { return h.Name == held.Name })]
	s.releaseBudgetOf(hold, from.asset, part)
	hold.Amount = schema.SubOrZero(hold.Amount, part)
	allowance.SetHolds(holds)
	funds.Allowances.Put(s.tx.Tx, allowance)
	return true
}

func (s *settlement) countStep(a *account) {
	// A transfer that moved nothing, such as the hourly attempt on an empty account, creates no step.
	if step := s.Row.NextStep(); ledger.HasStep(s.tx, step) {
		s.Row.CountStep(s.tx, s.Versions)
		a.lastStep = step
	}
}

// payRefunds refunds the money that covers no item, and records any refund that fails as owed. It returns the fault of
// the first failed refund that is larger than before, or that failed although the command named a substitute account.
func (s *settlement) payRefunds() (refusal error) {
	s.Refunds = nil
	hasSubstitute := s.cause != nil && s.cause.RefundTo.Path != ""
	// The order matters, because the revenue account may not have enough for all.
	byPath := func(x, y *account) int { return cmp.Compare(x.Path, y.Path) }
	for _, a := range slices.SortedStableFunc(slices.Values(s.accounts), byPath) {
		amount := s.released[a.Paying]
		if amount.Sign() == 0 {
			continue
		}
		revenue, _ := s.payee(a.asset)
		to, err := funds.Refund(s.tx, s.cause, s.Row.NextStep(), s.Row.Purpose(true), revenue, a.Paying, schema.ClampToAmount(amount))
		if err == nil {
			s.countStep(a)
			a.refunded, a.refundedTo = amount, to
			s.noteDiverted(a)
			s.Refunded = append(s.Refunded, bill.Payment{PaidBy: bill.PaidBy{Account: to}, Asset: a.asset, Amount: amount})
			delete(s.released, a.Paying)
			continue
		}
		owed := a.owed
		hasGrown := amount.Cmp(owed.Amount) > 0
		if hasGrown {
			owed.why = owed.why.merge(s.explanation)
		}
		if hasGrown || hasSubstitute {
			refusal = cmp.Or(refusal, err)
		}
		owed.Amount = amount
		s.Refunds = append(s.Refunds, owed)
	}
	return refusal
}

// refundOwedTo returns the refund that an account is owed, which may be 0.
func (header *Header) refundOwedTo(to project.Paying) Refund {
	if i := slices.IndexFunc(header.Refunds, func(r Refund) bool { return r.Account == to }); i >= 0 {
		return header.Refunds[i]
	}
	return Refund{Account: to, Amount: new(big.Int)}
}

// updateAllocation records, for an allocation's forecast, when the usage that it has just paid for took place.
func (s *settlement) updateAllocation(paying *account) {
	if paying.allocation == nil || paying.lastStep == "" && !paying.hasReclaimed {
		return
	}
	a, _ := funds.FindAllocation(s.tx, paying.allocation.ID)
	for _, change := range paying.changes {
		a.Backdate(change.item.Time, change.amount)
	}
	a.UpdateFor(s.tx, s.cause)
}

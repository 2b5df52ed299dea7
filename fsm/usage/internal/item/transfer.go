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

// findMoney lists what the accounts may be able to pay. A removed project pays nothing more.
func (s *settlement) findMoney() {
	s.money.SpentElsewhere = s.setBudgets(s.in.Sources)
	mayPay := !s.isProjectRemoved()
	for _, a := range s.in.accounts {
		found := fill.Account{Held: new(big.Int), Free: new(big.Int)}
		switch {
		case !mayPay:
		case a.allocation != 0:
			found.Free = s.mostFromAllocation(a.allocation)
		default:
			found.Free = money.Max.Big()
		}
		s.money.Accounts = append(s.money.Accounts, found)
	}
	if mayPay {
		s.addHolds(s.in.accounts, s.money.Accounts)
	}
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

func (b *Bill) addHolds(accounts []account, to []fill.Account) {
	for _, allowance := range b.allowances() {
		for _, hold := range allowance.CopyHolds() {
			if i := slices.IndexFunc(accounts, func(a account) bool { return a.Paying == hold.Account }); i >= 0 {
				to[i].Held = schema.Add(to[i].Held, hold.Amount.Big())
				to[i].IsHeldInBudget = hold.Budget.Month == b.Key.Month
			}
		}
	}
}

// collect moves up to an amount from the ith account to the plan's revenue account.
func (s *settlement) collect(i int, amount *big.Int) {
	from, m := s.in.accounts[i], &s.moves[i]
	rest := schema.ClampToAmount(amount)
	if s.money.Accounts[i].Held.Sign() > 0 {
		rest = s.captureHolds(i, rest)
	}
	revenue, hasRevenue := s.Versions.PaidTo(from.asset)
	if rest.IsZero() || !hasRevenue {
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
		moved := funds.TransferUpTo(s.tx, s.nextStep(), s.Row.Purpose(false), from.Paying, revenue, rest)
		m.transferred = schema.Add(m.transferred, moved.Big())
		s.countStep(m)
	}
}

// captureHolds pays up to an amount from what allowances hold of the ith account, and returns the rest.
func (s *settlement) captureHolds(i int, rest money.Amount) money.Amount {
	from, m := s.in.accounts[i], &s.moves[i]
	for _, allowance := range s.allowances() {
		holds := allowance.CopyHolds()
		for k := range holds {
			hold := &holds[k]
			part := schema.MinAmount(rest, hold.Amount)
			if hold.Account != from.Paying || part.IsZero() {
				continue
			}
			if err := ledger.CaptureDelivered(s.tx, s.nextStep(), hold.Name, s.Row.Purpose(false), part); err != nil {
				continue
			}
			s.countStep(m)
			s.releaseBudgetOf(hold, from.asset, part)
			hold.Amount = schema.SubOrZero(hold.Amount, part)
			rest = schema.SubOrZero(rest, part)
			m.captured = schema.Add(m.captured, part.Big())
		}
		allowance.SetHolds(holds)
		funds.Allowances.Put(s.tx.Tx, allowance)
	}
	return rest
}

// nextStep returns the id of the bill's next step in the ledger. Statements find the steps by their numbers.
func (s *settlement) nextStep() string { return s.Row.StepName(s.Row.Steps + 1) }

func (s *settlement) countStep(m *move) {
	if step := s.nextStep(); ledger.HasStep(s.tx, step) { // the hourly attempts of an empty account make none
		s.Row.Steps++
		m.lastStep = step
	}
}

// payRefunds returns the released money, and keeps what cannot move as owed. It returns the fault of
// the first refund that has grown, or that the cause's substitute could not take.
func (s *settlement) payRefunds() (refusal error) {
	before := s.Refunds
	s.Refunds = nil
	hasSubstitute := s.cause != nil && s.cause.RefundTo.Path != ""
	for i, a := range s.in.accounts {
		amount, m := s.released[a.Paying], &s.moves[i]
		if amount.Sign() == 0 {
			continue
		}
		revenue, _ := s.Versions.PaidTo(a.asset)
		to, err := funds.Refund(s.tx, s.cause, s.nextStep(), s.Row.Purpose(true), revenue, a.Paying, schema.ClampToAmount(amount))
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

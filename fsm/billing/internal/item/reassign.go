package item

import (
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/proto/fault"
)

// An item keeps the funds (allocations and payer) that were valid when its usage was counted. This file has the only two
// exceptions: free usage becomes charged once the project has funds, and an administrator can reassign a bill.

// todaysFunds returns the funds for the time of an item's usage, including any that were backdated since.
func (b *Bill) todaysFunds(it *Item) funds.Snapshot {
	if it.Key.Kind == Accrued {
		return b.timeline().ForAccrual(b.Versions, it.Time.First, schema.MaxTime)
	}
	validFunds := b.timeline().During(it.Time)
	if validFunds.Asset == "" && it.Time.Last < b.Key.Month { // late usage from before the first funds
		validFunds = b.timeline().At(b.Key.Month)
	}
	return validFunds.Snapshot()
}

func (b *Bill) setFunds(it *Item, validFunds funds.Snapshot) {
	it.Funds = b.addFunds(validFunds)
	if it.Key.Kind == Accrued {
		b.Stretches[it.Key.Serial].Funds = it.Funds
	}
}

func (b *Bill) hasUncharged() bool {
	return slices.ContainsFunc(b.Items, func(it *Item) bool { return !b.FundsOf(it).IsCharged() })
}

// chargeOnceFunded charges the usage that was counted before the project had any funds, if it has
// received some for that month while the month was open.
func (b *Bill) chargeOnceFunded() {
	if !b.hasUncharged() || b.IsClosed || b.IsDividing || b.Row.Next == 0 {
		return
	}
	start, end := calendar.Month(b.Key.Month)
	// The month must still be open, or the bill's pending settlement must have been due before the month closed.
	isInTime := min(b.now, b.Row.Next) <= schema.ClosesAt(b.r, start)
	if !isInTime || b.timeline().During(schema.TimeRange{First: start, Last: end - 1}).Asset == "" {
		return
	}
	for _, it := range b.ItemsIn("") {
		b.setFunds(it, b.todaysFunds(it))
	}
}

// ChargeImported calls ChargeFreeUsage, and adds the imported usage to the statement even if the month is closed.
func (b *Bill) ChargeImported() {
	b.ChargeFreeUsage()
	b.recordClosedCharges()
}

// ChargeFreeUsage makes the project's present payer pay for usage from before its first funds. An allocation
// pays only for its own period.
func (b *Bill) ChargeFreeUsage() {
	present := b.timeline().At(b.now).Snapshot()
	present.Allocations = nil
	for _, it := range b.ItemsIn("") {
		b.setFunds(it, present)
	}
	b.Price()
}

// Reassign gives each item of a settled bill the funds that are now valid for it, and settles it again. If it
// returns an error, the command must be refused. shareCredits passes on the credits that no longer fit.
func (b *Bill) Reassign(tx *command.Tx, cause *posting.Cause, shareCredits func() error) error {
	debtsBefore := b.Debts()
	dueBefore := make(map[*Item]*big.Int)
	var itemsBefore []Item
	for _, it := range b.Items {
		itemsBefore = append(itemsBefore, *it)
		if err := b.checkDivided(it); err != nil {
			return err
		}
		old, validFunds := *b.FundsOf(it), b.todaysFunds(it)
		// Charged usage never becomes free. For example, usage that was imported with a charge keeps its funds.
		if !validFunds.IsCharged() && old.IsCharged() {
			dueBefore[it] = it.Due()
			continue
		}
		if validFunds.Asset == old.Asset {
			dueBefore[it] = it.Due()
		} else if !b.leaveAsset(it) {
			continue
		}
		// Release payments by hand before calling Price, because they affect how the item is rounded.
		if !validFunds.IsEmpty() && !old.matches(&validFunds) {
			b.releasePayments(it, b.isPaidByHand)
		}
		b.setFunds(it, validFunds)
	}
	b.cutLines(func(*Item) bool { return false }) // it is not known yet who will pay
	b.Price()
	for _, old := range itemsBefore {
		b.convertPartialRefunds(b.Find(old.Key), &old)
	}
	b.Trim()
	if err := shareCredits(); err != nil {
		return err
	}
	for _, it := range b.Items {
		b.releasePayments(it, func(p fill.Payment) bool { return !b.isPaidByHand(p) })
	}
	b.Explain(Explanation{Reason: cause.Reason, Charges: true})
	s := b.beginSettlement(tx, cause)
	s.money.ReleasedNeedsNoBudget = true
	if err := s.run(); err != nil {
		return err
	}
	return s.checkNoNewDebt(debtsBefore, dueBefore)
}

// checkDivided refuses usage whose days are unknown, if the funds change during its period.
func (b *Bill) checkDivided(it *Item) error {
	hasOwnUsage := slices.ContainsFunc(it.Quantities, func(q bill.LineQuantity) bool { return q.Late == 0 && q.Quantity.Sign() != 0 })
	if it.Key.Kind != Undivided || !hasOwnUsage || b.now < bill.RecordKeptUntil(b.r, b.Key.Resource, b.Key.Month) {
		return nil
	}
	atStart := Funds{Snapshot: b.timeline().At(it.Time.First).Snapshot()}
	for _, at := range b.timeline().ChangesIn(it.Time) {
		if later := b.timeline().At(at).Snapshot(); !atStart.matches(&later) {
			return fault.Conflict.New("cannot split the usage of %s at %s: it was counted before format 5, and its records are no longer kept",
				schema.MonthName(b.Key.Month), calendar.Format(at))
		}
	}
	return nil
}

// leaveAsset removes all covers from an item that is about to be priced in another asset. Credit exchanged with other
// bills (Carried) stays in the old asset, in a separate item. leaveAsset returns false if it is given such an item.
func (b *Bill) leaveAsset(it *Item) bool {
	if !isEqual(it.Carried, nil) {
		if len(it.Quantities) == 0 {
			return false
		}
		key := Key{Bill: b.Key, Part: NoPart, Kind: Undivided, Serial: uint32(len(b.Items))}
		b.Add(Item{Key: key, Funds: it.Funds, Time: it.Time, Carried: it.Carried})
	}
	b.reduceCredits(it, schema.OrZero(it.Credited))
	b.setWaiver(it, bill.WrittenOff, nil, reasonReduced)
	b.releasePayments(it, func(fill.Payment) bool { return true })
	it.Carried, it.SettledCost = nil, nil
	return true
}

func (b *Bill) releasePayments(it *Item, matches func(fill.Payment) bool) {
	var kept []fill.Payment
	for _, p := range it.Payments {
		if !matches(p) {
			kept = append(kept, p)
			continue
		}
		for j, from := range b.Sources[p.Source].Accounts {
			b.released[from] = schema.Add(b.released[from], p.Paid[j])
		}
	}
	it.Payments = kept
}

// checkNoNewDebt refuses a reassignment to an account that could not pay.
func (s *settlement) checkNoNewDebt(debtsBefore []bill.Debt, dueBefore map[*Item]*big.Int) error {
	debts := s.Debts()
	for _, it := range s.Items {
		ownFunds := s.FundsOf(it)
		newDebt := schema.Sub(bill.DebtIn(debts, ownFunds.Asset), bill.DebtIn(debtsBefore, ownFunds.Asset))
		if newDebt.Sign() <= 0 || it.Due().Cmp(schema.OrZero(dueBefore[it])) <= 0 {
			continue
		}
		if short, ok := s.shortAccount(it); ok {
			return s.refuseReassignment(short, bill.Debt{Asset: ownFunds.Asset, Scale: ownFunds.Scale, Amount: newDebt})
		}
	}
	return nil
}

// shortAccount returns the account of an item's own funds that should have paid the amount due. It
// returns false if only the budget, and not a lack of money, prevented the payment.
func (s *settlement) shortAccount(it *Item) (short project.Paying, ok bool) {
	ownFunds := s.FundsOf(it)
	switch {
	case len(ownFunds.Shares) > 0:
		for j, owed := range it.PaymentBy(s.AddSource(ownFunds.Payer()), len(ownFunds.Accounts)).Owed {
			if owed.Sign() > 0 && !s.hasMoney(ownFunds.Accounts[j]) {
				return ownFunds.Accounts[j], true
			}
		}
	case len(ownFunds.Accounts) > 0:
		return ownFunds.Accounts[len(ownFunds.Accounts)-1], !slices.ContainsFunc(ownFunds.Accounts, s.hasMoney)
	case len(ownFunds.Allocations) > 0:
		return funds.AllocationByID(s.tx, ownFunds.Allocations[len(ownFunds.Allocations)-1]).Account, true
	}
	return short, false
}

// hasMoney reports whether an account could pay more, whatever the budget.
func (s *settlement) hasMoney(paying project.Paying) bool {
	a := s.account(paying)
	isRefunded := slices.ContainsFunc(s.Refunded, func(p bill.Payment) bool { return p.Account == paying })
	mayPayMore := !a.fellShort || isRefunded
	return mayPayMore && !s.isRevenueBlocked(a.asset) && !funds.AmountsOf(s.tx, paying, s.now).Reservable.IsZero()
}

func (s *settlement) refuseReassignment(short project.Paying, due bill.Debt) error {
	if s.isRevenueBlocked(due.Asset) {
		short, _ = s.payee(due.Asset)
	}
	problem := "has too little money"
	if !funds.IsOpen(s.tx, short) {
		problem = "is closed"
	} else if ledger.IsFrozen(s.tx, short.Path) {
		problem = "is frozen"
	}
	name := acl.NamesFor(s.tx, &s.tx.Caller, s.tx.Time).Of(short.Path)
	return fault.Insufficient.New("cannot reassign the usage, because %s %s: another %s would be left unpaid", name, problem, due.String()).With("path", name)
}

package item

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/project"
)

// To settle a bill is to pay for its items, each of which is the usage with the same days and funds. "Released" money
// has been paid but covers no item, and is spent again or refunded. A hold is money that was reserved in advance. A
// "spare" credit has lost its item, and is applied to other charges.

// settlement moves the money of one bill. Package fill decides who pays for each item. The settlement
// compares that with the payments so far, and collects or refunds each account's net difference.
type settlement struct {
	*Bill
	tx       *command.Tx
	cause    *posting.Cause
	accounts []*account
	money    fill.Money
	// captured is the amount taken so far from each of money.Holds.
	captured schema.Amounts
}

// account tracks one paying account during a settlement.
type account struct {
	project.Paying
	asset string
	// allocation is the allocation that owns the account, or nil. owed is the refund that the account is
	// waiting for. Both are the values from before the settlement.
	allocation *funds.Allocation
	owed       Refund

	// changes lists how the account's payments for items have changed.
	changes []paymentChange
	// captured is the amount collected from holds, and transferred the amount from the available
	// balance.
	captured, transferred *big.Int
	// fromOthers is the part of transferred that came from substitutes: accounts that received a refund
	// in this one's place.
	fromOthers *big.Int
	// fellShort is set if the account could not pay the full amount.
	fellShort bool
	// refunded is the amount returned to refundedTo, which is this account or its substitute.
	refunded   *big.Int
	refundedTo project.Paying
	lastStep   string
	// hasReclaimed is set if the allocation may have taken back part of the remainder that it passed on
	// when it ended.
	hasReclaimed bool
}

func (a *account) collected() *big.Int { return schema.Add(a.captured, a.transferred) }

func (s *settlement) account(paying project.Paying) *account {
	return s.accounts[slices.IndexFunc(s.accounts, func(a *account) bool { return a.Paying == paying })]
}

// fillInput converts the bill to the input of package fill.
func (b *Bill) fillInput() fill.Bill {
	in := fill.Bill{Sources: b.Sources, Released: b.released}
	for _, it := range b.Items {
		in.Items = append(in.Items, it.Item)
	}
	return in
}

// applyFill copies a result of package fill into the bill, and adjusts its credits and write-offs to
// match.
func (b *Bill) applyFill(result fill.Bill) {
	for i, it := range b.Items {
		covers := result.Items[i].Covers
		if !isEqual(it.Credited, covers.Credited) {
			b.reduceCredits(it, schema.Sub(it.Credited, covers.Credited))
		}
		b.setWaiver(it, bill.WrittenOff, covers.WrittenOff, reasonReduced)
		it.Covers = covers
	}
	b.released = result.Released
}

// Trim releases the payments, credits and write-offs that exceed the cost of their items, for example
// after a record was voided. It moves no money.
func (b *Bill) Trim() {
	b.limitRecordCredits()
	if slices.ContainsFunc(b.Items, func(it *Item) bool { return it.HasFallen() || it.Due().Sign() < 0 }) {
		b.trimItems()
	}
	// With several plans, a spare credit may belong to newer charges on another bill, so it is left
	// alone here.
	if b.HasSpareCredit() && len(bill.InMonth(b.r, b.Key.Project, b.Key.Resource, "", b.Key.Month)) <= 1 {
		b.keepSpareCredits()
	}
}

func (b *Bill) trimItems() {
	b.FindEligible()
	b.applyFill(fill.Trim(b.fillInput()))
}

// keepSpareCredits applies released credits to the bill's other items, up to their cost.
func (b *Bill) keepSpareCredits() {
	if len(b.moveSpareCredits([]*Bill{b}, nil)) > 0 {
		b.trimItems()
	}
}

// Settle collects the amounts due and refunds overpayments, as far as the accounts allow. It stores the
// bill, and schedules its next settlement. cause may be nil.
//
// It returns a fault if a refund could not be paid, and the account is now owed more than before. A
// correction must then be refused. Other callers ignore the fault, and the refund remains owed.
func (b *Bill) Settle(tx *command.Tx, cause *posting.Cause) error {
	return b.beginSettlement(tx, cause).run()
}

func (b *Bill) beginSettlement(tx *command.Tx, cause *posting.Cause) *settlement {
	b.limitRecordCredits()
	b.trimItems()
	b.keepSpareCredits()
	b.leaveSpareCreditsUnused()
	s := &settlement{Bill: b, tx: tx, cause: cause, accounts: b.findAccounts()}
	s.money = s.findMoney()
	s.captured = fill.Zeros(len(s.money.Holds))
	return s
}

// run collects the payments, pays the refunds, records both for budgets and statements, and stores the
// bill.
func (s *settlement) run() error {
	s.applyFill(s.fillAndCollect())
	if s.isProjectRemoved() {
		s.WriteOff(reasonRemoved)
	}
	// Each account's refund is the amount that it was owed, plus the amount just collected, minus the
	// net increase of its payments for items.
	changes := s.paymentChanges()
	for _, a := range s.accounts {
		s.released[a.Paying] = schema.Add(a.owed.Amount, a.collected())
	}
	for _, change := range changes {
		a := s.account(change.account)
		a.changes = append(a.changes, change)
		s.released[a.Paying] = schema.Sub(s.released[a.Paying], change.amount)
	}
	refusal := s.payRefunds()

	s.HasChanged = s.HasChanged || len(changes)+len(s.Refunded) > 0
	s.releaseBudgetedRefunds()
	s.updateBudgets(changes)
	for _, a := range s.accounts {
		s.updateAllocation(a)
		s.postMoves(a)
	}
	s.postWaivers()

	s.explanation = Explanation{}
	for _, it := range s.Items {
		// An unpaid item of late usage keeps its record ids, so that the posting of a later payment can list them.
		if it.recordIDs != nil && (it.UsageMonth() == s.Key.Month || it.Due().Sign() == 0) {
			it.recordIDs = nil
		}
	}
	s.Store(s.tx)
	s.Row.ScheduleAfter(s.tx, s.Versions, bill.Outcome{
		Debts: s.Debts(), OwesRefund: len(s.Refunds) > 0, IsNegative: s.IsNegative(), HasUncharged: s.hasUncharged(),
		IsAhead: slices.ContainsFunc(s.Lines, func(line bill.LineUsage) bool { return line.Until > s.now }),
	})
	return refusal
}

func (b *Bill) isProjectRemoved() bool {
	return !schema.IsSameNode(b.r, b.Row.ProjectPath, b.Key.Project)
}

// fill decides who pays for each item. It does not spend refunds that were converted from format 4: that
// format could leave an account with both a refund and a debt, and the upgrade must change neither.
func (s *settlement) fill() (result fill.Bill, left fill.Money) {
	in := s.fillInput()
	in.Released = in.Released.CopyFor(s.Sources)
	for _, owed := range s.Refunds {
		if owed.IsConverted {
			delete(s.money.Owed, owed.Account)
			in.Released[owed.Account] = schema.Sub(in.Released[owed.Account], owed.Amount)
		}
	}
	return fill.Fill(in, s.money)
}

// fillAndCollect decides who pays, and collects each account's net difference. Only the ledger knows how
// much an account can pay. If one falls short, the loop starts again with that account limited to the
// amount that it did pay.
func (s *settlement) fillAndCollect() fill.Bill {
	for {
		kv.MeterOf(s.tx).Charge(workOfItem * len(s.Items))
		result, left := s.fill()
		if s.tx.Format >= CorrectionFormat {
			result, left = fill.EvenShares(result, s.storedCovers, s.money, left)
		}
		if s.collectAll(left.Free, result.Released) && s.captureAll(left.Holds) {
			return result
		}
	}
}

// storedCovers returns the payments, credits and write-offs of item i as they are stored.
func (b *Bill) storedCovers(i int) fill.Covers {
	return cmp.Or(b.stored[b.Items[i].Key], &Item{}).Covers
}

// collectAll collects from each account the money that fill has spent: its free money, minus the amounts
// left and released. At the first account that falls short, it lowers that account's free money and
// returns false.
func (s *settlement) collectAll(left, released fill.Balances) bool {
	for _, a := range slices.SortedStableFunc(slices.Values(s.accounts), compareForCollection) {
		needed := schema.Sub(s.money.Free[a.Paying], schema.Add(left[a.Paying], released[a.Paying]))
		if needed.Cmp(a.transferred) > 0 {
			s.collect(a, schema.Sub(needed, a.transferred))
		}
		if needed.Cmp(a.transferred) > 0 {
			s.money.Free[a.Paying] = a.transferred
			a.fellShort = true
			return false
		}
	}
	return true
}

// captureAll captures from each hold the money that fill has spent. At the first capture that is
// refused, it limits that hold to the amount already captured and returns false.
func (s *settlement) captureAll(left []fill.Hold) bool {
	for k, hold := range s.money.Holds {
		needed := schema.Sub(hold.Amount, left[k].Amount)
		if needed.Cmp(s.captured[k]) <= 0 {
			continue
		}
		s.money.Holds[k].Name = s.redirect(hold)
		if !s.capture(s.money.Holds[k], schema.Sub(needed, s.captured[k])) {
			s.money.Holds[k].Amount = s.captured[k]
			return false
		}
		s.captured[k] = needed
	}
	return true
}

// compareForCollection puts allocations first, in the order in which they end, because one that has ended
// may take money back from its successor.
func compareForCollection(x, y *account) int {
	if x.allocation == nil || y.allocation == nil {
		return schema.CompareBool(x.allocation == nil, y.allocation == nil)
	}
	return cmp.Or(cmp.Compare(x.allocation.End, y.allocation.End), cmp.Compare(x.allocation.ID, y.allocation.ID))
}

// paymentChange is the difference between an account's new and stored payment for an item. It can be
// negative.
type paymentChange struct {
	item    *Item
	source  *fill.Source
	account project.Paying
	amount  *big.Int
}

func (b *Bill) paymentChanges() (changes []paymentChange) {
	for _, it := range b.Items {
		row := cmp.Or(b.stored[it.Key], &Item{})
		if it.hasPaymentsOf(row) {
			continue
		}
		both := row.Covers
		both.Add(it.Covers)
		for _, p := range both.Payments {
			source := &b.Sources[p.Source]
			before := row.PaymentBy(p.Source, len(p.Paid))
			after := it.PaymentBy(p.Source, len(p.Paid))
			for j, paying := range source.Accounts {
				if !isEqual(before.Paid[j], after.Paid[j]) {
					changes = append(changes, paymentChange{it, source, paying, schema.Sub(after.Paid[j], before.Paid[j])})
				}
			}
		}
	}
	return changes
}

// PayByHand is like Settle, but adds a source that pays any amount in its asset that the project's funds
// do not cover.
func (b *Bill) PayByHand(tx *command.Tx, cause *posting.Cause, from fill.Source) error {
	b.SeparateRounding(tx)
	from.Kind = fill.ByHand
	source := b.AddSource(from)
	s := b.beginSettlement(tx, cause)
	for _, it := range b.ItemsIn(from.Asset) {
		it.Eligible = append(it.Eligible, source)
	}
	return s.run()
}

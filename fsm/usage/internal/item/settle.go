package item

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/project"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/fill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/schema"
)

// settlement moves the money of one bill.
type settlement struct {
	*Bill
	tx       *command.Tx
	cause    *posting.Cause
	accounts []*account
	money    fill.Money
	// captured has what was paid from each hold.
	captured schema.Amounts
}

// account is one of a bill's sources, with what a settlement has done with it.
type account struct {
	project.Paying
	asset string
	// allocation owns the account, or is nil. It is as it was before the settlement, and so is the refund that is owed.
	allocation *funds.Allocation
	owed       Refund

	// changes are those of its payments.
	changes []paymentChange
	// captured was paid from holds, and transferred from free money.
	captured, transferred *big.Int
	// fromOthers is the part of transferred that substitutes have paid back.
	fromOthers *big.Int
	// fellShort says that the ledger moved less than was asked for.
	fellShort bool
	// refunded has gone to refundedTo, which is the account or its substitute.
	refunded   *big.Int
	refundedTo project.Paying
	lastStep   string
	// hasReclaimed says that an allocation may have taken back some of its remainder.
	hasReclaimed bool
}

func (a *account) collected() *big.Int { return schema.Add(a.captured, a.transferred) }

func (s *settlement) account(paying project.Paying) *account {
	return s.accounts[slices.IndexFunc(s.accounts, func(a *account) bool { return a.Paying == paying })]
}

// forFill returns the bill as package fill takes it.
func (b *Bill) forFill() fill.Bill {
	in := fill.Bill{Sources: b.Sources, Released: b.released}
	for _, it := range b.Items {
		in.Items = append(in.Items, it.Item)
	}
	return in
}

// accept takes over a result of package fill.
func (b *Bill) accept(result fill.Bill) {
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

// Trim releases what covers more than the items cost. It moves no money.
func (b *Bill) Trim() {
	b.limitRecordCredits()
	if slices.ContainsFunc(b.Items, func(it *Item) bool { return it.HasFallen() || it.Due().Sign() < 0 }) {
		b.trimItems()
	}
	// With several plans, the newest charges may be on another bill.
	if b.HasSpareCredit() && len(bill.InMonth(b.r, b.Key.Project, b.Key.Resource, "", b.Key.Month)) <= 1 {
		b.keepSpareCredits()
	}
}

func (b *Bill) trimItems() {
	b.FindEligible()
	b.accept(fill.Trim(b.forFill()))
}

// keepSpareCredits moves them to the bill's own items, as far as there is room.
func (b *Bill) keepSpareCredits() {
	if len(b.moveSpareCredits([]*Bill{b}, nil)) > 0 {
		b.trimItems()
	}
}

// Settle collects what is due and refunds what was paid too much, as far as the accounts allow. It stores
// the bill with the time of its next settlement. The cause may be nil.
//
// It returns a fault if an account is now owed a larger refund than before. A correction must then be
// refused. Other callers ignore the fault, and the refund stays owed.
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

func (s *settlement) run() error {
	s.accept(s.fillAndCollect())
	if s.isProjectRemoved() {
		s.WriteOff(reasonRemoved)
	}
	// An account is to get back what it was owed and has just paid, less what the items have taken.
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

// fill keeps back the converted refunds. Format 4 could leave an account with both a refund and a debt,
// and the upgrade must change neither.
func (s *settlement) fill() (result fill.Bill, left fill.Money) {
	in := s.forFill()
	in.Released = in.Released.CopyFor(s.Sources)
	for _, owed := range s.Refunds {
		if owed.IsConverted {
			delete(s.money.Owed, owed.Account)
			in.Released[owed.Account] = schema.Sub(in.Released[owed.Account], owed.Amount)
		}
	}
	return fill.Fill(in, s.money)
}

// fillAndCollect fills the bill, and collects each account's net difference. Only the ledger knows how
// much an account can pay. So if one falls short, the bill is filled again with what it did pay.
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

// storedCovers returns those of the ith item as it was last read or written.
func (b *Bill) storedCovers(i int) fill.Covers {
	return cmp.Or(b.stored[b.Items[i].Key], &Item{}).Covers
}

// collectAll pays from the accounts until they have what is left or released. It returns false as soon as one falls short.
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

// captureAll pays from the holds until they have what is left. It returns false as soon as one is refused.
func (s *settlement) captureAll(left []fill.Hold) bool {
	for k, hold := range s.money.Holds {
		needed := schema.Sub(hold.Amount, left[k].Amount)
		if needed.Cmp(s.captured[k]) <= 0 {
			continue
		}
		if !s.capture(hold, schema.Sub(needed, s.captured[k])) {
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

// paymentChange is how much more an account of a source has paid of an item than its row says.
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
			before, after := row.PaymentBy(p.Source, len(p.Paid)), it.PaymentBy(p.Source, len(p.Paid))
			for j, paying := range source.Accounts {
				if !isEqual(before.Paid[j], after.Paid[j]) {
					changes = append(changes, paymentChange{it, source, paying, schema.Sub(after.Paid[j], before.Paid[j])})
				}
			}
		}
	}
	return changes
}

// PayByHand is Settle with one more source, which pays whatever the funds leave due in its asset.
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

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
	tx    *command.Tx
	cause *posting.Cause
	in    fillInput
	money fill.Money
	// moves has an element for each account, and captured for each hold.
	moves    []move
	captured schema.Amounts
}

// move is what a settlement has done with an account.
type move struct {
	// captured was paid from holds, and transferred from free money.
	captured, transferred *big.Int
	// fellShort says that the ledger moved less than was asked for.
	fellShort bool
	// refunded has gone to refundedTo, which is the account or its substitute.
	refunded   *big.Int
	refundedTo project.Paying
	lastStep   string
	// hasReclaimed says that an allocation may have taken back some of its remainder.
	hasReclaimed bool
}

func (m *move) collected() *big.Int { return schema.Add(m.captured, m.transferred) }

// Settle collects what is due and refunds what was paid too much, as far as the accounts allow. It stores
// the bill with the time of its next settlement. The cause may be nil.
//
// It returns a fault if an account is now owed a larger refund than before. A correction must then be
// refused. Other callers ignore the fault, and the refund stays owed.
func (b *Bill) Settle(tx *command.Tx, cause *posting.Cause) error {
	return b.beginSettlement(tx, cause).run()
}

func (b *Bill) beginSettlement(tx *command.Tx, cause *posting.Cause) *settlement {
	s := &settlement{Bill: b, tx: tx, cause: cause, in: b.fillInput()}
	s.in.Bill = fill.Trim(s.in.Bill)
	s.moves = make([]move, len(s.in.accounts))
	b.setBudgets(s.in)
	s.money = b.findMoney(s.in.accounts)
	s.captured = fill.Zeros(len(s.money.Holds))
	return s
}

func (s *settlement) run() error {
	s.accept(s.fillAndCollect(), s.in.accounts)
	if s.isProjectRemoved() {
		s.WriteOff(reasonRemoved)
	}
	owedBefore := s.Refunds
	refusal := s.payRefunds()

	changes := s.paymentChanges()
	s.HasChanged = s.HasChanged || len(changes)+len(s.Refunded) > 0
	s.updateBudgets(changes)
	s.updateAllocations(changes)
	s.postMoves(changes, owedBefore)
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

// fillAndCollect fills the bill, and collects each account's net difference. Only the ledger knows how
// much an account can pay. So if one falls short, the bill is filled again with what it did pay.
func (s *settlement) fillAndCollect() fill.Bill {
	for {
		kv.MeterOf(s.tx).Charge(workOfItem * len(s.Items))
		result, left := fill.Fill(s.in.Bill, s.money)
		var taken schema.Amounts
		for i, free := range s.money.Free {
			taken = append(taken, schema.Sub(free, left.Free[i]))
		}
		if !s.collectAll(taken, result.Released) || !s.captureAll(left.Holds) {
			continue
		}
		for k, hold := range s.money.Holds {
			taken[hold.Account] = schema.Add(taken[hold.Account], schema.Sub(hold.Amount, left.Holds[k].Amount))
		}
		for i := range taken {
			result.Released[i] = schema.Add(result.Released[i], schema.Sub(s.moves[i].collected(), taken[i]))
		}
		return result
	}
}

// collectAll returns false as soon as an account falls short.
func (s *settlement) collectAll(taken, released schema.Amounts) bool {
	for _, i := range s.collectionOrder(taken) {
		m := &s.moves[i]
		needed := schema.Sub(taken[i], released[i])
		if needed.Cmp(schema.OrZero(m.transferred)) > 0 {
			s.collect(i, schema.Sub(needed, m.transferred))
		}
		if needed.Cmp(schema.OrZero(m.transferred)) > 0 {
			s.money.Free[i] = schema.OrZero(m.transferred)
			m.fellShort = true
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

// collectionOrder returns the accounts that pay. Allocations come first, in the order in which they end,
// because one that has ended may take money back from its successor.
func (s *settlement) collectionOrder(taken schema.Amounts) (order []int) {
	ends := make([]int64, len(taken))
	for i, a := range s.in.accounts {
		if taken[i].Sign() == 0 {
			continue
		}
		order = append(order, i)
		ends[i] = schema.MaxTime
		if a.allocation != 0 {
			ends[i] = funds.AllocationByID(s.tx, a.allocation).End
		}
	}
	slices.SortStableFunc(order, func(x, y int) int {
		return cmp.Or(cmp.Compare(ends[x], ends[y]), cmp.Compare(s.in.accounts[x].allocation, s.in.accounts[y].allocation))
	})
	return order
}

// paymentChange is how much more an account of a source has paid of an item than its row says.
type paymentChange struct {
	item    *Item
	source  *Source
	account project.Paying
	amount  *big.Int
}

func (b *Bill) paymentChanges() (changes []paymentChange) {
	type sourceAccount struct{ source, account int }
	for _, it := range b.Items {
		row := cmp.Or(b.stored[it.Key], &Item{})
		if it.hasPaymentsOf(row) {
			continue
		}
		var sums schema.Tally[sourceAccount]
		add := func(payments []fill.Payment, operation func(a, b *big.Int) *big.Int) {
			for _, p := range payments {
				for j, paid := range p.Paid {
					sums.Add(sourceAccount{p.Source, j}, operation(nil, paid))
				}
			}
		}
		add(row.Payments, schema.Sub)
		add(it.Payments, schema.Add)
		for _, k := range sums.Keys {
			if source := &b.Sources[k.source]; sums.Sums[k].Sign() != 0 {
				changes = append(changes, paymentChange{it, source, source.Accounts[k.account], sums.Sums[k]})
			}
		}
	}
	return changes
}

// PayByHand is Settle with one more source, which pays whatever the funds leave due in its asset.
func (b *Bill) PayByHand(tx *command.Tx, cause *posting.Cause, from Source) error {
	from.Kind = fill.ByHand
	source := b.AddSource(from)
	s := b.beginSettlement(tx, cause)
	for i, it := range b.Items {
		if b.FundsOf(it).Asset == from.Asset {
			s.in.Items[i].Funds = append(s.in.Items[i].Funds, source)
		}
	}
	return s.run()
}

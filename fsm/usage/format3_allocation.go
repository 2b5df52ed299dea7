package usage

import (
	"iter"
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// Only logs of format 3 and before run this file, so that they replay to the same state.
// Do not change what it does.

// ownFunds returns the funds of the bill's month.
func (b *bill) ownFunds(r kv.Reader, all versions) (Funds, bool) {
	if !isAt(r, b.projectPath, b.key.project) || !isAt(r, b.resourcePath, b.key.resource) { // a namesake owes nothing
		return Funds{}, false
	}
	return fundsInMonth(r, b.projectPath, b.resourcePath, all, b.key.month)
}

// paymentOf returns the position of an allocation in the bill's payments, and what it has paid.
func (b *bill) paymentOf(a *allocation) (int, money.Amount) {
	if i := slices.IndexFunc(b.payments, func(p payment) bool { return p.account == a.account }); i >= 0 {
		return i, b.payments[i].amount
	}
	return -1, money.Amount{}
}

// allocationRoom yields each allocation that may pay the bill, in the order of their ends, with how
// much more usage it could pay for. That is negative if usage that it paid for was taken back. What
// the caller pays or refunds in the loop is taken into account for the following allocations.
//
// Each allocation is matched with the earliest usage that overlaps its period. This leaves as much as
// possible for those that end later.
func (b *bill) allocationRoom(tx *command.Tx, all versions) iter.Seq2[*allocation, *big.Int] {
	return func(yield func(*allocation, *big.Int) bool) {
		f, _ := b.ownFunds(tx, all)
		list := slices.DeleteFunc(f.allocationsIn(b.payer.Asset), func(a allocation) bool { return a.end+lateWindow <= b.key.month })
		if len(list) == 0 {
			return
		}
		costs := b.costsByPeriod(tx, all, list)
		for _, old := range list {
			a, _ := findAllocation(tx, old.id)
			overlapping, total := []*periodCost{}, new(big.Int)
			for i := range costs {
				if c := &costs[i]; c.from < a.end && a.start <= c.until {
					overlapping, total = append(overlapping, c), plus(total, c.amount)
				}
			}
			if _, paid := b.paymentOf(&a); !yield(&a, minus(total, paid.Big())) {
				return
			}
			_, paid := b.paymentOf(&a)
			for _, c := range overlapping {
				part := least(paid, clamped(c.amount))
				c.amount, paid = minus(c.amount, part.Big()), reduced(paid, part)
			}
		}
	}
}

// collectFromAllocations pays as much of an amount as the allocations can, and returns the rest.
func (b *bill) collectFromAllocations(tx *command.Tx, all versions, amount money.Amount) money.Amount {
	to, ok := all.paidTo(b.payer.Asset)
	if !ok {
		return amount
	}
	for a, room := range b.allocationRoom(tx, all) {
		part := least(amount, clamped(room))
		i, paid := b.paymentOf(a)
		if part.IsZero() || i < 0 && len(b.payments)+len(b.payer.Accounts) >= maxPayments {
			continue
		}
		captured := b.captureFromAllocation(tx, a.account, part)
		part = reduced(part, captured)
		a.reclaim(tx, part)
		part = least(part, amountsOf(tx, a.account, tx.Time).Reservable)
		if !part.IsZero() {
			part = b.pay(tx, a.account, to, part)
		}
		part = added(part, captured)
		if i >= 0 {
			b.payments[i].amount = added(paid, part)
		} else if !part.IsZero() {
			b.payments = append(b.payments, payment{account: a.account, amount: part})
		}
		amount = reduced(amount, part)
		a.update(tx)
	}
	return amount
}

// refundAllocations refunds the allocations that paid for usage which was taken back.
func (b *bill) refundAllocations(tx *command.Tx, all versions) {
	from, ok := all.paidTo(b.payer.Asset)
	if !ok || !slices.ContainsFunc(b.payments, func(p payment) bool { return p.of == "" }) {
		return
	}
	for a, room := range b.allocationRoom(tx, all) {
		i, paid := b.paymentOf(a)
		if part := least(paid, clamped(minus(nil, room))); !part.IsZero() {
			b.payments[i].amount = reduced(paid, b.pay(tx, from, a.account, part))
			a.update(tx)
		}
	}
}

// captureAllowance pays up to an amount of the bill from the allowance's holds that match. It calls
// paid for each payment, and returns the rest.
func (b *bill) captureAllowance(tx *command.Tx, amount money.Amount, matches func(*reservedPart) bool, paid func(*reservedPart, money.Amount)) money.Amount {
	a, ok := allowances.Get(tx, allowanceKey{tree.RefTo(tx, b.of).Born, b.key.resource})
	if !ok || a.asset != b.payer.Asset || !isAt(tx, b.projectPath, b.key.project) {
		return amount
	}
	holds := a.copyHolds()
	for i := range holds {
		p := &holds[i]
		part := least(amount, p.amount)
		if part.IsZero() || !matches(p) || ledger.CaptureDelivered(tx, b.stepName(b.steps+1), p.hold, b.purpose(false), part) != nil {
			continue
		}
		b.steps++
		p.amount, amount = reduced(p.amount, part), reduced(amount, part)
		paid(p, part)
	}
	a.setHolds(holds)
	allowances.Put(tx.Tx, a)
	return amount
}

// captureFromAllocation pays up to an amount from what the allowance holds of an allocation, and
// returns how much that was.
func (b *bill) captureFromAllocation(tx *command.Tx, account project.Paying, amount money.Amount) money.Amount {
	return reduced(amount, b.captureAllowance(tx, amount, func(p *reservedPart) bool { return p.account == account }, func(*reservedPart, money.Amount) {}))
}

// captureFromPayers pays up to an amount from what the allowance holds of payers' accounts, and returns
// the rest. These need not be the present payer's: jobs were started on their promise.
func (b *bill) captureFromPayers(tx *command.Tx, amount money.Amount) money.Amount {
	matches := func(p *reservedPart) bool {
		return p.budget.payer != "" && len(b.payments)+len(b.payer.Accounts) < maxPayments
	}
	return b.captureAllowance(tx, amount, matches, func(p *reservedPart, part money.Amount) {
		Unspend(tx, p.budget.payer, p.budget.month, part)
		Spend(tx, p.budget.payer, b.key.month, part)
		b.payments = slices.Clone(b.payments)
		i := slices.IndexFunc(b.payments, func(old payment) bool { return old.account == p.account && old.of == p.budget.payer })
		if i < 0 {
			i, b.payments = len(b.payments), append(b.payments, payment{account: p.account, of: p.budget.payer})
		}
		b.payments[i].amount = added(b.payments[i].amount, part)
	})
}

func (f *funding) addUpBillsFormat3(r kv.Reader) {
	month, _ := calendar.Month(f.now)
	for n := range tree.Subtree(r, f.projectPath, "") {
		for b := range bills.Between(r, billKey{planOf: planOf{project: n.Born}}, billKey{planOf: planOf{project: n.Born + 1}}) {
			var due money.Amount
			if b.next != 0 {
				all := versionsOf(r, b.key.resource, b.key.plan)
				if b.assignPayer(r, all, f.now); b.of == f.projectPath && b.payer.Asset == f.asset {
					due = clamped(b.outstanding(b.payable(r, all, f.now)))
				}
			}
			f.due = least(added(f.due, due), money.Max)
			if b.key.resource != f.key.resource {
				continue
			}
			if !due.IsZero() {
				f.unpaid = append(f.unpaid, b.key)
			}
			if b.key.month == month && b.of == f.projectPath && b.payer.Asset == f.asset {
				f.paid = least(added(f.paid, b.paid()), money.Max)
			}
		}
	}
}

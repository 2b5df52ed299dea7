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
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// Only logs of format 3 and before run this file, so that they replay to the same state.
// Do not change what it does.

// ownFunds returns the funds of the bill's month.
func (b *bill) ownFunds(r kv.Reader, versions plan.Versions) (Funds, bool) {
	if !schema.IsSameNode(r, b.ProjectPath, b.key.Project) || !schema.IsSameNode(r, b.ResourcePath, b.key.Resource) { // a namesake owes nothing
		return Funds{}, false
	}
	return fundsInMonth(r, b.ProjectPath, b.ResourcePath, versions, b.key.Month)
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
func (b *bill) allocationRoom(tx *command.Tx, versions plan.Versions) iter.Seq2[*allocation, *big.Int] {
	return func(yield func(*allocation, *big.Int) bool) {
		f, _ := b.ownFunds(tx, versions)
		list := slices.DeleteFunc(f.allocationsIn(b.payer.Asset), func(a allocation) bool { return a.end+lateWindow <= b.key.Month })
		if len(list) == 0 {
			return
		}
		costs := b.costsByPeriod(tx, versions, list)
		for _, old := range list {
			a, _ := findAllocation(tx, old.id)
			overlapping, total := []*periodCost{}, new(big.Int)
			for i := range costs {
				if c := &costs[i]; c.from < a.end && a.start <= c.until {
					overlapping, total = append(overlapping, c), schema.Add(total, c.amount)
				}
			}
			if _, paid := b.paymentOf(&a); !yield(&a, schema.Sub(total, paid.Big())) {
				return
			}
			_, paid := b.paymentOf(&a)
			for _, c := range overlapping {
				part := schema.MinAmount(paid, schema.ClampToAmount(c.amount))
				c.amount, paid = schema.Sub(c.amount, part.Big()), schema.SubOrZero(paid, part)
			}
		}
	}
}

// collectFromAllocations pays as much of an amount as the allocations can, and returns the rest.
func (b *bill) collectFromAllocations(tx *command.Tx, versions plan.Versions, amount money.Amount) money.Amount {
	to, ok := versions.PaidTo(b.payer.Asset)
	if !ok {
		return amount
	}
	for a, room := range b.allocationRoom(tx, versions) {
		part := schema.MinAmount(amount, schema.ClampToAmount(room))
		i, paid := b.paymentOf(a)
		if part.IsZero() || i < 0 && len(b.payments)+len(b.payer.Accounts) >= maxPayments {
			continue
		}
		captured := b.captureFromAllocation(tx, a.account, part)
		part = schema.SubOrZero(part, captured)
		a.reclaim(tx, part)
		part = schema.MinAmount(part, amountsOf(tx, a.account, tx.Time).Reservable)
		if !part.IsZero() {
			part = b.pay(tx, a.account, to, part)
		}
		part = schema.AddAmounts(part, captured)
		if i >= 0 {
			b.payments[i].amount = schema.AddAmounts(paid, part)
		} else if !part.IsZero() {
			b.payments = append(b.payments, payment{account: a.account, amount: part})
		}
		amount = schema.SubOrZero(amount, part)
		a.update(tx)
	}
	return amount
}

// refundAllocations refunds the allocations that paid for usage which was taken back.
func (b *bill) refundAllocations(tx *command.Tx, versions plan.Versions) {
	from, ok := versions.PaidTo(b.payer.Asset)
	if !ok || !slices.ContainsFunc(b.payments, func(p payment) bool { return p.of == "" }) {
		return
	}
	for a, room := range b.allocationRoom(tx, versions) {
		i, paid := b.paymentOf(a)
		if part := schema.MinAmount(paid, schema.ClampToAmount(schema.Sub(nil, room))); !part.IsZero() {
			b.payments[i].amount = schema.SubOrZero(paid, b.pay(tx, from, a.account, part))
			a.update(tx)
		}
	}
}

// captureAllowance pays up to an amount of the bill from the allowance's holds that match. It calls
// paid for each payment, and returns the rest.
func (b *bill) captureAllowance(tx *command.Tx, amount money.Amount, matches func(*reservedPart) bool, paid func(*reservedPart, money.Amount)) money.Amount {
	a, ok := allowances.Get(tx, allowanceKey{tree.RefTo(tx, b.of).Born, b.key.Resource})
	if !ok || a.asset != b.payer.Asset || !schema.IsSameNode(tx, b.ProjectPath, b.key.Project) {
		return amount
	}
	holds := a.copyHolds()
	for i := range holds {
		p := &holds[i]
		part := schema.MinAmount(amount, p.amount)
		if part.IsZero() || !matches(p) || ledger.CaptureDelivered(tx, b.stepName(b.steps+1), p.hold, b.purpose(false), part) != nil {
			continue
		}
		b.steps++
		p.amount, amount = schema.SubOrZero(p.amount, part), schema.SubOrZero(amount, part)
		paid(p, part)
	}
	a.setHolds(holds)
	allowances.Put(tx.Tx, a)
	return amount
}

// captureFromAllocation pays up to an amount from what the allowance holds of an allocation, and
// returns how much that was.
func (b *bill) captureFromAllocation(tx *command.Tx, account project.Paying, amount money.Amount) money.Amount {
	return schema.SubOrZero(amount, b.captureAllowance(tx, amount, func(p *reservedPart) bool { return p.account == account }, func(*reservedPart, money.Amount) {}))
}

// captureFromPayers pays up to an amount from what the allowance holds of payers' accounts, and returns
// the rest. These need not be the present payer's: jobs were started on their promise.
func (b *bill) captureFromPayers(tx *command.Tx, amount money.Amount) money.Amount {
	matches := func(p *reservedPart) bool {
		return p.budget.payer != "" && len(b.payments)+len(b.payer.Accounts) < maxPayments
	}
	return b.captureAllowance(tx, amount, matches, func(p *reservedPart, part money.Amount) {
		Unspend(tx, p.budget.payer, p.budget.month, part)
		Spend(tx, p.budget.payer, b.key.Month, part)
		b.payments = slices.Clone(b.payments)
		i := slices.IndexFunc(b.payments, func(old payment) bool { return old.account == p.account && old.of == p.budget.payer })
		if i < 0 {
			i, b.payments = len(b.payments), append(b.payments, payment{account: p.account, of: p.budget.payer})
		}
		b.payments[i].amount = schema.AddAmounts(b.payments[i].amount, part)
	})
}

func (f *funding) addUpBillsFormat3(r kv.Reader) {
	month, _ := calendar.Month(f.now)
	for n := range tree.Subtree(r, f.ProjectPath, "") {
		for b := range bills.Between(r, schema.BillKey{ProjectPlanKey: schema.ProjectPlanKey{Project: n.Born}}, schema.BillKey{ProjectPlanKey: schema.ProjectPlanKey{Project: n.Born + 1}}) {
			var due money.Amount
			if b.next != 0 {
				versions := plan.VersionsOf(r, b.key.Resource, b.key.Plan)
				if b.assignPayer(r, versions, f.now); b.of == f.ProjectPath && b.payer.Asset == f.asset {
					due = schema.ClampToAmount(b.outstanding(b.payable(r, versions, f.now)))
				}
			}
			f.due = schema.MinAmount(schema.AddAmounts(f.due, due), money.Max)
			if b.key.Resource != f.key.resource {
				continue
			}
			if !due.IsZero() {
				f.unpaid = append(f.unpaid, b.key)
			}
			if b.key.Month == month && b.of == f.ProjectPath && b.payer.Asset == f.asset {
				f.paid = schema.MinAmount(schema.AddAmounts(f.paid, b.paid()), money.Max)
			}
		}
	}
}

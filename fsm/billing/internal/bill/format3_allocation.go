package bill

import (
	"iter"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// Only logs of format 3 and before run this file, so that they replay to the same state.
// Do not change what it does.

// ownFunds returns the funds of the bill's month.
func (b *Bill) ownFunds(r kv.Reader, versions priceplan.Versions) (funds.Funds, bool) {
	if !schema.IsSameNode(r, b.ProjectPath, b.Key.Project) || !schema.IsSameNode(r, b.ResourcePath, b.Key.Resource) { // a namesake owes nothing
		return funds.Funds{}, false
	}
	return funds.FundsInMonth(r, b.ProjectPath, b.ResourcePath, versions, b.Key.Month)
}

// paymentOf returns the position of an allocation in the bill's payments, and what it has paid.
func (b *Bill) paymentOf(a *funds.Allocation) (int, money.Amount) {
	if i := slices.IndexFunc(b.Payments, func(p PaymentFormat3) bool { return p.account == a.Account }); i >= 0 {
		return i, b.Payments[i].amount
	}
	return -1, money.Amount{}
}

// allocationRoom yields each allocation that may pay the bill, in the order of their ends, with how
// much more usage it could pay for. That is negative if usage that it paid for was taken back. What
// the caller pays or refunds in the loop is taken into account for the following allocations.
//
// Each allocation is matched with the earliest usage that overlaps its period. This leaves as much as
// possible for those that end later.
func (b *Bill) allocationRoom(tx *command.Tx, versions priceplan.Versions) iter.Seq2[*funds.Allocation, *big.Int] {
	return func(yield func(*funds.Allocation, *big.Int) bool) {
		f, _ := b.ownFunds(tx, versions)
		list := slices.DeleteFunc(f.AllocationsIn(b.Payer.Asset), func(a funds.Allocation) bool { return a.End+funds.LateWindow <= b.Key.Month })
		if len(list) == 0 {
			return
		}
		costs := b.costsByPeriod(tx, versions, list)
		for _, old := range list {
			a, _ := funds.FindAllocation(tx, old.ID)
			overlapping, total := []*periodCost{}, new(big.Int)
			for i := range costs {
				if c := &costs[i]; c.from < a.End && a.Start <= c.until {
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
func (b *Bill) collectFromAllocations(tx *command.Tx, versions priceplan.Versions, amount money.Amount) money.Amount {
	to, ok := versions.PaidTo(b.Payer.Asset)
	if !ok {
		return amount
	}
	for a, room := range b.allocationRoom(tx, versions) {
		part := schema.MinAmount(amount, schema.ClampToAmount(room))
		i, paid := b.paymentOf(a)
		if part.IsZero() || i < 0 && len(b.Payments)+len(b.Payer.Accounts) >= schema.MaxPayments {
			continue
		}
		captured := b.captureFromAllocation(tx, a.Account, part)
		part = schema.SubOrZero(part, captured)
		a.Reclaim(tx, part)
		part = schema.MinAmount(part, funds.AmountsOf(tx, a.Account, tx.Time).Reservable)
		if !part.IsZero() {
			part = b.pay(tx, a.Account, to, part)
		}
		part = schema.AddAmounts(part, captured)
		if i >= 0 {
			b.Payments[i].amount = schema.AddAmounts(paid, part)
		} else if !part.IsZero() {
			b.Payments = append(b.Payments, PaymentFormat3{account: a.Account, amount: part})
		}
		amount = schema.SubOrZero(amount, part)
		a.Update(tx)
	}
	return amount
}

// refundAllocations refunds the allocations that paid for usage which was taken back.
func (b *Bill) refundAllocations(tx *command.Tx, versions priceplan.Versions) {
	from, ok := versions.PaidTo(b.Payer.Asset)
	if !ok || !slices.ContainsFunc(b.Payments, func(p PaymentFormat3) bool { return p.of == "" }) {
		return
	}
	for a, room := range b.allocationRoom(tx, versions) {
		i, paid := b.paymentOf(a)
		if part := schema.MinAmount(paid, schema.ClampToAmount(schema.Sub(nil, room))); !part.IsZero() {
			b.Payments[i].amount = schema.SubOrZero(paid, b.pay(tx, from, a.Account, part))
			a.Update(tx)
		}
	}
}

// captureAllowance pays up to an amount of the bill from the allowance's holds that match. It calls
// paid for each payment, and returns the rest.
func (b *Bill) captureAllowance(tx *command.Tx, amount money.Amount, matches func(*funds.Hold) bool, paid func(*funds.Hold, money.Amount)) money.Amount {
	a, ok := funds.Allowances.Get(tx, funds.AllowanceKey{Project: tree.RefTo(tx, b.Of).NodeID, Resource: b.Key.Resource})
	if !ok || a.Asset != b.Payer.Asset || !schema.IsSameNode(tx, b.ProjectPath, b.Key.Project) {
		return amount
	}
	holds := a.CopyHolds()
	for i := range holds {
		p := &holds[i]
		part := schema.MinAmount(amount, p.Amount)
		if part.IsZero() || !matches(p) || ledger.CaptureDelivered(tx, b.StepName(b.Steps+1), p.Name, b.Purpose(false), part) != nil {
			continue
		}
		b.Steps++
		p.Amount, amount = schema.SubOrZero(p.Amount, part), schema.SubOrZero(amount, part)
		paid(p, part)
	}
	a.SetHolds(holds)
	funds.Allowances.Put(tx.Tx, a)
	return amount
}

// captureFromAllocation pays up to an amount from what the allowance holds of an allocation, and
// returns how much that was.
func (b *Bill) captureFromAllocation(tx *command.Tx, account project.Paying, amount money.Amount) money.Amount {
	return schema.SubOrZero(amount, b.captureAllowance(tx, amount, func(p *funds.Hold) bool { return p.Account == account }, func(*funds.Hold, money.Amount) {}))
}

// captureFromPayers pays up to an amount from what the allowance holds of payers' accounts, and returns
// the rest. These need not be the present payer's: jobs were started on their promise.
func (b *Bill) captureFromPayers(tx *command.Tx, amount money.Amount) money.Amount {
	matches := func(p *funds.Hold) bool {
		return p.Budget.Payer != "" && len(b.Payments)+len(b.Payer.Accounts) < schema.MaxPayments
	}
	return b.captureAllowance(tx, amount, matches, func(p *funds.Hold, part money.Amount) {
		funds.Unspend(tx, p.Budget.Payer, p.Budget.Month, part)
		funds.Spend(tx, p.Budget.Payer, b.Key.Month, part)
		b.Payments = slices.Clone(b.Payments)
		i := slices.IndexFunc(b.Payments, func(old PaymentFormat3) bool { return old.account == p.Account && old.of == p.Budget.Payer })
		if i < 0 {
			i, b.Payments = len(b.Payments), append(b.Payments, PaymentFormat3{account: p.Account, of: p.Budget.Payer})
		}
		b.Payments[i].amount = schema.AddAmounts(b.Payments[i].amount, part)
	})
}

func AddUpBillsFormat3(r kv.Reader, state *funds.AllowanceState) {
	month, _ := calendar.Month(state.Now)
	for n := range tree.Subtree(r, state.ProjectPath, "") {
		for b := range Table.Between(r, schema.FirstBillKey(n.NodeID, 0), schema.FirstBillKey(n.NodeID+1, 0)) {
			var due money.Amount
			if b.Next != 0 {
				versions := priceplan.VersionsOf(r, b.Key.Resource, b.Key.Plan)
				if b.AssignPayer(r, versions, state.Now); b.Of == state.ProjectPath && b.Payer.Asset == state.Asset {
					due = schema.ClampToAmount(b.Outstanding(b.Payable(r, versions, state.Now)))
				}
			}
			state.Due = schema.MinAmount(schema.AddAmounts(state.Due, due), money.Max)
			if b.Key.Resource != state.Key.Resource {
				continue
			}
			if !due.IsZero() {
				state.Unpaid = append(state.Unpaid, b.Key)
			}
			if b.Key.Month == month && b.Of == state.ProjectPath && b.Payer.Asset == state.Asset {
				state.Paid = schema.MinAmount(schema.AddAmounts(state.Paid, b.Paid()), money.Max)
			}
		}
	}
}

package bill

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
)

// This file settles bills as format 3 did, so that old logs replay to the same state. Do not change
// what it does. The project's current payer pays, and credits are
// refunded. No bill pays out more than it collected. A negative bill instead passes its credit to
// other bills of the same project and plan, which then owe less or refund their own payments.

// PaymentFormat3 is what one account paid on a bill, less refunds.
type PaymentFormat3 struct {
	account project.Paying
	// of is the project whose budget the payment counted against. It is empty for an allocation.
	of     path.Path
	amount money.Amount
}

func (p *PaymentFormat3) fields(f kv.Fields) kv.Fields {
	return f.With(p.account.Fields).Path(&p.of).Amount(&p.amount)
}

// HasPayer reports whether the bill is charged. If only allocations pay it, its payer has no accounts.
func (b *Bill) HasPayer() bool { return b.Payer.Asset != "" }

// NotePayments moves what the present payer has paid into the list of payments, newest last.
func (b *Bill) NotePayments() {
	b.Moved, b.Payments = slices.Clone(b.Moved), slices.Clone(b.Payments) // the stored bill shares them
	for i, amount := range b.Moved {
		if amount.IsZero() {
			continue
		}
		one := PaymentFormat3{b.Payer.Accounts[i], b.Of, amount}
		if at := slices.IndexFunc(b.Payments, func(p PaymentFormat3) bool { return p.account == one.account && p.of == one.of }); at >= 0 {
			one.amount, _ = amount.Add(b.Payments[at].amount)
			b.Payments = slices.Delete(b.Payments, at, at+1)
		}
		b.Payments, b.Moved[i] = append(b.Payments, one), money.Amount{}
	}
}

// SetPayer hands the bill to a payer, and keeps the payments of the previous one.
func (b *Bill) SetPayer(of path.Path, payer project.Payer) {
	b.NotePayments()
	b.Of, b.Payer, b.Moved = of, payer, make([]money.Amount, len(payer.Accounts))
}

// AssignPayer hands the bill to the project's current payer, and reports whether that payer or an
// allocation can pay it. A month in which the project had no funds stays free.
func (b *Bill) AssignPayer(r kv.Reader, versions priceplan.Versions, now int64) bool {
	own, funded := b.ownFunds(r, versions)
	if !b.HasPayer() {
		inTime := func(a funds.Allocation) bool { return a.Created <= schema.ClosesAt(r, b.Key.Month) }
		if !funded || own.Payer().Asset == "" && !slices.ContainsFunc(own.Allocations(), inTime) {
			return false
		}
		b.SetPayer(own.Project, own.BillPayer())
	}
	if !schema.IsSameNode(r, b.ProjectPath, b.Key.Project) || !schema.IsSameNode(r, b.ResourcePath, b.Key.Resource) {
		return false
	}
	current, _ := funds.FundsInMonth(r, b.ProjectPath, b.ResourcePath, versions, now)
	asset := cmp.Or(current.Payer().Asset, b.Payer.Asset)
	if slices.ContainsFunc(own.Allocations(), func(a funds.Allocation) bool { return a.End > b.Key.Month }) {
		asset = own.Asset
	}
	if asset != b.Payer.Asset && b.canConvert(r, versions, asset) {
		b.Payer.Asset = asset
	}
	switch allocated := own.AllocationsIn(b.Payer.Asset); {
	case current.Payer().Asset == b.Payer.Asset:
		b.SetPayer(current.Project, current.Payer())
	case len(allocated) > 0:
		b.SetPayer(own.Project, project.Payer{Asset: allocated[0].Asset, Scale: allocated[0].Scale})
	default:
		return false
	}
	return len(b.Payments)+len(b.Payer.Accounts) <= schema.MaxPayments
}

// canConvert reports whether the bill can be priced in another asset: no amount has been booked in
// the present one, and the debt would not vanish for lack of a price.
func (b *Bill) canConvert(r kv.Reader, versions priceplan.Versions, asset string) bool {
	_, priced := versions.PaidTo(asset)
	return priced && b.Paid().IsZero() && schema.OrZero(b.Credit).Sign() == 0 && schema.OrZero(b.WrittenOff).Sign() == 0 && !hasCorrections(r, b.Key)
}

// Payable returns the amount of the bill after credits from or to other bills.
func (b *Bill) Payable(r kv.Reader, versions priceplan.Versions, now int64) *big.Int {
	return schema.Sub(TotalOf(b.Items(r, versions, now, b.Payer.Asset)), b.Credit)
}

// Outstanding returns how much of a payable amount is neither paid nor written off. It is negative
// if the project is owed money.
func (b *Bill) Outstanding(payable *big.Int) *big.Int {
	return schema.Sub(payable, schema.Add(b.Paid().Big(), b.WrittenOff))
}

// CreditTo moves a credit, if it is positive, to another bill.
func (b *Bill) CreditTo(other *Bill, amount *big.Int) {
	if amount.Sign() > 0 {
		b.Credit, other.Credit = schema.Sub(b.Credit, amount), schema.Add(other.Credit, amount)
	}
}

// reconcile collects or refunds as much as possible, and returns what is outstanding afterwards.
func (b *Bill) reconcile(tx *command.Tx, versions priceplan.Versions) *big.Int {
	active := b.AssignPayer(tx, versions, tx.Time)
	if !b.HasPayer() {
		return new(big.Int)
	}
	payable := b.Payable(tx, versions, tx.Time)
	if payable.Sign() < 0 {
		b.passCredit(tx, versions, new(big.Int).Neg(payable))
		payable = b.Payable(tx, versions, tx.Time)
	}
	b.NotePayments()
	b.refundAllocations(tx, versions)
	switch left := b.Outstanding(payable); {
	case left.Sign() > 0 && active:
		b.collect(tx, versions, b.captureFromPayers(tx, b.collectFromAllocations(tx, versions, schema.ClampToAmount(left))))
	case left.Sign() > 0:
		b.captureFromPayers(tx, schema.ClampToAmount(left))
	case left.Sign() < 0: // what was written off was never paid, so it is reduced first
		excess := left.Neg(left)
		cancelled := schema.Min(excess, schema.OrZero(b.WrittenOff))
		b.AddWriteOff(tx, schema.Sub(nil, cancelled))
		b.refund(tx, versions, schema.ClampToAmount(schema.Sub(excess, cancelled)), active)
	}
	b.NotePayments()
	return b.Outstanding(payable)
}

// passCredit gives a credit to the other bills of the project and plan, as far as they reach: first
// to those that the bill corrects, then to the newest.
func (b *Bill) passCredit(tx *command.Tx, versions priceplan.Versions, credit *big.Int) {
	var months []int64
	for other := range Table.Between(tx, schema.FirstBillKey(b.Key.Project, 0), schema.FirstBillKey(b.Key.Project+1, 0)) {
		if other.Key.ProjectPlanKey == b.Key.ProjectPlanKey {
			months = append(months, other.Key.Month)
		}
	}
	for _, it := range b.Items(tx, versions, tx.Time, b.Payer.Asset) {
		if it.Corrects != 0 && it.Amount.Sign() < 0 {
			months = append(months, it.Corrects)
		}
	}
	for _, month := range slices.Backward(months) {
		other, ok := Table.Get(tx, schema.BillKey{Month: month, ProjectPlanKey: b.Key.ProjectPlanKey})
		if !ok || month == b.Key.Month || credit.Sign() == 0 {
			continue
		}
		if other.AssignPayer(tx, versions, tx.Time); other.Payer.Asset != b.Payer.Asset {
			continue
		}
		if part := schema.Min(credit, other.Payable(tx, versions, tx.Time)); part.Sign() > 0 {
			b.CreditTo(&other, part)
			credit = schema.Sub(credit, part)
			other.SettleFormat3(tx)
		}
	}
}

// refund returns up to an amount to the accounts that paid, the latest first. The current payer
// receives the share of an account that has been closed.
func (b *Bill) refund(tx *command.Tx, versions priceplan.Versions, amount money.Amount, active bool) {
	from, ok := versions.PaidTo(b.Payer.Asset)
	if !ok {
		return
	}
	b.NotePayments()
	heir := slices.IndexFunc(b.Payer.Accounts, func(a project.Paying) bool { return active && funds.IsOpen(tx, a) })
	for i := range slices.Backward(b.Payments) {
		p := &b.Payments[i]
		to, part := p.account, money.FromBig(schema.Min(amount.Big(), p.amount.Big()))
		if part.IsZero() {
			continue
		}
		switch a, isAllocation := funds.AllocationOfAccount(tx, to.ID); {
		case funds.IsOpen(tx, to):
		case isAllocation:
			to = a.Source
		case heir >= 0:
			to = b.Payer.Accounts[heir]
		}
		moved := b.pay(tx, from, to, part)
		amount, _ = amount.Sub(moved)
		p.amount, _ = p.amount.Sub(moved)
		if p.of == "" {
			funds.UpdateAllocationOf(tx, p.account)
		} else if schema.IsSameNode(tx, b.ProjectPath, b.Key.Project) {
			funds.Unspend(tx, p.of, b.Key.Month, moved)
		}
	}
	b.Payments = slices.DeleteFunc(b.Payments, func(p PaymentFormat3) bool { return p.amount.IsZero() })
}

// Parts returns the account, the project whose budget counted the payment, and the amount.
func (p *PaymentFormat3) Parts() (account project.Paying, of path.Path, amount money.Amount) {
	return p.account, p.of, p.amount
}

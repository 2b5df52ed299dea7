package usage

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// This file settles bills as format 3 did, so that old logs replay to the same state. Do not change
// what it does. The project's current payer pays, and credits are
// refunded. No bill pays out more than it collected. A negative bill instead passes its credit to
// other bills of the same project and plan, which then owe less or refund their own payments.

// payment is what one account paid on a bill, less refunds.
type payment struct {
	account project.Paying
	// of is the project whose budget the payment counted against. It is empty for an allocation.
	of     path.Path
	amount money.Amount
}

func (p *payment) fields(f kv.Fields) kv.Fields {
	return f.With(p.account.Fields).Path(&p.of).Amount(&p.amount)
}

// hasPayer reports whether the bill is charged. If only allocations pay it, its payer has no accounts.
func (b *bill) hasPayer() bool { return b.payer.Asset != "" }

// notePayments moves what the present payer has paid into the list of payments, newest last.
func (b *bill) notePayments() {
	b.moved, b.payments = slices.Clone(b.moved), slices.Clone(b.payments) // the stored bill shares them
	for i, amount := range b.moved {
		if amount.IsZero() {
			continue
		}
		one := payment{b.payer.Accounts[i], b.of, amount}
		if at := slices.IndexFunc(b.payments, func(p payment) bool { return p.account == one.account && p.of == one.of }); at >= 0 {
			one.amount, _ = amount.Add(b.payments[at].amount)
			b.payments = slices.Delete(b.payments, at, at+1)
		}
		b.payments, b.moved[i] = append(b.payments, one), money.Amount{}
	}
}

func (b *bill) setPayer(of path.Path, payer project.Payer) {
	b.notePayments()
	b.of, b.payer, b.moved = of, payer, make([]money.Amount, len(payer.Accounts))
}

// assignPayer hands the bill to the project's current payer, and reports whether that payer or an
// allocation can pay it. A month in which the project had no funds stays free.
func (b *bill) assignPayer(r kv.Reader, versions plan.Versions, now int64) bool {
	own, funded := b.ownFunds(r, versions)
	if !b.hasPayer() {
		inTime := func(a funds.Allocation) bool { return a.Created <= schema.ClosesAt(r, b.key.Month) }
		if !funded || funds.PayerOf(&own).Asset == "" && !slices.ContainsFunc(funds.AllocationsOf(&own), inTime) {
			return false
		}
		b.setPayer(own.Of, funds.BillPayer(&own))
	}
	if !schema.IsSameNode(r, b.ProjectPath, b.key.Project) || !schema.IsSameNode(r, b.ResourcePath, b.key.Resource) {
		return false
	}
	current, _ := funds.FundsInMonth(r, b.ProjectPath, b.ResourcePath, versions, now)
	asset := cmp.Or(funds.PayerOf(&current).Asset, b.payer.Asset)
	if slices.ContainsFunc(funds.AllocationsOf(&own), func(a funds.Allocation) bool { return a.End > b.key.Month }) {
		asset = own.Asset
	}
	if asset != b.payer.Asset && b.canConvert(r, versions, asset) {
		b.payer.Asset = asset
	}
	switch allocated := funds.AllocationsIn(&own, b.payer.Asset); {
	case funds.PayerOf(&current).Asset == b.payer.Asset:
		b.setPayer(current.Of, funds.PayerOf(&current))
	case len(allocated) > 0:
		b.setPayer(own.Of, project.Payer{Asset: allocated[0].Asset, Scale: allocated[0].Scale})
	default:
		return false
	}
	return len(b.payments)+len(b.payer.Accounts) <= funds.MaxPayments
}

// canConvert reports whether the bill can be priced in another asset: no amount has been booked in
// the present one, and the debt would not vanish for lack of a price.
func (b *bill) canConvert(r kv.Reader, versions plan.Versions, asset string) bool {
	_, priced := versions.PaidTo(asset)
	return priced && b.paid().IsZero() && schema.OrZero(b.credit).Sign() == 0 && schema.OrZero(b.writtenOff).Sign() == 0 && !hasCorrections(r, b.key)
}

// payable returns the amount of the bill after credits from or to other bills.
func (b *bill) payable(r kv.Reader, versions plan.Versions, now int64) *big.Int {
	return schema.Sub(totalOf(b.items(r, versions, now, b.payer.Asset)), b.credit)
}

// outstanding returns how much of a payable amount is neither paid nor written off. It is negative
// if the project is owed money.
func (b *bill) outstanding(payable *big.Int) *big.Int {
	return schema.Sub(payable, schema.Add(b.paid().Big(), b.writtenOff))
}

// creditTo moves a credit, if it is positive, to another bill.
func (b *bill) creditTo(other *bill, amount *big.Int) {
	if amount.Sign() > 0 {
		b.credit, other.credit = schema.Sub(b.credit, amount), schema.Add(other.credit, amount)
	}
}

// reconcile collects or refunds as much as possible, and returns what is outstanding afterwards.
func (b *bill) reconcile(tx *command.Tx, versions plan.Versions) *big.Int {
	active := b.assignPayer(tx, versions, tx.Time)
	if !b.hasPayer() {
		return new(big.Int)
	}
	payable := b.payable(tx, versions, tx.Time)
	if payable.Sign() < 0 {
		b.passCredit(tx, versions, new(big.Int).Neg(payable))
		payable = b.payable(tx, versions, tx.Time)
	}
	b.notePayments()
	b.refundAllocations(tx, versions)
	switch left := b.outstanding(payable); {
	case left.Sign() > 0 && active:
		b.collect(tx, versions, b.captureFromPayers(tx, b.collectFromAllocations(tx, versions, schema.ClampToAmount(left))))
	case left.Sign() > 0:
		b.captureFromPayers(tx, schema.ClampToAmount(left))
	case left.Sign() < 0: // what was written off was never paid, so it is reduced first
		excess := left.Neg(left)
		cancelled := schema.Min(excess, schema.OrZero(b.writtenOff))
		b.addWriteOff(tx, schema.Sub(nil, cancelled))
		b.refund(tx, versions, schema.ClampToAmount(schema.Sub(excess, cancelled)), active)
	}
	b.notePayments()
	return b.outstanding(payable)
}

// passCredit gives a credit to the other bills of the project and plan, as far as they reach: first
// to those that the bill corrects, then to the newest.
func (b *bill) passCredit(tx *command.Tx, versions plan.Versions, credit *big.Int) {
	var months []int64
	for other := range bills.Between(tx, schema.BillKey{ProjectPlanKey: schema.ProjectPlanKey{Project: b.key.Project}}, schema.BillKey{ProjectPlanKey: schema.ProjectPlanKey{Project: b.key.Project + 1}}) {
		if other.key.ProjectPlanKey == b.key.ProjectPlanKey {
			months = append(months, other.key.Month)
		}
	}
	for _, it := range b.items(tx, versions, tx.Time, b.payer.Asset) {
		if it.corrects != 0 && it.amount.Sign() < 0 {
			months = append(months, it.corrects)
		}
	}
	for _, month := range slices.Backward(months) {
		other, ok := bills.Get(tx, schema.BillKey{Month: month, ProjectPlanKey: b.key.ProjectPlanKey})
		if !ok || month == b.key.Month || credit.Sign() == 0 {
			continue
		}
		if other.assignPayer(tx, versions, tx.Time); other.payer.Asset != b.payer.Asset {
			continue
		}
		if part := schema.Min(credit, other.payable(tx, versions, tx.Time)); part.Sign() > 0 {
			b.creditTo(&other, part)
			credit = schema.Sub(credit, part)
			other.settle(tx)
		}
	}
}

// refund returns up to an amount to the accounts that paid, the latest first. The current payer
// receives the share of an account that has been closed.
func (b *bill) refund(tx *command.Tx, versions plan.Versions, amount money.Amount, active bool) {
	from, ok := versions.PaidTo(b.payer.Asset)
	if !ok {
		return
	}
	b.notePayments()
	heir := slices.IndexFunc(b.payer.Accounts, func(a project.Paying) bool { return active && funds.IsOpen(tx, a) })
	for i := range slices.Backward(b.payments) {
		p := &b.payments[i]
		to, part := p.account, money.FromBig(schema.Min(amount.Big(), p.amount.Big()))
		if part.IsZero() {
			continue
		}
		switch a, isAllocation := funds.AllocationOfAccount(tx, to.ID); {
		case funds.IsOpen(tx, to):
		case isAllocation:
			to = a.Source
		case heir >= 0:
			to = b.payer.Accounts[heir]
		}
		moved := b.pay(tx, from, to, part)
		amount, _ = amount.Sub(moved)
		p.amount, _ = p.amount.Sub(moved)
		if p.of == "" {
			funds.UpdateAllocationOf(tx, p.account)
		} else if schema.IsSameNode(tx, b.ProjectPath, b.key.Project) {
			funds.Unspend(tx, p.of, b.key.Month, moved)
		}
	}
	b.payments = slices.DeleteFunc(b.payments, func(p payment) bool { return p.amount.IsZero() })
}

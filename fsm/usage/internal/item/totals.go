package item

import (
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/fill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

// Most bills are paid and never change again. Their totals are stored, so that a statement or a report
// reads one row of such a bill, and not all its items.

// totals are those of a bill on which nothing is owed either way. They hold until the bill is scheduled again.
type totals struct {
	key      schema.BillKey
	charges  []bill.Charge
	balances []bill.Balance
	payments []bill.Payment
	// paidByFunds has what was paid of the items with each of the header's funds.
	paidByFunds []*big.Int
}

func (t *totals) fields(f kv.Fields) kv.Fields {
	f = kv.List(f.With(t.key.Fields), &t.charges, schema.MaxStored, chargeFields)
	f = kv.List(f, &t.balances, schema.MaxStored, balanceFields)
	f = kv.List(f, &t.payments, schema.MaxStored, func(p *bill.Payment, f kv.Fields) kv.Fields {
		return schema.BigField(&p.Amount, f.With(p.Bill.Fields, p.PaidBy.Fields).Text(&p.Asset))
	})
	return kv.List(f, &t.paidByFunds, schema.MaxStored, schema.BigField)
}

func balanceFields(b *bill.Balance, f kv.Fields) kv.Fields {
	for _, n := range [...]**big.Int{&b.Cost, &b.Paid, &b.WrittenOff, &b.Credited, &b.Due, &b.RefundDue} {
		f = schema.BigField(n, f)
	}
	return f.Text(&b.Asset).Path(&b.Payer)
}

var allTotals = kv.NewTable(&schema.Tables, "usage/item_totals", (*totals).fields, func(t totals) schema.BillKey { return t.key }, 0).Filtered()

func (b *Bill) totals() totals {
	t := totals{key: b.Key, charges: b.Charges, payments: b.Payments(), paidByFunds: fill.Zeros(len(b.Funds))}
	t.balances = b.balances(t.payments)
	for _, it := range b.Items {
		t.paidByFunds[it.Funds] = schema.Add(t.paidByFunds[it.Funds], it.Paid())
	}
	return t
}

func (b *Bill) storeTotals(tx *command.Tx) {
	isOpen := func(it *Item) bool { return it.Cost == nil || it.Uncovered(it.Cost).Sign() != 0 }
	if b.OwesRefund() || slices.ContainsFunc(b.Items, isOpen) {
		allTotals.Delete(tx.Tx, b.Key)
	} else {
		allTotals.Put(tx.Tx, b.totals())
	}
}

// PaidBill answers the same questions as a trimmed Bill, from its totals.
type PaidBill struct {
	r      kv.Reader
	row    *bill.Bill
	header Header
	totals
}

// LoadPaid returns nil if the bill has something to settle, or may have.
func LoadPaid(r kv.Reader, row *bill.Bill) *PaidBill {
	// The bills of a removed resource leave the schedule without a settlement.
	if row.Next != 0 || !schema.IsSameNode(r, row.ResourcePath, row.Key.Resource) {
		return nil
	}
	t, ok := allTotals.Get(r, row.Key)
	if !ok {
		return nil
	}
	return &PaidBill{r, row, HeaderOf(r, row.Key), t}
}

// Summary returns the bill as its readers need it.
func (p *PaidBill) Summary() *bill.Summary { return p.header.summarize(p.r, p.row, p.totals) }

// Debts returns none.
func (*PaidBill) Debts() []bill.Debt { return nil }

// OwesRefund returns false.
func (*PaidBill) OwesRefund() bool { return false }

// FallsShort returns false.
func (*PaidBill) FallsShort() bool { return false }

// AllowanceShare returns 0, and what the allowance's project has paid.
func (p *PaidBill) AllowanceShare(state *funds.AllowanceState) (due, paid *big.Int) {
	paid = new(big.Int)
	for i, amount := range p.paidByFunds {
		if own := &p.header.Funds[i]; own.Of.Born == state.Key.Project && own.Asset == state.Asset {
			paid.Add(paid, amount)
		}
	}
	return new(big.Int), paid
}

// FundsOfRecord returns the funds that a counted or voided record is charged to.
func (p *PaidBill) FundsOfRecord(r *bill.Record) *funds.Snapshot {
	return p.header.fundsOfRecord(r, func(key Key) *Item { return items.Ref(p.r, key) })
}

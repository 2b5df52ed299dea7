package bill

import (
	"math/big"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
)

// This file defines bills and the queue of their settlements. To settle a bill is to price its usage and move the money
// that is due. A payer is the set of accounts, with a monthly budget, that pays for a project.

// Bill is what a project owes for a plan and a month.
type Bill struct {
	Key schema.BillKey
	schema.Paths
	// Next is the time of its next settlement, or 0 if none is needed until more usage is counted.
	Next int64

	// The fields from Payer to WrittenOff are used only in formats 2 and 3. From format 4 on, this information is stored
	// outside the Bill.

	// Payer is assigned by a settlement, even if nothing is paid.
	Payer project.Payer
	// Of is the project that Payer belongs to.
	Of path.Path
	// Moved is the amount that each of Payer's accounts has paid, less refunds.
	Moved []money.Amount
	// Steps is the number of payments and refunds so far.
	Steps uint64
	// Payments replaces Moved in format 3, where the payer of a bill can change.
	Payments []PaymentFormat3
	// Credit is the amount received from other bills, or given to them if it is negative. Nil means 0.
	Credit *big.Int
	// WrittenOff is the debt that was written off. Nil means 0.
	WrittenOff     *big.Int
	WriteOffReason string

	// Warned records that the project's manager was notified that the bill cannot be paid.
	Warned bool
	// summedSteps counts the most recent Steps, which are included in dailyMovements. Steps from before format 5 are
	// not.
	summedSteps uint64
}

// Fields implements [kv.Layout]. Each f.End omits the remaining fields if its condition holds, which is when they are
// all unset.
func (b *Bill) Fields(f kv.Fields) kv.Fields {
	f = f.With(b.Key.Fields).Path(&b.ProjectPath, &b.ResourcePath).Int(&b.Next).With(b.Payer.Fields).Path(&b.Of)
	f = kv.List(f, &b.Moved, project.MaxPaying, func(a *money.Amount, f kv.Fields) kv.Fields { return f.Amount(a) })
	f = f.Uint(&b.Steps)
	hasNoFormat3State := len(b.Payments) == 0 && schema.OrZero(b.Credit).Sign() == 0 && schema.OrZero(b.WrittenOff).Sign() == 0
	if f.End(hasNoFormat3State && !b.Warned && b.summedSteps == 0) {
		return f
	}
	f = kv.List(f, &b.Payments, schema.MaxPayments, (*PaymentFormat3).fields)
	f = schema.BigField(&b.WrittenOff, schema.BigField(&b.Credit, f)).Text(&b.WriteOffReason)
	if f.End(!b.Warned && b.summedSteps == 0) {
		return f
	}
	f = f.Bool(&b.Warned)
	if f.End(b.summedSteps == 0) {
		return f
	}
	return f.Uint(&b.summedSteps)
}

// Table has the bills, ordered by project and month.
var Table = kv.NewTable(&schema.Tables, "usage/bill", (*Bill).Fields,
	func(b Bill) schema.BillKey { return b.Key }, 0)

// Scheduled is the next settlement of a bill.
type Scheduled struct {
	When int64
	Bill schema.BillKey
}

func (scheduled *Scheduled) fields(f kv.Fields) kv.Fields {
	return f.Int(&scheduled.When).With(scheduled.Bill.Fields)
}

// AppendKey implements kv.Key.
func (scheduled Scheduled) AppendKey(b []byte) []byte {
	return scheduled.Bill.AppendKey(kv.AppendUint64Key(b, uint64(scheduled.When)))
}

// SettlementQueue has the pending settlements, earliest first.
var SettlementQueue = kv.NewTable(&schema.Tables, "usage/due", (*Scheduled).fields, func(d Scheduled) Scheduled { return d }, 0).Queue()

// Schedule stores the bill with the time of its next settlement, or 0 for none, and updates the queue.
func (b *Bill) Schedule(tx *command.Tx, next int64) {
	if b.Next != next {
		if b.Next != 0 {
			SettlementQueue.Delete(tx.Tx, Scheduled{b.Next, b.Key})
		}
		if next != 0 {
			SettlementQueue.Put(tx.Tx, Scheduled{next, b.Key})
		}
	}
	b.Next = next
	Table.Put(tx.Tx, *b)
}

// StoredOrEmpty returns the stored bill, or an empty one.
func StoredOrEmpty(r kv.Reader, key schema.BillKey, paths schema.Paths) Bill {
	b, ok := Table.Get(r, key)
	if !ok {
		b = Bill{Key: key, Paths: paths}
	}
	return b
}

// Exists reports whether neither the project nor the resource has been removed.
func (b *Bill) Exists(r kv.Reader) bool {
	return schema.IsSameNode(r, b.ProjectPath, b.Key.Project) && schema.IsSameNode(r, b.ResourcePath, b.Key.Resource)
}

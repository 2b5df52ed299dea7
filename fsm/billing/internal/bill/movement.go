package bill

import (
	"iter"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
)

// This file tracks the money that each bill has moved. A step is one payment or refund of a bill in the ledger. From
// format 5, steps are also added up by day.

// Movement is money that a bill has moved in the ledger: a payment, a refund, or the total of a day.
type Movement struct {
	// Day is the start of the day on which the money moved.
	Day   int64
	Payer project.Paying
	Payee command.ID
	Asset string
	// IsRefund says that the amount went from the payee back to the payer.
	IsRefund bool
	Amount   money.Amount
}

func (m *Movement) fields(f kv.Fields) kv.Fields {
	return f.Int(&m.Day).With(m.Payer.Fields, m.Payee.Fields).Text(&m.Asset).Bool(&m.IsRefund).Amount(&m.Amount)
}

func movementOf(versions priceplan.Versions, p ledger.Payment) Movement {
	m := Movement{Day: startOfDay(p.Time), Asset: p.Asset, IsRefund: IsRefund(versions, p), Amount: p.Amount}
	if m.IsRefund {
		m.Payer, m.Payee = project.Paying{ID: p.CreditID, Path: p.Credit}, p.DebitID
	} else {
		m.Payer, m.Payee = project.Paying{ID: p.DebitID, Path: p.Debit}, p.CreditID
	}
	return m
}

func startOfDay(at int64) int64 { return at - at%calendar.Day }

// dayOfBill has a bill's total payments and refunds of one day, so that statements and receipts need not read each
// payment, of which there may be a million.
type dayOfBill struct {
	key    dayKey
	totals []Movement
}

func (d *dayOfBill) fields(f kv.Fields) kv.Fields {
	return kv.List(f.With(d.key.bill.Fields).Int(&d.key.day), &d.totals, schema.MaxStored, (*Movement).fields)
}

func (d *dayOfBill) add(m Movement) {
	d.totals = slices.Clone(d.totals) // the stored row shares them
	for i, total := range d.totals {
		sum, fits := total.Amount.Add(m.Amount)
		if fits && total.Payer == m.Payer && total.Payee == m.Payee && total.IsRefund == m.IsRefund {
			d.totals[i].Amount = sum
			return
		}
	}
	d.totals = append(d.totals, m)
}

type dayKey struct {
	bill schema.BillKey
	day  int64
}

// AppendKey implements kv.Key.
func (k dayKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(k.bill.AppendKey(b), uint64(k.day))
}

var dailyMovements = kv.NewTable(&schema.Tables, "usage/daily_movement", (*dayOfBill).fields, func(d dayOfBill) dayKey { return d.key }, 0)

// NextStep returns the ledger id for the bill's next payment or refund.
func (b *Bill) NextStep() string { return b.StepName(b.Steps + 1) }

// CountStep records that the payment or refund with the id NextStep has been made. The caller stores the bill.
func (b *Bill) CountStep(tx *command.Tx, versions priceplan.Versions) {
	key := dayKey{b.Key, startOfDay(tx.Time)}
	today, _ := dailyMovements.Get(tx, key)
	today.key = key
	for _, p := range ledger.PaymentsOf(tx, b.NextStep()) {
		today.add(movementOf(versions, p))
	}
	dailyMovements.Put(tx.Tx, today)
	b.Steps++
	b.summedSteps++
}

// NetPayments returns a bill's payments less its refunds. It omits the steps from before format 5, which have no daily
// totals, so only the difference between two of its results is meaningful.
func NetPayments(r kv.Reader, key schema.BillKey, asset string) *big.Int {
	net := new(big.Int)
	for day := range dailyMovements.Between(r, dayKey{bill: key}, dayKey{key, schema.MaxTime}) {
		for _, total := range day.totals {
			switch {
			case total.Asset != asset:
			case total.IsRefund:
				net.Sub(net, total.Amount.Big())
			default:
				net.Add(net, total.Amount.Big())
			}
		}
	}
	return net
}

// Movements returns the bill's payments and refunds, oldest first.
func (b *Bill) Movements(r kv.Reader) iter.Seq[Movement] {
	return func(yield func(Movement) bool) {
		versions := priceplan.VersionsOf(r, b.Key.Resource, b.Key.Plan)
		// The oldest steps are not in the daily totals, so they are read from the ledger.
		for step := range b.Steps - b.summedSteps {
			for _, p := range ledger.PaymentsOf(r, b.StepName(step+1)) {
				if !yield(movementOf(versions, p)) {
					return
				}
			}
		}
		if b.summedSteps == 0 {
			return
		}
		for day := range dailyMovements.Between(r, dayKey{bill: b.Key}, dayKey{b.Key, schema.MaxTime}) {
			for _, total := range day.totals {
				if !yield(total) {
					return
				}
			}
		}
	}
}

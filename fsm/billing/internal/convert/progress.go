package convert

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/system"
)

// progress is the cursor of the background job that converts all bills of earlier formats to daily items.
type progress struct {
	next       schema.BillKey
	isFinished bool
}

func (p *progress) fields(f kv.Fields) kv.Fields { return f.With(p.next.Fields).Bool(&p.isFinished) }

var progresses = kv.NewTable(&schema.Tables, "usage/conversion", (*progress).fields, func(progress) schema.NodeID { return 0 }, kv.Resident)

var _ = facts.Ignore(facts.Derived, progresses)

func isFinished(r kv.Reader) bool {
	p, _ := progresses.Get(r, 0)
	return p.isFinished
}

// Skip records that a new cluster has no bills to convert.
func Skip(tx *command.Tx) { progresses.Put(tx.Tx, progress{isFinished: true}) }

// IsUnderWay reports whether Continue has bills left to convert.
func IsUnderWay(r kv.Reader) bool {
	if system.CurrentFormat(r) < item.Format || isFinished(r) {
		return false
	}
	_, hasBills := firstBill(r, schema.BillKey{})
	return hasBills
}

// Continue converts and divides the next bills, and reports whether all are done. It uses half of the work that a log
// entry may spend on billing, and leaves the other half to settlements.
func Continue(tx *command.Tx) (finished bool) {
	if tx.Format < item.Format || isFinished(tx) {
		return true
	}
	p, _ := progresses.Get(tx, 0)
	work := kv.MeterOf(tx)
	for workLimit := work.Used() + worklimit.BillingStep/2; work.Used() < workLimit; {
		row, found := firstBill(tx, p.next)
		if !found {
			p.isFinished = true
			break
		}
		p.next = row.Key
		versions := priceplan.VersionsOf(tx, row.Key.Resource, row.Key.Plan)
		Ensure(tx, row.Key, row.Paths, versions)
		if Divide(tx, &row, versions) {
			// Move the cursor just past this bill. The byte sorts before every character of a plan name.
			p.next.Plan += "\x01"
		}
	}
	progresses.Put(tx.Tx, p)
	return p.isFinished
}

func firstBill(r kv.Reader, from schema.BillKey) (row bill.Bill, found bool) {
	for row := range bill.Table.From(r, from) {
		return row, true
	}
	return row, false
}

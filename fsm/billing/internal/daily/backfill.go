package daily

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
)

// This file backfills the daily sums after an upgrade to Format. New usage records are added to the sums as they are
// counted, and the backfill adds the older records in the background, a few in each log entry.

// maxBackfilled is how many records, totals or lines a step of the backfill reads. That is about a worklimit.BillingStep.
const maxBackfilled = 300

// backfill is the progress of adding the records that were counted before Format.
type backfill struct {
	// since is the first record id that was added to the sums at the time at which it was counted.
	since command.ID
	// next is the key of the first record that the backfill has not read yet.
	next          bill.RecordKey
	hasAllRecords bool
	// In the second phase, the stored totals are searched for cases of Exception, from nextTotal on.
	nextTotal    bill.TotalKey
	hasAllTotals bool
	// In the last phase, the lines of bills are compared with the sums to find IncompleteBills, from nextLine on.
	nextLine kv.RawKey
	done     bool
}

func (b *backfill) fields(f kv.Fields) kv.Fields {
	f = f.With(b.since.Fields, b.next.Fields, b.nextTotal.Fields).Text((*string)(&b.nextLine))
	return f.Bool(&b.hasAllRecords).Bool(&b.hasAllTotals).Bool(&b.done)
}

// isOld reports whether a record was counted before Format.
func (b *backfill) isOld(id command.ID) bool {
	return id.Index < b.since.Index || id.Index == b.since.Index && id.Counter < b.since.Counter
}

const theBackfill = kv.Uint64Key(0)

var backfills = kv.NewTable(&schema.Tables, "usage/daily_backfill", (*backfill).fields,
	func(backfill) kv.Uint64Key { return theBackfill }, kv.Resident)

// Start records that from the id since on, records are added to the sums as they are counted. It does nothing if such
// an id is already recorded. It must be called before a new record is stored.
func (w *Writer) Start(tx *command.Tx, since command.ID) {
	if len(w.order) == 0 { // otherwise a record is in the sums already
		startBackfill(tx, since)
	}
}

func startBackfill(tx *command.Tx, since command.ID) {
	if backfills.Ref(tx, theBackfill) == nil {
		backfills.Insert(tx.Tx, backfill{since: since, done: !hasUsage(tx)})
	}
}

func hasUsage(r kv.Reader) bool {
	for range bill.Totals.All(r) {
		return true
	}
	for range bill.Records.All(r) {
		return true
	}
	return false
}

// Has reports whether a counted record is included in the daily sums.
func Has(r kv.Reader, key bill.RecordKey) bool {
	b := backfills.Ref(r, theBackfill)
	return b != nil && (b.done || b.hasAllRecords || !b.isOld(key.ID) || key.Compare(b.next) < 0)
}

// IsBackfilling reports whether Backfill has work to do.
func IsBackfilling(r kv.Reader) bool {
	b := backfills.Ref(r, theBackfill)
	if b != nil {
		return !b.done
	}
	return system.CurrentFormat(r) >= Format && hasUsage(r)
}

// Backfill runs one step of the backfill, and reports whether the backfill is complete. It calls add for each old
// record and, once all records are added, check for each total. It must run before the commands of its log entry.
func Backfill(tx *command.Tx, add func(*bill.Record), check func(*bill.Total)) (done bool) {
	startBackfill(tx, command.ID{Index: tx.Index})
	b, _ := backfills.Get(tx, theBackfill)
	if !b.hasAllRecords {
		b.hasAllRecords = b.addRecords(tx, add)
	}
	if b.hasAllRecords && !b.hasAllTotals {
		b.hasAllTotals = b.checkTotals(tx, check)
	}
	if b.hasAllTotals {
		b.done = b.findIncompleteBills(tx)
	}
	backfills.Put(tx.Tx, b)
	return b.done
}

func (b *backfill) addRecords(tx *command.Tx, add func(*bill.Record)) (done bool) {
	var records []bill.Record
	for r := range bill.Records.From(tx, b.next) {
		records = append(records, r)
		if len(records) > maxBackfilled {
			break
		}
	}
	for i := range records {
		r := &records[i]
		if i == maxBackfilled || tx.StepDone() {
			b.next = r.Key
			return false
		}
		if b.isOld(r.Key.ID) {
			add(r)
		}
	}
	return true
}

func (b *backfill) checkTotals(tx *command.Tx, check func(*bill.Total)) (done bool) {
	var totals []bill.Total
	for t := range bill.Totals.From(tx, b.nextTotal) {
		totals = append(totals, t)
		if len(totals) > maxBackfilled {
			break
		}
	}
	for i := range totals {
		if i == maxBackfilled || tx.StepDone() {
			b.nextTotal = totals[i].Key
			return false
		}
		check(&totals[i])
	}
	return true
}

func (b *backfill) findIncompleteBills(tx *command.Tx) (done bool) {
	checked := 0
	for key, l := range bill.Lines.FromRaw(tx, b.nextLine) {
		if checked == maxBackfilled || schema.StepDone(tx) {
			b.nextLine = key
			return false
		}
		checked++
		if differsFromSums(tx, &l) {
			incompleteBills.Put(tx.Tx, billOf(&l))
		}
	}
	return true
}

package daily

import (
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

// This file adds usage records to the daily sums, and subtracts them. Each record changes two rows: the row of its
// consumer (the user that it names), and the row of its place (its instance and space, such as a Slurm partition).

// Writer changes the sums. Its zero value stores each change at once.
type Writer struct {
	// buffered has the rows that were changed since Buffer. order has the same rows, in the order of their first use.
	buffered map[rowID]*changedRow
	order    []*changedRow
	// labels caches the labels table while rows are buffered.
	labels  map[bill.ConsumerID]*label
	scratch big.Int
}

type rowID struct {
	table *kv.Table[Key, Row]
	key   Key
}

type changedRow struct {
	Row
	table    *kv.Table[Key, Row]
	isStored bool
	// isCopied says that the sums are no longer shared with the stored row.
	isCopied bool
}

// Buffer delays all writes until Flush, so that each row is read and written only once. If any change of the
// transaction is rolled back before Flush, the Writer must be discarded.
func (w *Writer) Buffer() {
	w.buffered = make(map[rowID]*changedRow)
	w.labels = make(map[bill.ConsumerID]*label)
}

// Flush stores the changed rows, and ends buffering.
func (w *Writer) Flush(tx *command.Tx) {
	for _, row := range w.order {
		row.store(tx)
	}
	*w = Writer{}
}

// Add sets the person of a record, and adds the record to the sums. The caller stores it.
func (w *Writer) Add(tx *command.Tx, s *bill.Series, version *priceplan.Version, r *bill.Record, person tree.Ref) {
	r.Person = person.NodeID
	consumer := w.storeConsumer(tx, s, r)
	consumerRow := w.loadRow(tx, rowID{Rows, Key{Group: groupOf(s, r), Consumer: consumer}})
	if len(consumerRow.days) == 0 {
		storePerson(tx, person)
	}
	placeRow := w.loadRow(tx, rowID{placeRows, Key{Group: consumerRow.Key.Group, Place: storePlace(tx, s)}})
	if len(placeRow.days) == 0 {
		storeUsedPlan(tx, s)
	}
	c := changeOf(version, r, &w.scratch)
	w.applyChange(tx, consumerRow, c)
	w.applyChange(tx, placeRow, c)
	if s.IsOfQueue() && !r.Paid {
		AddException(tx, s, r.BillMonth())
	}
}

// Subtract takes a record that was added out of the sums.
func (w *Writer) Subtract(tx *command.Tx, s *bill.Series, version *priceplan.Version, r *bill.Record) {
	c := changeOf(version, r, &w.scratch)
	c.subtract = true
	isEmptied := false
	for _, id := range rowsOf(tx, s, r) {
		row := w.loadRow(tx, id)
		w.applyChange(tx, row, c)
		isEmptied = isEmptied || len(row.days) == 0
	}
	if isEmptied {
		AddException(tx, s, r.BillMonth())
	}
}

// rowsOf returns the rows to which a record was added.
func rowsOf(r kv.Reader, s *bill.Series, record *bill.Record) [2]rowID {
	group := groupOf(s, record)
	place, _ := findPlace(r, s)
	return [...]rowID{
		{Rows, Key{Group: group, Consumer: findConsumer(r, s, record)}},
		{placeRows, Key{Group: group, Place: place}},
	}
}

func (w *Writer) applyChange(tx *command.Tx, row *changedRow, c change) {
	if row.isCopied {
		row.applyInPlace(c)
		return
	}
	row.apply(c)
	row.isCopied = w.buffered != nil
	if w.buffered == nil {
		row.store(tx)
	}
}

func (w *Writer) loadRow(tx *command.Tx, id rowID) *changedRow {
	row := w.buffered[id]
	if row != nil {
		return row
	}
	row = &changedRow{table: id.table}
	row.Row, row.isStored = id.table.Get(tx, id.key)
	row.Key = id.key
	if w.buffered != nil {
		w.buffered[id] = row
		w.order = append(w.order, row)
	}
	return row
}

func (row *changedRow) store(tx *command.Tx) {
	switch {
	case len(row.days) == 0:
		row.table.Delete(tx.Tx, row.Key)
	case row.isStored:
		row.table.Put(tx.Tx, row.Row)
	default:
		row.table.Insert(tx.Tx, row.Row)
	}
}

// HasSums reports whether the plan has a metric that is added up. Records of other plans only report
// levels, and are not added.
func HasSums(version *priceplan.Version) bool {
	for i := range version.Metrics {
		if version.Metrics[i].Function == priceplan.Sum {
			return true
		}
	}
	return false
}

func groupOf(s *bill.Series, r *bill.Record) Group {
	group := Group{BillKey: schema.BillKey{Month: r.BillMonth(), ProjectPlanKey: s.PlanKey()}, Version: r.Version, Paid: r.Paid}
	if r.Month != 0 {
		group.Late, _ = calendar.Month(r.Key.End)
	}
	return group
}

// changeOf returns the change that adds a record.
func changeOf(version *priceplan.Version, r *bill.Record, scratch *big.Int) change {
	quantities := make([]*big.Int, 0, len(version.Metrics))
	for i := range version.Metrics {
		if version.Metrics[i].Function == priceplan.Sum {
			quantities = append(quantities, r.Quantities[i])
		}
	}
	// A record belongs to the day on which its usage ended or, if it is billed in a later month, on which it arrived.
	at := r.Key.End
	if r.Month != 0 {
		at = r.Counted
	}
	return change{day: at / calendar.Day, quantities: quantities, scratch: scratch}
}

// apply changes the sums of the month and of one day.
func (row *Row) apply(c change) {
	row.Total = row.Total.appendChanged(make([]byte, 0, 32), c)
	row.days = row.days.withChange(c.day, c)
}

// applyInPlace is apply for a row whose sums are not shared.
func (row *Row) applyInPlace(c change) {
	if !row.Total.changeInPlace(c) {
		row.Total = row.Total.appendChanged(nil, c)
	}
	_, sum, _ := row.days.split(c.day)
	if !sum.changeInPlace(c) {
		row.days = row.days.withChange(c.day, c)
	}
}

package meter

import (
	"cmp"
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/convert"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
)

// A bill has two views of its usage: lines, which are totals by metric, and items, which divide the usage by days and
// funds. This file keeps the items consistent with the lines while records are counted and voided. Sealing a bill fixes
// the periods in which its gauges and intervals have accrued so far.

// hasItems reports whether usage of the series goes on a bill with items.
func (batch *Batch) hasItems(s *bill.Series) bool {
	return batch.tx.Format >= item.Format && !priceplan.IsUncharged(s.Plan) && !batch.paidOnly
}

// counterOf returns the counter for a series' bill. The first call must come before the bill's lines change.
func (batch *Batch) counterOf(s *bill.Series, month int64) *item.Counter {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}
	if batch.counters[key] == nil {
		convert.Ensure(batch.tx, key, s.Paths, batch.Versions(s.Resource, s.Plan))
		isCorrection := batch.cause != nil
		if isCorrection || month < batch.open && item.HasBlockedPayer(batch.tx, key) {
			item.SeparateRounding(batch.tx, key, s.Paths, batch.Versions(s.Resource, s.Plan))
		}
		batch.counters[key] = item.NewCounter(batch.tx, key)
		batch.bufferItems(s, batch.counters[key])
	}
	return batch.counters[key]
}

func (batch *Batch) openBill(key schema.BillKey, paths schema.Paths) *item.Bill {
	row := bill.StoredOrEmpty(batch.tx, key, paths)
	return settle.Open(batch.tx, &row)
}

// sealBefore must be called before the points or lines of a gauge or an interval change.
func (batch *Batch) sealBefore(s *bill.Series, month int64) {
	if batch.tx.Format < item.Format {
		batch.sealSegments(s, month)
	} else if batch.hasItems(s) {
		batch.counterOf(s, month).Seal(s.Paths, batch.Versions(s.Resource, s.Plan), batch.timelineOf(s))
	}
}

// changeGauge adds a change of a gauge to the items of a month. An until of 0 means no end.
func (batch *Batch) changeGauge(s *bill.Series, metric string, month int64, by *big.Int, from, until int64) {
	if !batch.hasItems(s) {
		batch.spreadGauge(s, metric, month, by, from, until)
		return
	}
	counter := batch.counterOf(s, month)
	if counter.IsInLastStretch(from) {
		return
	}
	for _, w := range batch.Versions(s.Resource, s.Plan).Windows(metric, month) {
		line := bill.LineID{Metric: metric, Revision: w.Revision}
		start := max(from, w.From)
		end := min(cmp.Or(until, w.To), w.To)
		if start < end {
			counter.ChangeLevel(line, by, start)
			counter.ChangeLevel(line, schema.Sub(nil, by), end)
		}
	}
}

// changeInterval is changeGauge for an interval, which changes from the start of a record on.
func (batch *Batch) changeInterval(s *bill.Series, m *priceplan.Metric, month int64, by *big.Int, start int64) {
	if !batch.hasItems(s) {
		batch.spreadInterval(s, m, month, by, start)
		return
	}
	batch.counterOf(s, month).ChangeLevel(bill.LineID{Metric: m.Name, Revision: m.Revision}, by, start)
}

// prepareRemoval prepares the bills of records that are about to be deleted, and must be called while the records are
// still stored. It returns the current records, because converting a bill to items can change them.
func (batch *Batch) prepareRemoval(list []bill.Record) []bill.Record {
	if batch.tx.Format < item.Format {
		return batch.sealBillsOf(list)
	}
	if !settle.IsConverting(batch.tx) {
		return list
	}
	for i, r := range list { // converting a bill can read and change its records
		s := bill.AllSeries.Ref(batch.tx, r.Series)
		if batch.hasItems(s) && !r.Paid {
			batch.counterOf(s, r.BillMonth())
			list[i], _ = bill.Records.Get(batch.tx, r.Key)
		}
	}
	return list
}

// leaveItems takes the sums and intervals of records out of their items. It must be called before the lines change.
func (batch *Batch) leaveItems(list []bill.Record) error {
	if batch.tx.Format < item.Format {
		return batch.leaveParts(list)
	}
	for _, r := range list {
		s := bill.AllSeries.Ref(batch.tx, r.Series)
		if !batch.hasItems(s) || r.Paid {
			continue
		}
		version := &batch.Versions(s.Resource, s.Plan)[r.Version-1]
		batch.WatchBill(s, r.BillMonth())
		batch.sealIntervals(s, version, &r)
		batch.noteCorrected(s, &r)
		batch.counterOf(s, r.BillMonth()).Remove(&r, version)
	}
	return nil
}

// joinItems adds the sums of a record to its item. It must be called before the lines change.
func (batch *Batch) joinItems(s *bill.Series, version *priceplan.Version, r *bill.Record) {
	batch.sealIntervals(s, version, r)
	if r.JoinsPart(version) {
		counter := batch.counterOf(s, r.BillMonth())
		counter.IsHistory = batch.isLate(s, r) && isHistory(batch.tx, r.BillMonth())
		counter.Add(r, version, batch.timelineOf(s))
	}
	batch.noteCorrected(s, r)
}

func (batch *Batch) sealIntervals(s *bill.Series, version *priceplan.Version, r *bill.Record) {
	if hasIntervals(version, r) {
		batch.sealBefore(s, r.BillMonth())
	}
}

// hasIntervals reports whether a record has intervals, whose previous levels follow the quantities of the metrics.
func hasIntervals(version *priceplan.Version, r *bill.Record) bool {
	return len(r.Quantities) > len(version.Metrics)
}

func (batch *Batch) noteCorrected(s *bill.Series, r *bill.Record) {
	isImportedLate := batch.chargesImport && r.BillMonth() < batch.open
	if batch.cause != nil || r.Backdated || isImportedLate || batch.isLate(s, r) {
		batch.corrected[s.PlanKey()] = append(batch.corrected[s.PlanKey()], *r)
	}
}

// chargeImported charges the imported usage from before a project's first funds. chargesAfter does so
// in a month that has been billed.
func (batch *Batch) chargeImported() {
	for _, key := range batch.Bills {
		if !batch.rewritesMonth(key.Month) {
			continue
		}
		header := item.HeaderOf(batch.tx, key)
		if key.Month >= batch.open && !header.HasFreeFunds() {
			continue
		}
		row, _ := bill.Table.Get(batch.tx, key)
		b := settle.Open(batch.tx, &row)
		b.ChargeImported()
		if key.Month < batch.open {
			b.ExplainImport(batch.correctedOn(key))
		}
		b.Store(batch.tx)
	}
}

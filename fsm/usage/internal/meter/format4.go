package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/format4"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// This file keeps the breakdowns in step with the lines while records are counted and voided.

// hasBreakdown reports whether usage of the series goes on a bill with a breakdown.
func (batch *Batch) hasBreakdown(s *bill.Series) bool {
	return batch.tx.Format >= 4 && !plan.IsUncharged(s.Plan)
}

func (batch *Batch) timelineOf(s *bill.Series) funds.Timeline {
	t, ok := batch.timelines[s.PlanKey()]
	if !ok {
		t = funds.TimelineOf(batch.tx, s.ProjectPath, s.ResourcePath, batch.Versions(s.Resource, s.Plan))
		batch.timelines[s.PlanKey()] = t
	}
	return t
}

func (batch *Batch) loadBill(key schema.BillKey, paths schema.Paths) *format4.State {
	b := bill.StoredOrEmpty(batch.tx, key, paths)
	st := &format4.State{Bill: &b, R: batch.tx, Versions: batch.Versions(key.Resource, key.Plan), Now: batch.tx.Time}
	if t, ok := batch.timelines[key.ProjectPlanKey]; ok {
		st.CachedTimeline = &t
	}
	return st.Read()
}

func (batch *Batch) storeBill(st *format4.State) {
	st.Store(batch.tx)
	batch.segmented[st.Bill.Key] = len(st.Segments) > 1
}

// joinPart chooses the part of a record. It must be called before the lines change, and the caller
// stores the breakdown.
func (batch *Batch) joinPart(s *bill.Series, version *plan.Version, r *bill.Record) *format4.Breakdown {
	key := schema.BillKey{Month: r.BillMonth(), ProjectPlanKey: s.PlanKey()}
	funds, used := bill.FundsOfRecord(batch.timelineOf(s), r)
	stored, ok := format4.Breakdowns.Get(batch.tx, key)
	stored = stored.Clone()
	stored.Key = key
	r.Part = stored.PartFor(funds, used)
	// Most records add to lines that their part already has, and need nothing else of the bill.
	isOldBill := !ok && bill.Table.Ref(batch.tx, key) != nil
	if isOldBill || len(stored.Parts) > 1 && !stored.Parts[r.Part].HasLinesOf(r, version) {
		st := batch.loadBill(key, s.Paths)
		st.StoreRests()
		batch.storeBill(st)
		stored = st.Breakdown
		r.Part = stored.PartFor(funds, used)
	}
	batch.joined[partKey{key, r.Part}] = true
	return &stored
}

// markStaleMaxima must be called after leaveParts, when the lines have changed.
func (batch *Batch) markStaleMaxima() {
	for _, key := range batch.staleMaxima {
		stored, _ := format4.Breakdowns.Get(batch.tx, key)
		stored.StaleMaxima = true
		format4.Breakdowns.Put(batch.tx.Tx, stored)
	}
	batch.staleMaxima = nil
}

type partKey struct {
	bill schema.BillKey
	part uint32
}

// sealBefore must be called before the points or lines of a gauge or an interval change.
func (batch *Batch) sealBefore(s *bill.Series, month int64) {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}
	if !batch.hasBreakdown(s) || batch.sealed[key] {
		return
	}
	batch.sealed[key] = true
	if stored, ok := format4.Breakdowns.Get(batch.tx, key); ok && batch.continuesLastSegment(s, &stored) {
		batch.segmented[key] = len(stored.Segments) > 1
		return
	}
	st := batch.loadBill(key, s.Paths)
	if len(st.Segments) == 0 {
		st.Known = batch.tx.Time
	}
	batch.storeBill(st)
}

// continuesLastSegment reports whether sealing would change nothing but the time, as it mostly does.
func (batch *Batch) continuesLastSegment(s *bill.Series, stored *format4.Breakdown) bool {
	_, end := calendar.Month(stored.Key.Month)
	switch {
	case len(stored.Segments) == 0 || stored.HasUncharged() || stored.StaleMaxima:
		return false
	case stored.Sealed >= end:
		return true
	case !schema.IsSameNode(batch.tx, s.ProjectPath, s.Project):
		return false
	}
	t, at := batch.timelineOf(s), stored.Sealed
	funds := t.ForAccrual(batch.Versions(s.Resource, s.Plan), at, max(at, stored.Known))
	return stored.Parts[stored.Segments[len(stored.Segments)-1].Part].Has(&funds) && len(t.ChangesIn(schema.TimeRange{First: at, Last: batch.tx.Time})) == 0
}

// spreadGauge adds a change of a gauge to the segments of a month that have ended. An until of 0 is for good.
func (batch *Batch) spreadGauge(s *bill.Series, metric string, month int64, by *big.Int, from, until int64) {
	stored, ok := batch.segmentedBreakdown(s, month)
	if !ok {
		return
	}
	if until == 0 {
		until = schema.MaxTime
	}
	for _, w := range batch.Versions(s.Resource, s.Plan).Windows(metric, month) {
		stored.Spread(bill.LineID{Metric: metric, Revision: w.Revision}, by, max(from, w.From), min(until, w.To))
	}
	format4.Breakdowns.Put(batch.tx.Tx, stored)
}

// spreadInterval is spreadGauge for an interval, which changes from the start of a record on.
func (batch *Batch) spreadInterval(s *bill.Series, m *plan.Metric, month int64, by *big.Int, start int64) {
	if stored, ok := batch.segmentedBreakdown(s, month); ok {
		stored.Spread(bill.LineID{Metric: m.Name, Revision: m.Revision}, by, start, schema.MaxTime)
		format4.Breakdowns.Put(batch.tx.Tx, stored)
	}
}

// segmentedBreakdown returns the breakdown of a month if one of its segments has ended.
func (batch *Batch) segmentedBreakdown(s *bill.Series, month int64) (format4.Breakdown, bool) {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}
	if !batch.segmented[key] {
		return format4.Breakdown{}, false
	}
	stored, _ := format4.Breakdowns.Get(batch.tx, key)
	return stored.Clone(), true
}

// sealBillsOf brings the breakdowns of records up to date while these are still there, and returns the
// records as they are then.
func (batch *Batch) sealBillsOf(list []bill.Record) []bill.Record {
	for i, r := range list {
		if batch.tx.Format < 4 || r.Paid {
			continue
		}
		s := bill.AllSeries.Ref(batch.tx, r.Series)
		stored, ok := format4.Breakdowns.Get(batch.tx, schema.BillKey{Month: r.BillMonth(), ProjectPlanKey: s.PlanKey()})
		version := &batch.Versions(s.Resource, s.Plan)[r.Version-1]
		hasIntervals := len(r.Quantities) > len(version.Metrics)
		readsRecords := !ok || stored.HasUncharged() || stored.StaleMaxima || hasIntervals
		if readsRecords || batch.sealed[stored.Key] {
			batch.sealBefore(s, r.BillMonth())
			list[i], _ = bill.Records.Get(batch.tx, r.Key)
		}
	}
	return list
}

// voidedOn are the voided records of one bill.
type voidedOn struct {
	key     schema.BillKey
	series  *bill.Series
	records []bill.Record
}

// leaveParts takes records out of their breakdowns. It must be called before the lines change.
func (batch *Batch) leaveParts(list []bill.Record) error {
	var changed []voidedOn
	for _, r := range list {
		s := bill.AllSeries.Ref(batch.tx, r.Series)
		if !batch.hasBreakdown(s) || r.Paid {
			continue
		}
		key := schema.BillKey{Month: r.BillMonth(), ProjectPlanKey: s.PlanKey()}
		i := slices.IndexFunc(changed, func(v voidedOn) bool { return v.key == key })
		if i < 0 {
			i, changed = len(changed), append(changed, voidedOn{key: key, series: s})
		}
		changed[i].records = append(changed[i].records, r)
	}
	for _, v := range changed {
		st := batch.loadBill(v.key, v.series.Paths)
		batch.watchLoaded(st)
		st.ShortenCoverages(format4.LessUsage)
		if err := st.TakeBack(v.records); err != nil {
			return err
		}
		batch.storeBill(st)
		batch.stopIntervals(v.records)
	}
	for _, v := range changed {
		if stored, _ := format4.Breakdowns.Get(batch.tx, v.key); len(stored.Parts) > 1 && batch.Versions(v.key.Resource, v.key.Plan).HasMax() {
			batch.staleMaxima = append(batch.staleMaxima, v.key)
		}
	}
	return nil
}

func (batch *Batch) stopIntervals(voided []bill.Record) {
	for _, r := range voided {
		s := bill.AllSeries.Ref(batch.tx, r.Series)
		version := &batch.Versions(s.Resource, s.Plan)[r.Version-1]
		for i := range version.Metrics {
			if m := &version.Metrics[i]; m.Function == plan.Interval && r.Month == 0 {
				batch.spreadInterval(s, m, r.BillMonth(), schema.Sub(r.Quantities[version.BeforeIndex(i)], r.Quantities[i]), r.Start)
			}
		}
	}
}

// chargeImported makes the project's present funds pay for imported usage from before its first funds.
// An allocation pays only for its own period, so without a payer such usage stays due.
func (batch *Batch) chargeImported() {
	for _, key := range batch.Bills {
		stored, _ := format4.Breakdowns.Get(batch.tx, key)
		if !stored.HasUncharged() && (len(stored.Segments) > 0 || !batch.sealed[key]) {
			continue
		}
		b, _ := bill.Table.Get(batch.tx, key)
		st := batch.loadBill(key, b.Paths)
		present := st.Timeline().At(batch.tx.Time).Snapshot()
		present.Allocations = nil
		for i := range st.Parts {
			if p := &st.Parts[i]; !p.Funds.IsCharged() {
				p.SetFunds(present)
			}
		}
		batch.storeBill(st)
	}
}

// monthsBetween returns the months that have begun and overlap a period. An until of 0 is for good.
func (batch *Batch) monthsBetween(from, until int64) (months []int64) {
	month, _ := calendar.Month(from)
	for month <= batch.tx.Time && (until == 0 || month < until) {
		months = append(months, month)
		_, month = calendar.Month(month)
	}
	return months
}

// lacksPrice reports whether a record of a project would be charged in an asset in which the plan has no price.
func (batch *Batch) lacksPrice(project uint64, s *SubmittedRecord, versions plan.Versions, version *plan.Version) bool {
	if batch.tx.Format < 4 {
		return batch.lacksPriceFormat3(s, versions, version)
	}
	of := &bill.Series{
		SeriesNames: bill.SeriesNames{Project: project, Resource: version.ID.Resource, Plan: s.Plan},
		Paths:       schema.Paths{ProjectPath: s.Project, ResourcePath: s.Resource},
	}
	funds := batch.timelineOf(of).During(schema.TimeRange{First: s.Start, Last: s.End})
	return funds.Asset != "" && !version.HasPrice(funds.Asset)
}

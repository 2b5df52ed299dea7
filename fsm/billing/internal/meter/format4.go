package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/proto/fault"
)

// This file counts and corrects usage as format 4 did, so that old logs replay to the same state.
// Do not change what it does.

// batchFormat4 is the part of a Batch that keeps the breakdowns in step with the lines.
type batchFormat4 struct {
	// sealed has the bills whose segments are up to date, and joined the parts that records were added to.
	sealed map[schema.BillKey]bool
	joined map[partKey]bool
	// segmented has the sealed bills of which a segment has ended.
	segmented map[schema.BillKey]bool
	// staleMaxima are the bills with several parts from which records were voided.
	staleMaxima []schema.BillKey
}

func newBatchFormat4(tx *command.Tx) batchFormat4 {
	if tx.Format != 4 {
		return batchFormat4{}
	}
	return batchFormat4{sealed: make(map[schema.BillKey]bool), joined: make(map[partKey]bool), segmented: make(map[schema.BillKey]bool)}
}

// hasBreakdown reports whether usage of the series goes on a bill with a breakdown.
func (batch *Batch) hasBreakdown(s *bill.Series) bool {
	return batch.tx.Format >= 4 && !priceplan.IsUncharged(s.Plan)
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
func (batch *Batch) joinPart(s *bill.Series, version *priceplan.Version, r *bill.Record) *format4.Breakdown {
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

// sealSegments must be called before the points or lines of a gauge or an interval change.
func (batch *Batch) sealSegments(s *bill.Series, month int64) {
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
func (batch *Batch) spreadInterval(s *bill.Series, m *priceplan.Metric, month int64, by *big.Int, start int64) {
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
			batch.sealSegments(s, r.BillMonth())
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
			if m := &version.Metrics[i]; m.Function == priceplan.Interval && r.Month == 0 {
				batch.spreadInterval(s, m, r.BillMonth(), schema.Sub(r.Quantities[version.BeforeIndex(i)], r.Quantities[i]), r.Start)
			}
		}
	}
}

// chargeImportedFormat4 makes the project's present funds pay for imported usage from before its first funds.
// An allocation pays only for its own period, so without a payer such usage stays due.
func (batch *Batch) chargeImportedFormat4() {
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

// applyFormat4 stores a record and adds it to the totals, gauges and lines.
func (batch *Batch) applyFormat4(s *bill.Series, version *priceplan.Version, r *bill.Record) {
	if batch.tx.Format < 4 {
		batch.applyFormat3(s, version, r)
		return
	}
	hasIntervals := len(r.Quantities) > len(version.Metrics)
	if hasIntervals && !r.Paid {
		// Sealing reads the records of intervals, and must not see this one.
		batch.sealSegments(s, r.BillMonth())
	}
	var parts *format4.Breakdown
	if batch.hasBreakdown(s) && !r.Paid && r.JoinsPart(version) {
		parts = batch.joinPart(s, version, r)
	}
	batch.markSlurmRun(s, r)
	bill.Records.Insert(batch.tx.Tx, *r)
	batch.countForCap(s, version, r)

	month, _ := calendar.Month(r.Key.End)
	for i := range version.Metrics {
		m, quantity := &version.Metrics[i], r.Quantities[i]
		if m.IsContinuous() || r.Backdated && quantity.Sign() == 0 {
			continue
		}
		increase := batch.addToTotal(s, m, quantity, month, r.Month, r.Paid)
		merged := m.Function == priceplan.Maximum && increase.Sign() > 0 && !r.Paid && batch.mergeMax(s, m, month)
		if parts != nil {
			parts.AddRecord(r, m, increase, merged)
		}
		if m.Function == priceplan.Maximum && month < batch.open && r.Month == 0 && batch.hasLateTotals(s, m, month) {
			batch.Stale = append(batch.Stale, StaleTotal{s, m, month})
		}
	}
	if parts != nil {
		format4.Breakdowns.Put(batch.tx.Tx, *parts)
	}

	if r.Month == 0 && !r.Paid {
		batch.followIntervals(s, version, r)
	}
	if r.SetsGauges() && len(version.Gauges()) > 0 {
		batch.setGauges(s, version, r.Quantities, r.Key.End)
	}
}

// mustBePaidFormat4 settles the bills that changed, and refuses when the new usage is not paid in full. An older
// debt of other funds does not matter.
func (batch *Batch) mustBePaidFormat4() error {
	if batch.tx.Format < 4 {
		return batch.mustBePaidFormat3()
	}
	for _, key := range batch.Bills {
		b, _ := bill.Table.Get(batch.tx, key)
		st := format4.Evaluate(batch.tx, &b, batch.Versions(key.Resource, key.Plan), batch.tx.Time)
		var refusals []error
		changed := batch.changedParts(st)
		for _, i := range changed {
			if !st.Parts[i].Funds.IsCharged() {
				return fault.Insufficient.New("nobody pays for what %s uses of %s", b.ProjectPath, b.ResourcePath).
					With("project", string(b.ProjectPath)).With("resource", string(b.ResourcePath))
			}
			valid := st.Timeline().At(min(st.Parts[i].Used.Last, batch.tx.Time))
			payee, _ := st.Versions.PaidTo(valid.Asset)
			valid.Payee = payee.Path
			refusals = append(refusals, valid.Refusal(batch.tx, b.ProjectPath, b.ResourcePath, schema.ClampToAmount(st.Dues(i).Sum()), batch.tx.Time))
		}
		st.Reconcile(batch.tx)
		st.Finish(batch.tx)
		if j := slices.IndexFunc(changed, st.IsDue); j >= 0 {
			return refusals[j]
		}
	}
	return nil
}

// changedParts returns the parts of a bill that the counted records added to.
func (batch *Batch) changedParts(st *format4.State) (changed []int) {
	for i := range st.Parts {
		accrues := batch.sealed[st.Bill.Key] && len(st.Segments) > 0 && int(st.Segments[len(st.Segments)-1].Part) == i
		if accrues || batch.joined[partKey{st.Bill.Key, uint32(i)}] {
			changed = append(changed, i)
		}
	}
	return changed
}

// watchLoaded is WatchBill for a bill that has just been loaded.
func (batch *Batch) watchLoaded(st *format4.State) {
	if key := st.Bill.Key; batch.needsSnapshot(key) {
		batch.watched[key] = true
		batch.snapshots = append(batch.snapshots, billSnapshot{key, st.Paths, bill.Table.Ref(batch.tx, key) != nil, st.Lines, st.Charges})
	}
}

// isChargedFormat4 reports whether a counted record costs money. It keeps its funds if they are changed later.
func (batch *Batch) isChargedFormat4(s *bill.Series, r *bill.Record) bool {
	stored, _ := format4.Breakdowns.Get(batch.tx, schema.BillKey{Month: r.BillMonth(), ProjectPlanKey: s.PlanKey()})
	return int(r.Part) < len(stored.Parts) && stored.Parts[r.Part].Funds.IsCharged() || batch.hasFundsFor(s, r)
}

// watchBillFormat4 takes the snapshot of a bill.
func (batch *Batch) watchBillFormat4(s *bill.Series, key schema.BillKey) {
	existed := bill.Table.Ref(batch.tx, key) != nil
	if batch.tx.Format < 4 {
		batch.watched[key] = true
		shares := (&bill.Bill{Key: key}).LineUsages(batch.tx, batch.Versions(s.Resource, s.Plan), batch.tx.Time)
		batch.snapshots = append(batch.snapshots, billSnapshot{key: key, Paths: s.Paths, existed: existed, lines: shares})
		return
	}
	st := batch.loadBill(key, s.Paths)
	batch.watchLoaded(st)
	if existed && format4.Breakdowns.Ref(batch.tx, key) == nil { // what an old bill inherits depends on its schedule, which may change now
		batch.storeBill(st)
	}
}

// chargesAfterFormat4 returns the charges of a watched bill after its last change.
func (batch *Batch) chargesAfterFormat4(was *billSnapshot) []bill.Charge {
	st := batch.loadBill(was.key, was.Paths)
	if batch.repriced && was.existed {
		st.ShortenCoverages(format4.LowerPrice)
		st.Store(batch.tx)
	}
	return st.Charges
}

package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// This file keeps the sheets in step with the lines while records are counted and voided.

// hasSheet reports whether usage of the series goes on a bill with a sheet.
func (c *counting) hasSheet(s *bill.Series) bool {
	return c.tx.Format >= 4 && !plan.IsUncharged(s.Plan)
}

func (c *counting) timelineOf(s *bill.Series) funds.Timeline {
	t, ok := c.timelines[s.PlanKey()]
	if !ok {
		t = funds.TimelineOf(c.tx, s.ProjectPath, s.ResourcePath, c.versions(s.Resource, s.Plan))
		c.timelines[s.PlanKey()] = t
	}
	return t
}

func (c *counting) loadBill(key schema.BillKey, paths schema.Paths) *bill.State {
	b := bill.StoredOrEmpty(c.tx, key, paths)
	st := &bill.State{Bill: &b, R: c.tx, Versions: c.versions(key.Resource, key.Plan), Now: c.tx.Time}
	if t, ok := c.timelines[key.ProjectPlanKey]; ok {
		st.CachedTimeline = &t
	}
	return st.Read()
}

func (c *counting) storeBill(st *bill.State) {
	st.Store(c.tx)
	c.segmented[st.Bill.Key] = len(st.Segments) > 1
}

// joinPart chooses the part of a record. It must be called before the lines change, and the caller
// stores the sheet.
func (c *counting) joinPart(s *bill.Series, version *plan.Version, r *bill.Record) *bill.Breakdown {
	key := schema.BillKey{Month: r.BillMonth(), ProjectPlanKey: s.PlanKey()}
	funds, used := bill.FundsOfRecord(c.timelineOf(s), r)
	stored, ok := bill.Breakdowns.Get(c.tx, key)
	stored = stored.Clone()
	stored.Key = key
	r.Part = stored.PartFor(funds, used)
	// Most records add to lines that their part already has, and need nothing else of the bill.
	isOldBill := !ok && bill.Table.Ref(c.tx, key) != nil
	if isOldBill || len(stored.Parts) > 1 && !stored.Parts[r.Part].HasLinesOf(r, version) {
		st := c.loadBill(key, s.Paths)
		st.StoreRests()
		c.storeBill(st)
		stored = st.Breakdown
		r.Part = stored.PartFor(funds, used)
	}
	c.joined[partKey{key, r.Part}] = true
	return &stored
}

// markStaleMaxima must be called after leaveParts, when the lines have changed.
func (c *counting) markStaleMaxima() {
	for _, key := range c.staleMaxima {
		stored, _ := bill.Breakdowns.Get(c.tx, key)
		stored.StaleMaxima = true
		bill.Breakdowns.Put(c.tx.Tx, stored)
	}
	c.staleMaxima = nil
}

type partKey struct {
	bill schema.BillKey
	part uint32
}

// sealBefore must be called before the points or lines of a gauge or an interval change.
func (c *counting) sealBefore(s *bill.Series, month int64) {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}
	if !c.hasSheet(s) || c.sealed[key] {
		return
	}
	c.sealed[key] = true
	if stored, ok := bill.Breakdowns.Get(c.tx, key); ok && c.continuesLastSegment(s, &stored) {
		c.segmented[key] = len(stored.Segments) > 1
		return
	}
	st := c.loadBill(key, s.Paths)
	if len(st.Segments) == 0 {
		st.Known = c.tx.Time
	}
	c.storeBill(st)
}

// continuesLastSegment reports whether sealing would change nothing but the time, as it mostly does.
func (c *counting) continuesLastSegment(s *bill.Series, stored *bill.Breakdown) bool {
	_, end := calendar.Month(stored.Key.Month)
	switch {
	case len(stored.Segments) == 0 || stored.HasUncharged() || stored.StaleMaxima:
		return false
	case stored.Sealed >= end:
		return true
	case !schema.IsSameNode(c.tx, s.ProjectPath, s.Project):
		return false
	}
	t, at := c.timelineOf(s), stored.Sealed
	funds := t.ForAccrual(c.versions(s.Resource, s.Plan), at, max(at, stored.Known))
	return stored.Parts[stored.Segments[len(stored.Segments)-1].Part].Has(&funds) && len(t.ChangesIn(schema.TimeRange{First: at, Last: c.tx.Time})) == 0
}

// spreadGauge adds a change of a gauge to the segments of a month that have ended. An until of 0 is for good.
func (c *counting) spreadGauge(s *bill.Series, metric string, month int64, by *big.Int, from, until int64) {
	stored, ok := c.segmentedSheet(s, month)
	if !ok {
		return
	}
	if until == 0 {
		until = schema.MaxTime
	}
	for _, w := range c.versions(s.Resource, s.Plan).Windows(metric, month) {
		stored.Spread(bill.LineID{Metric: metric, Revision: w.Revision, Late: 0}, by, max(from, w.From), min(until, w.To))
	}
	bill.Breakdowns.Put(c.tx.Tx, stored)
}

// spreadInterval is spreadGauge for an interval, which changes from the start of a record on.
func (c *counting) spreadInterval(s *bill.Series, m *plan.Metric, month int64, by *big.Int, start int64) {
	if stored, ok := c.segmentedSheet(s, month); ok {
		stored.Spread(bill.LineID{Metric: m.Name, Revision: m.Revision, Late: 0}, by, start, schema.MaxTime)
		bill.Breakdowns.Put(c.tx.Tx, stored)
	}
}

// segmentedSheet returns the sheet of a month if one of its segments has ended.
func (c *counting) segmentedSheet(s *bill.Series, month int64) (bill.Breakdown, bool) {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}
	if !c.segmented[key] {
		return bill.Breakdown{}, false
	}
	stored, _ := bill.Breakdowns.Get(c.tx, key)
	return stored.Clone(), true
}

// sealBillsOf brings the sheets of records up to date while these are still there, and returns the
// records as they are then.
func (c *counting) sealBillsOf(list []bill.Record) []bill.Record {
	for i, r := range list {
		if c.tx.Format < 4 || r.Paid {
			continue
		}
		s := bill.AllSeries.Ref(c.tx, r.Series)
		stored, ok := bill.Breakdowns.Get(c.tx, schema.BillKey{Month: r.BillMonth(), ProjectPlanKey: s.PlanKey()})
		version := &c.versions(s.Resource, s.Plan)[r.Version-1]
		hasIntervals := len(r.Quantities) > len(version.Metrics)
		readsRecords := !ok || stored.HasUncharged() || stored.StaleMaxima || hasIntervals
		if readsRecords || c.sealed[stored.Key] {
			c.sealBefore(s, r.BillMonth())
			list[i], _ = bill.Records.Get(c.tx, r.Key)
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

// leaveParts takes records out of their sheets. It must be called before the lines change.
func (c *counting) leaveParts(list []bill.Record) error {
	var changed []voidedOn
	for _, r := range list {
		s := bill.AllSeries.Ref(c.tx, r.Series)
		if !c.hasSheet(s) || r.Paid {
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
		st := c.loadBill(v.key, v.series.Paths)
		c.watchLoaded(st)
		st.ShortenCoverages(bill.LessUsage)
		if err := st.TakeBack(v.records); err != nil {
			return err
		}
		c.storeBill(st)
		c.stopIntervals(v.records)
	}
	for _, v := range changed {
		if stored, _ := bill.Breakdowns.Get(c.tx, v.key); len(stored.Parts) > 1 && c.versions(v.key.Resource, v.key.Plan).HasMax() {
			c.staleMaxima = append(c.staleMaxima, v.key)
		}
	}
	return nil
}

func (c *counting) stopIntervals(voided []bill.Record) {
	for _, r := range voided {
		s := bill.AllSeries.Ref(c.tx, r.Series)
		version := &c.versions(s.Resource, s.Plan)[r.Version-1]
		for i := range version.Metrics {
			if m := &version.Metrics[i]; m.Function == plan.Interval && r.Month == 0 {
				c.spreadInterval(s, m, r.BillMonth(), schema.Sub(r.Quantities[version.BeforeIndex(i)], r.Quantities[i]), r.Start)
			}
		}
	}
}

// chargeImported makes the project's present funds pay for imported usage from before its first funds.
// An allocation pays only for its own period, so without a payer such usage stays due.
func (c *counting) chargeImported() {
	for _, key := range c.bills {
		stored, _ := bill.Breakdowns.Get(c.tx, key)
		if !stored.HasUncharged() && (len(stored.Segments) > 0 || !c.sealed[key]) {
			continue
		}
		b, _ := bill.Table.Get(c.tx, key)
		st := c.loadBill(key, b.Paths)
		present := funds.SnapshotOf(st.Timeline().At(c.tx.Time))
		present.Allocations = nil
		for i := range st.Parts {
			if p := &st.Parts[i]; !p.Funds.IsCharged() {
				p.SetFunds(present)
			}
		}
		c.storeBill(st)
	}
}

// monthsBetween returns the months that have begun and overlap a period. An until of 0 is for good.
func (c *counting) monthsBetween(from, until int64) (months []int64) {
	month, _ := calendar.Month(from)
	for month <= c.tx.Time && (until == 0 || month < until) {
		months = append(months, month)
		_, month = calendar.Month(month)
	}
	return months
}

// lacksPrice reports whether a record of a project would be charged in an asset in which the plan has no price.
func (c *counting) lacksPrice(project uint64, s *sent, versions plan.Versions, version *plan.Version) bool {
	if c.tx.Format < 4 {
		return c.lacksPriceFormat3(s, versions, version)
	}
	of := &bill.Series{SeriesNames: bill.SeriesNames{Project: project, Resource: version.ID.Resource, Plan: s.plan}, Paths: schema.Paths{ProjectPath: s.project, ResourcePath: s.resource}}
	funds := c.timelineOf(of).During(schema.TimeRange{First: s.start, Last: s.end})
	return funds.Asset != "" && !version.HasPrice(funds.Asset)
}

package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// This file keeps the sheets in step with the lines while records are counted and voided.

// hasSheet reports whether usage of the series goes on a bill with a sheet.
func (c *counting) hasSheet(s *series) bool { return c.tx.Format >= 4 && !plan.IsUncharged(s.plan) }

func (c *counting) timelineOf(s *series) funds.Timeline {
	t, ok := c.timelines[s.planOf()]
	if !ok {
		t = funds.TimelineOf(c.tx, s.ProjectPath, s.ResourcePath, c.versions(s.resource, s.plan))
		c.timelines[s.planOf()] = t
	}
	return t
}

func (c *counting) loadBill(key schema.BillKey, paths schema.Paths) *billState {
	b := billAt(c.tx, key, paths)
	st := &billState{bill: &b, r: c.tx, all: c.versions(key.Resource, key.Plan), now: c.tx.Time}
	if t, ok := c.timelines[key.ProjectPlanKey]; ok {
		st.funds = &t
	}
	return st.read()
}

func (c *counting) storeBill(st *billState) {
	st.store(c.tx)
	c.segmented[st.bill.key] = len(st.segments) > 1
}

// fundsOfRecord returns the funds for a record on the bill of a month, and the time for which they
// were chosen. Late usage from before the first funds is paid by those of its bill.
func fundsOfRecord(t funds.Timeline, r *record) (funds.Snapshot, schema.TimeRange) {
	used := r.used()
	valid := t.During(used)
	if valid.Asset == "" && r.month != 0 {
		used = schema.TimeRange{First: r.month, Last: r.month}
		valid = t.During(used)
	}
	return funds.SnapshotOf(valid), used
}

// joinPart chooses the part of a record. It must be called before the lines change, and the caller
// stores the sheet.
func (c *counting) joinPart(s *series, version *plan.Version, r *record) *sheet {
	key := schema.BillKey{Month: r.billMonth(), ProjectPlanKey: s.planOf()}
	funds, used := fundsOfRecord(c.timelineOf(s), r)
	stored, ok := sheets.Get(c.tx, key)
	stored = stored.clone()
	stored.key = key
	r.part = stored.partFor(funds, used)
	// Most records add to lines that their part already has, and need nothing else of the bill.
	isOldBill := !ok && bills.Ref(c.tx, key) != nil
	if isOldBill || len(stored.parts) > 1 && !stored.parts[r.part].hasLinesOf(r, version) {
		st := c.loadBill(key, s.Paths)
		st.storeRests()
		c.storeBill(st)
		stored = st.sheet
		r.part = stored.partFor(funds, used)
	}
	c.joined[partKey{key, r.part}] = true
	return &stored
}

func (p *part) hasLinesOf(r *record, version *plan.Version) bool {
	return !slices.ContainsFunc(version.Metrics, func(m plan.Metric) bool { return !m.IsContinuous() && p.position(r.lineOf(&m)) < 0 })
}

// addRecord adds to a record's part by how much it raised a sum or a max. A max belongs to the first
// usage that reached it, so a record that is earlier than that of another part makes the maxima stale.
func (s *sheet) addRecord(r *record, m *plan.Metric, raised *big.Int, merged bool) {
	s.parts[r.part].add(r.lineOf(m), raised)
	for i := range s.parts {
		if m.Function == plan.Maximum && i != int(r.part) && (merged || s.parts[i].used.Last > r.key.end) {
			s.staleMaxima = true
		}
	}
}

// markStaleMaxima must be called after leaveParts, when the lines have changed.
func (c *counting) markStaleMaxima() {
	for _, key := range c.staleMaxima {
		stored, _ := sheets.Get(c.tx, key)
		stored.staleMaxima = true
		sheets.Put(c.tx.Tx, stored)
	}
	c.staleMaxima = nil
}

type partKey struct {
	bill schema.BillKey
	part uint32
}

// sealBefore must be called before the points or lines of a gauge or an interval change.
func (c *counting) sealBefore(s *series, month int64) {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.planOf()}
	if !c.hasSheet(s) || c.sealed[key] {
		return
	}
	c.sealed[key] = true
	if stored, ok := sheets.Get(c.tx, key); ok && c.continuesLastSegment(s, &stored) {
		c.segmented[key] = len(stored.segments) > 1
		return
	}
	st := c.loadBill(key, s.Paths)
	if len(st.segments) == 0 {
		st.known = c.tx.Time
	}
	c.storeBill(st)
}

// continuesLastSegment reports whether sealing would change nothing but the time, as it mostly does.
func (c *counting) continuesLastSegment(s *series, stored *sheet) bool {
	_, end := calendar.Month(stored.key.Month)
	switch {
	case len(stored.segments) == 0 || stored.hasUncharged() || stored.staleMaxima:
		return false
	case stored.sealed >= end:
		return true
	case !schema.IsSameNode(c.tx, s.ProjectPath, s.project):
		return false
	}
	t, at := c.timelineOf(s), stored.sealed
	funds := t.ForAccrual(c.versions(s.resource, s.plan), at, max(at, stored.known))
	return stored.parts[stored.segments[len(stored.segments)-1].part].has(&funds) && len(t.ChangesIn(schema.TimeRange{First: at, Last: c.tx.Time})) == 0
}

// spreadGauge adds a change of a gauge to the segments of a month that have ended. An until of 0 is for good.
func (c *counting) spreadGauge(s *series, metric string, month int64, by *big.Int, from, until int64) {
	stored, ok := c.segmentedSheet(s, month)
	if !ok {
		return
	}
	if until == 0 {
		until = schema.MaxTime
	}
	for _, w := range c.versions(s.resource, s.plan).Windows(metric, month) {
		stored.spread(lineOnBill{metric, w.Revision, 0}, by, max(from, w.From), min(until, w.To))
	}
	sheets.Put(c.tx.Tx, stored)
}

// spreadInterval is spreadGauge for an interval, which changes from the start of a record on.
func (c *counting) spreadInterval(s *series, m *plan.Metric, month int64, by *big.Int, start int64) {
	if stored, ok := c.segmentedSheet(s, month); ok {
		stored.spread(lineOnBill{m.Name, m.Revision, 0}, by, start, schema.MaxTime)
		sheets.Put(c.tx.Tx, stored)
	}
}

// segmentedSheet returns the sheet of a month if one of its segments has ended.
func (c *counting) segmentedSheet(s *series, month int64) (sheet, bool) {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.planOf()}
	if !c.segmented[key] {
		return sheet{}, false
	}
	stored, _ := sheets.Get(c.tx, key)
	return stored.clone(), true
}

// sealBillsOf brings the sheets of records up to date while these are still there, and returns the
// records as they are then.
func (c *counting) sealBillsOf(list []record) []record {
	for i, r := range list {
		if c.tx.Format < 4 || r.paid {
			continue
		}
		s := allSeries.Ref(c.tx, r.series)
		stored, ok := sheets.Get(c.tx, schema.BillKey{Month: r.billMonth(), ProjectPlanKey: s.planOf()})
		version := &c.versions(s.resource, s.plan)[r.version-1]
		hasIntervals := len(r.quantities) > len(version.Metrics)
		readsRecords := !ok || stored.hasUncharged() || stored.staleMaxima || hasIntervals
		if readsRecords || c.sealed[stored.key] {
			c.sealBefore(s, r.billMonth())
			list[i], _ = records.Get(c.tx, r.key)
		}
	}
	return list
}

// voidedOn are the voided records of one bill.
type voidedOn struct {
	key     schema.BillKey
	series  *series
	records []record
}

// leaveParts takes records out of their sheets. It must be called before the lines change.
func (c *counting) leaveParts(list []record) error {
	var changed []voidedOn
	for _, r := range list {
		s := allSeries.Ref(c.tx, r.series)
		if !c.hasSheet(s) || r.paid {
			continue
		}
		key := schema.BillKey{Month: r.billMonth(), ProjectPlanKey: s.planOf()}
		i := slices.IndexFunc(changed, func(v voidedOn) bool { return v.key == key })
		if i < 0 {
			i, changed = len(changed), append(changed, voidedOn{key: key, series: s})
		}
		changed[i].records = append(changed[i].records, r)
	}
	for _, v := range changed {
		st := c.loadBill(v.key, v.series.Paths)
		c.watchLoaded(st)
		st.shortenLanes(lessUsage)
		if err := st.takeBack(v.records); err != nil {
			return err
		}
		c.storeBill(st)
		c.stopIntervals(v.records)
	}
	for _, v := range changed {
		if stored, _ := sheets.Get(c.tx, v.key); len(stored.parts) > 1 && c.versions(v.key.Resource, v.key.Plan).HasMax() {
			c.staleMaxima = append(c.staleMaxima, v.key)
		}
	}
	return nil
}

func (c *counting) stopIntervals(voided []record) {
	for _, r := range voided {
		s := allSeries.Ref(c.tx, r.series)
		version := &c.versions(s.resource, s.plan)[r.version-1]
		for i := range version.Metrics {
			if m := &version.Metrics[i]; m.Function == plan.Interval && r.month == 0 {
				c.spreadInterval(s, m, r.billMonth(), schema.Sub(r.quantities[version.BeforeIndex(i)], r.quantities[i]), r.start)
			}
		}
	}
}

// chargeImported makes the project's present funds pay for imported usage from before its first funds.
// An allocation pays only for its own period, so without a payer such usage stays due.
func (c *counting) chargeImported() {
	for _, key := range c.bills {
		stored, _ := sheets.Get(c.tx, key)
		if !stored.hasUncharged() && (len(stored.segments) > 0 || !c.sealed[key]) {
			continue
		}
		b, _ := bills.Get(c.tx, key)
		st := c.loadBill(key, b.Paths)
		present := funds.SnapshotOf(st.timeline().At(c.tx.Time))
		present.Allocations = nil
		for i := range st.parts {
			if p := &st.parts[i]; !p.funds.IsCharged() {
				p.setFunds(present)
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
	of := &series{seriesNames: seriesNames{project: project, resource: version.ID.Resource, plan: s.plan}, Paths: schema.Paths{ProjectPath: s.project, ResourcePath: s.resource}}
	funds := c.timelineOf(of).During(schema.TimeRange{First: s.start, Last: s.end})
	return funds.Asset != "" && !version.HasPrice(funds.Asset)
}

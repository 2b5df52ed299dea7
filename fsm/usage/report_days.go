package usage

import (
	"iter"
	"math/big"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// addDays adds what was used on each day. Totals are of months, so this is worked out of the
// records, and the points of gauges.
func (b *reporting) addDays(in scope, reads *acl.History, from, until int64) error {
	if !schema.IsKept(b.v, from, b.v.Time) {
		return fault.Invalid.New("the records of %s were deleted: a report of it has no days", schema.MonthName(from))
	}
	known, err := b.seriesOf(in, reads, func(s *series, versions plan.Versions, name string) { b.addGaugeDays(s, versions, name, from, until) })
	if err != nil {
		return err
	}
	d := &days{reporting: b, from: from, until: until, greatest: make(map[totalKey]*big.Int), intervals: make(map[totalKey]*intervalDays)}
	if err := b.records(in, 0, func(r *record) {
		if s := known[r.series]; s != nil {
			d.add(r, s)
		}
	}); err != nil {
		return err
	}
	for _, one := range d.order {
		d.show(one, min(b.v.Time, schema.MaxTime-calendar.Day))
	}
	return nil
}

// seriesOf gives the series of the scope that the caller may see, and hands the gauges of each on.
func (b *reporting) seriesOf(in scope, reads *acl.History, add func(s *series, versions plan.Versions, gauge string)) (map[seriesID]*series, error) {
	known := make(map[seriesID]*series)
	for s := range in.series(b.v) {
		if !s.IsReadable(reads, s.planOf()) {
			continue
		}
		if len(known) == maxSeries {
			return nil, fault.Exhausted.New("this query looks at %d series at most: ask about a project or a resource below", maxSeries)
		}
		known[s.id] = &s
		versions := b.versions(&s)
		for _, m := range versions[len(versions)-1].Metrics {
			if m.Function == plan.Gauge {
				add(&s, versions, m.Name)
			}
		}
	}
	return known, nil
}

// records hands on the records that the scope may have, in the order of their ends for each node,
// beginning with a time.
func (b *reporting) records(in scope, from int64, add func(*record)) error {
	looked := 0
	for r := range in.allRecords(b.v, from) {
		looked++
		if looked > schema.MaxRecordsRead {
			return fault.Exhausted.New("a report by day or period looks at %d records: ask about a project or a resource below", schema.MaxRecordsRead)
		}
		add(&r)
	}
	return nil
}

func (b *reporting) addGaugeDays(s *series, versions plan.Versions, name string, from, until int64) {
	for day := from; day < min(until, b.v.Time); day += calendar.Day {
		b.day = schema.DayName(day)
		month, _ := calendar.Month(day)
		for _, w := range versions.Windows(name, month) {
			if n := ran(b.v, pointKey{s.id, name, min(w.To, day+calendar.Day, b.v.Time)}, max(w.From, day)); n.Sign() != 0 {
				b.enter(s, versions, name, w, n, 0)
			}
		}
	}
}

// days goes through the records of a report by day.
type days struct {
	*reporting
	from, until int64
	// greatest are those of maxima so far.
	greatest map[totalKey]*big.Int
	// intervals are worked out again, day by day.
	intervals map[totalKey]*intervalDays
	order     []*intervalDays
}

// intervalDays is an interval of which the days before next were added: they came to so much.
type intervalDays struct {
	refolded
	s     *series
	next  int64
	shown *big.Int
}

// add adds a record to its day. One that was late is of the day on which it came.
func (d *days) add(r *record, s *series) {
	month, over := calendar.Month(r.key.end)
	booked, day := month, r.key.end
	if r.month != 0 {
		booked, day = r.month, r.counted
	}
	versions := d.versions(s)
	version := &versions[r.version-1]
	for i := range version.Metrics {
		m, n := &version.Metrics[i], r.quantities[i]
		key := totalKey{series: s.id, month: month, metric: m.Name, revision: m.Revision}
		switch m.Function {
		case plan.Gauge:
			continue
		case plan.Interval:
			if r.month == 0 && !r.paid {
				one, ok := d.intervals[key]
				if !ok {
					one = &intervalDays{refolded{total: total{key: key, n: new(big.Int)}}, s, month, new(big.Int)}
					d.intervals[key], d.order = one, append(d.order, one)
				}
				d.show(one, r.key.end-r.key.end%calendar.Day)
				one.add(r, n, r.quantities[version.BeforeIndex(i)], month, over)
			}
			continue
		case plan.Maximum:
			if group := s.mergedWith(d.v, m, month); len(group) > 1 {
				key.series = group[0]
			}
			was := schema.ValueOrZero(d.greatest, key)
			if n.Cmp(was) <= 0 {
				continue
			}
			d.greatest[key], n = n, new(big.Int).Sub(n, was)
		}
		if d.from <= booked && booked < d.until {
			d.day = schema.DayName(day)
			d.enter(s, versions, m.Name, plan.Window{Month: booked, Revision: m.Revision}, n, totalIn(s, m, month, r.month).late)
		}
	}
}

// show adds the days of an interval until a time.
func (d *days) show(one *intervalDays, until int64) {
	_, over := calendar.Month(one.key.month)
	for ; one.next < min(until, over); one.next += calendar.Day {
		is := one.atMonth(min(one.next+calendar.Day, d.v.Time))
		if n := new(big.Int).Sub(is, one.shown); n.Sign() != 0 && d.from <= one.key.month && one.key.month < d.until {
			d.day = schema.DayName(one.next)
			d.enter(one.s, d.versions(one.s), one.key.metric, plan.Window{Month: one.key.month, Revision: one.key.revision}, n, 0)
		}
		one.shown = is
	}
}

// allRecords gives the records that the scope may have, in the order of their ends for each node,
// beginning with a time.
func (s scope) allRecords(r kv.Reader, from int64) iter.Seq[record] {
	return func(yield func(record) bool) {
		top, by := s.project, recordsByProject
		if top == "" {
			top, by = s.resource, recordsByResource
		}
		if top == "" {
			records.From(r, recordKey{end: from})(yield)
			return
		}
		for n := range tree.Subtree(r, top, "") {
			for one := range by.Scan(r, schema.NodeID(n.Born), recordKey{end: from}, false) {
				if !yield(one) {
					return
				}
			}
		}
	}
}

package usage

import (
	"math/big"
	"slices"

	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// Gauges and intervals accrue all the time, so they join parts by segments of time, and not record by record.

// segment lasts until the next one begins.
type segment struct {
	from int64
	part uint32
}

func (st *billState) continuousShares() (list []*share) {
	for i := range st.shares {
		if st.shares[i].metric.IsContinuous() {
			list = append(list, &st.shares[i])
		}
	}
	return list
}

func (st *billState) hasAccrued() bool {
	return slices.ContainsFunc(st.continuousShares(), func(s *share) bool {
		return s.metric.Function == plan.Interval || s.n.Sign() != 0 || s.rate.Sign() != 0
	})
}

// seal decides the segments up to now. Each moment gets the funds that existed then, so that it does not
// matter when this is called.
func (st *billState) seal() {
	start, end := st.month()
	if st.sealed >= end || len(st.segments) == 0 && !st.hasAccrued() {
		return
	}
	from, last := max(start, st.sealed), min(st.now, end-1)
	if len(st.segments) == 0 || st.exists(st.r) {
		for _, at := range append([]int64{from}, st.timeline().ChangesIn(schema.TimeRange{First: from, Last: last})...) {
			st.beginSegment(at, st.partAt(at, max(at, st.known)))
		}
	}
	st.widenLastPart(last)
	st.sealed = min(st.now, end)
}

// partAt returns the part for what accrues at a time, with the funds that existed at another.
func (st *billState) partAt(at, known int64) uint32 {
	return st.findPart(st.timeline().ForAccrual(st.all, at, known), schema.TimeRange{First: at, Last: at})
}

// beginSegment gives the time from at on to a part, and stores the quantities of the segment before.
func (st *billState) beginSegment(at int64, part uint32) {
	if len(st.segments) == 0 {
		st.segments = []segment{{at, part}}
		return
	}
	open := &st.segments[len(st.segments)-1]
	switch {
	case open.part == part:
	case open.from == at:
		open.part = part
	default:
		ended, used := &st.parts[open.part], schema.TimeRange{First: open.from, Last: at - 1}
		for _, s := range st.continuousShares() {
			if n := schema.Sub(st.accruedUntil(s, at), st.stored(s.onBill())); n.Sign() != 0 || !ended.funds.IsCharged() {
				ended.add(s.onBill(), n)
				ended.widen(used)
			}
		}
		if len(st.parts[part].quantities) == 0 {
			st.addUsage(part, schema.TimeRange{First: at, Last: at})
		}
		st.segments = append(st.segments, segment{at, part})
	}
}

// widenLastPart adds the last segment, up to a time, to the range of its part.
func (s *sheet) widenLastPart(last int64) {
	open := s.segments[len(s.segments)-1]
	s.parts[open.part].widen(schema.TimeRange{First: open.from, Last: max(open.from, last)})
}

// accruedUntil returns the quantity of a gauge or an interval from the start of its line until a time.
func (st *billState) accruedUntil(s *share, at int64) *big.Int {
	w := s.key.ofMonth()
	if s.metric.Function == plan.Gauge {
		w = windowOf(st.all, &s.key)
	}
	switch {
	case at <= w.From:
		return new(big.Int)
	case at >= s.until: // the rate has been the same since
		grownUntil := min(max(st.now, s.until), w.To)
		return schema.Sub(s.n, over(s.rate, at, grownUntil))
	case s.metric.Function == plan.Gauge:
		sum := new(big.Int)
		for one := range seriesByProject.Scan(st.r, schema.NodeID(s.key.Project), nil, false) {
			if one.planOf() == s.key.ProjectPlanKey {
				sum.Add(sum, ran(st.r, pointKey{one.id, s.key.metric, min(at, w.To)}, w.From))
			}
		}
		return sum
	}
	list, ok := st.records(maxTraced)
	if !ok { // the change at until is the earliest moment at which the line is known
		return st.accruedUntil(s, s.until)
	}
	sum := new(big.Int)
	for _, r := range list {
		version := &st.all[r.version-1]
		if i := metricIndex(version, s.onBill()); i >= 0 && r.month == 0 {
			sum.Add(sum, over(schema.Sub(r.quantities[i], r.quantities[version.BeforeIndex(i)]), r.start, at))
		}
	}
	return sum
}

// spread adds a change of a level, from one time until another, to the segments that have ended.
func (s *sheet) spread(line lineOnBill, level *big.Int, from, until int64) {
	for i, next := range s.segments[1:] {
		start := from
		if i > 0 {
			start = max(from, s.segments[i].from)
		}
		if n := over(level, start, min(until, next.from)); n.Sign() != 0 {
			s.addUsage(s.segments[i].part, schema.TimeRange{First: s.segments[i].from, Last: next.from - 1})
			s.parts[s.segments[i].part].add(line, n)
		}
	}
}

// segmentRange returns the time of a segment, as far as it is decided.
func (s *sheet) segmentRange(i int) (from, until int64) {
	if i+1 < len(s.segments) {
		return s.segments[i].from, s.segments[i+1].from
	}
	return s.segments[i].from, s.sealed
}

// resegment gives the time of some parts to the funds that are valid for it according to today's dates.
func (st *billState) resegment(selected []bool) {
	var next []segment
	for i, old := range st.segments {
		if !selected[old.part] {
			next = append(next, old)
			continue
		}
		from, until := st.segmentRange(i)
		for _, at := range append([]int64{from}, st.timeline().ChangesIn(schema.TimeRange{First: from, Last: until - 1})...) {
			next = append(next, segment{at, st.partAt(at, schema.MaxTime)})
		}
	}
	if len(next) == 0 {
		return
	}
	for _, s := range st.continuousShares() {
		st.forget(s.onBill())
	}
	st.segments = nil
	for _, one := range next {
		st.beginSegment(one.from, one.part)
	}
	st.widenLastPart(st.sealed - 1)
}

// forget removes a line from the quantities of all parts.
func (s *sheet) forget(line lineOnBill) {
	for i := range s.parts {
		p := &s.parts[i]
		p.quantities = slices.DeleteFunc(p.quantities, func(q lineQuantity) bool { return q.lineOnBill == line })
	}
}

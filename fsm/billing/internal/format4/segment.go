package format4

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
)

// Gauges and intervals accrue all the time, so they join parts by segments of time, and not record by record.

// Segment lasts until the next one begins.
type Segment struct {
	from int64
	Part uint32
}

func (st *State) continuousLines() (list []*bill.LineUsage) {
	for i := range st.Lines {
		if st.Lines[i].Metric.IsContinuous() {
			list = append(list, &st.Lines[i])
		}
	}
	return list
}

func (st *State) hasAccrued() bool {
	return slices.ContainsFunc(st.continuousLines(), func(s *bill.LineUsage) bool {
		return s.Metric.Function == priceplan.Interval || s.Quantity.Sign() != 0 || s.Rate.Sign() != 0
	})
}

// seal decides the segments up to now. Each moment gets the funds that existed then, so that it does not
// matter when this is called.
func (st *State) seal() {
	start, end := st.month()
	if st.Sealed >= end || len(st.Segments) == 0 && !st.hasAccrued() {
		return
	}
	from, last := max(start, st.Sealed), min(st.Now, end-1)
	if len(st.Segments) == 0 || st.Exists(st.R) {
		for _, at := range append([]int64{from}, st.Timeline().ChangesIn(schema.TimeRange{First: from, Last: last})...) {
			st.beginSegment(at, st.partAt(at, max(at, st.Known)))
		}
	}
	st.widenLastPart(last)
	st.Sealed = min(st.Now, end)
}

// partAt returns the part for what accrues at a time, with the funds that existed at another.
func (st *State) partAt(at, known int64) uint32 {
	return st.findPart(st.Timeline().ForAccrual(st.Versions, at, known), schema.TimeRange{First: at, Last: at})
}

// beginSegment assigns the time from at on to a part, and stores the quantities of the segment before.
func (st *State) beginSegment(at int64, part uint32) {
	if len(st.Segments) == 0 {
		st.Segments = []Segment{{at, part}}
		return
	}
	open := &st.Segments[len(st.Segments)-1]
	switch {
	case open.Part == part:
	case open.from == at:
		open.Part = part
	default:
		ended, used := &st.Parts[open.Part], schema.TimeRange{First: open.from, Last: at - 1}
		for _, s := range st.continuousLines() {
			if n := schema.Sub(st.accruedUntil(s, at), st.stored(s.ID())); n.Sign() != 0 || !ended.Funds.IsCharged() {
				ended.add(s.ID(), n)
				ended.widen(used)
			}
		}
		if len(st.Parts[part].quantities) == 0 {
			st.addUsage(part, schema.TimeRange{First: at, Last: at})
		}
		st.Segments = append(st.Segments, Segment{at, part})
	}
}

// widenLastPart adds the last segment, up to a time, to the range of its part.
func (b *Breakdown) widenLastPart(last int64) {
	open := b.Segments[len(b.Segments)-1]
	b.Parts[open.Part].widen(schema.TimeRange{First: open.from, Last: max(open.from, last)})
}

// accruedUntil returns the quantity of a gauge or an interval from the start of its line until a time.
func (st *State) accruedUntil(s *bill.LineUsage, at int64) *big.Int {
	w := s.Key.MonthWindow()
	if s.Metric.Function == priceplan.Gauge {
		w = bill.WindowOf(st.Versions, &s.Key)
	}
	switch {
	case at <= w.From:
		return new(big.Int)
	case at >= s.Until: // the rate has been the same since
		grownUntil := min(max(st.Now, s.Until), w.To)
		return schema.Sub(s.Quantity, bill.LevelOver(s.Rate, at, grownUntil))
	case s.Metric.Function == priceplan.Gauge:
		sum := new(big.Int)
		for one := range bill.SeriesByProject.Scan(st.R, schema.NodeID(s.Key.Project), nil, false) {
			if one.PlanKey() == s.Key.ProjectPlanKey {
				sum.Add(sum, bill.GaugeQuantity(st.R, bill.PointKey{Series: one.ID, Metric: s.Key.Metric, From: min(at, w.To)}, w.From))
			}
		}
		return sum
	}
	list, ok := st.Records(maxTraced)
	if !ok { // the change at Until is the earliest moment at which the line is known
		return st.accruedUntil(s, s.Until)
	}
	sum := new(big.Int)
	for _, r := range list {
		version := &st.Versions[r.Version-1]
		if i := metricIndex(version, s.ID()); i >= 0 && r.Month == 0 {
			sum.Add(sum, bill.LevelOver(schema.Sub(r.Quantities[i], r.Quantities[version.BeforeIndex(i)]), r.Start, at))
		}
	}
	return sum
}

// Spread adds a change of a level, from one time until another, to the segments that have ended.
func (b *Breakdown) Spread(line bill.LineID, level *big.Int, from, until int64) {
	for i, next := range b.Segments[1:] {
		start := from
		if i > 0 {
			start = max(from, b.Segments[i].from)
		}
		if n := bill.LevelOver(level, start, min(until, next.from)); n.Sign() != 0 {
			b.addUsage(b.Segments[i].Part, schema.TimeRange{First: b.Segments[i].from, Last: next.from - 1})
			b.Parts[b.Segments[i].Part].add(line, n)
		}
	}
}

// SegmentRange returns the time of a segment, as far as it is decided.
func (b *Breakdown) SegmentRange(i int) (from, until int64) {
	if i+1 < len(b.Segments) {
		return b.Segments[i].from, b.Segments[i+1].from
	}
	return b.Segments[i].from, b.Sealed
}

// resegment gives the time of some parts to the funds that are valid for it according to today's dates.
func (st *State) resegment(selected []bool) {
	var next []Segment
	for i, old := range st.Segments {
		if !selected[old.Part] {
			next = append(next, old)
			continue
		}
		from, until := st.SegmentRange(i)
		for _, at := range append([]int64{from}, st.Timeline().ChangesIn(schema.TimeRange{First: from, Last: until - 1})...) {
			next = append(next, Segment{at, st.partAt(at, schema.MaxTime)})
		}
	}
	if len(next) == 0 {
		return
	}
	for _, s := range st.continuousLines() {
		st.forget(s.ID())
	}
	st.Segments = nil
	for _, one := range next {
		st.beginSegment(one.from, one.Part)
	}
	st.widenLastPart(st.Sealed - 1)
}

// forget removes a line from the quantities of all parts.
func (b *Breakdown) forget(line bill.LineID) {
	for i := range b.Parts {
		p := &b.Parts[i]
		p.quantities = slices.DeleteFunc(p.quantities, func(q bill.LineQuantity) bool { return q.LineID == line })
	}
}

package report

import (
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
)

// This file adds the daily sums to a report. These are precomputed totals by consumer, and by place (space and
// instance). They are read in spans, each covering one month of a range of projects, and collected in grids before they
// become rows. A bill whose sums are incomplete is left to the slower code in report_parts.go.

// addSums adds the daily sums, month by month.
func (r *monthsReport) addSums() {
	r.findScope()
	for month := max(r.from, 0); month < r.until; _, month = calendar.Month(month) {
		if r.by[monthColumn] && len(r.readable) > 0 && !r.overlapsMonth(schema.MonthName(month)) {
			continue
		}
		for _, span := range r.spans {
			span.Month = month
			r.addSpan(span)
		}
		// Flushing after each month fills the page early, so that later months can be skipped.
		if r.by[monthColumn] || r.by[dayColumn] {
			r.flushGrids()
		}
	}
	r.flushGrids()
}

func (r *monthsReport) addSpan(span schema.Span) {
	for key := range daily.IncompleteBills(r.v, span) {
		r.incomplete[key] = true
	}
	read := daily.ByPlace
	if r.by[consumerColumn] {
		read = daily.ByConsumer
	}
	var group daily.Group
	var g *grid
	for stored := range read(r.v.View, span) {
		if stored.Key.Group != group {
			group = stored.Key.Group
			g = r.gridFor(&group)
		}
		if g == nil {
			continue
		}
		r.addStored(g, stored)
		if r.tallyCount >= maxTallies {
			r.flushGrids()
			g = r.gridFor(&group)
		}
	}
	if !r.by[dayColumn] && !r.isByPerson {
		r.addVoided(span)
	}
}

func (b *builder) isByPlace() bool { return b.by[spaceColumn] || b.by[instanceColumn] }

// hasPlacesOf reports whether a resource's daily sums are detailed enough for the report. They are not if the report is
// by place, and the resource has too many places to store separately.
func (b *builder) hasPlacesOf(resource uint64) bool {
	if !b.isByPlace() {
		return true
	}
	_, hasAll := daily.Places(b.v, resource)
	return hasAll
}

// isSummed reports whether a metric of a bill comes from the daily sums.
func (b *builder) isSummed(key schema.BillKey, m *priceplan.Metric) bool {
	return m.Function == priceplan.Sum && b.usesSumsOf(key)
}

func (b *builder) usesSumsOf(key schema.BillKey) bool {
	return b.usesSums && !b.incomplete[key] && b.hasPlacesOf(key.Resource)
}

func (r *monthsReport) mayBeOnPage(s *bill.Series, group *daily.Group) bool {
	if group.Late != 0 || r.after == nil && r.last == nil { // late usage has days of other months
		return true
	}
	_, end := calendar.Month(group.Month)
	return r.overlaps(r.prefixAt(s, group.Month), r.prefixAt(s, end-1))
}

// addVoided adds rows with a quantity of 0 for usage whose records have all been voided or moved.
func (r *monthsReport) addVoided(span schema.Span) {
	var previous schema.BillKey
	for e := range daily.Exceptions(r.v, span) {
		switch {
		case r.readable[e.Bill.ProjectPlanKey] == nil || !r.usesSumsOf(e.Bill):
		case !r.hasLineColumns():
			r.addVoidedSeries(e)
		case e.Bill != previous:
			r.addVoidedLines(e.Bill)
		}
		previous = e.Bill
	}
}

func (r *monthsReport) addVoidedSeries(e daily.Exception) {
	s := bill.AllSeries.Ref(r.v, e.Series)
	for t := range r.totalsOf(e) {
		if t.Quantity.Sign() == 0 {
			line := bill.LineID{Metric: t.Key.Metric, Revision: t.Key.Revision, Late: t.Key.Late}
			r.addQuantity(s, e.Bill.Month, line, new(big.Int), false, billedUsage)
		}
	}
}

func (r *monthsReport) addVoidedLines(key schema.BillKey) {
	_, end := calendar.Month(key.Month)
	for l := range linesOfProject(r.v, key.Project).nearMonths(key.Month, end) {
		if billOfLine(&l.Key) == key && l.Quantity.Sign() == 0 && r.metricOf(&l.Key).Function == priceplan.Sum {
			line := bill.LineID{Metric: l.Key.Metric, Revision: l.Key.Revision, Late: l.Key.Late}
			r.addQuantity(seriesOfLine(&l), key.Month, line, l.Quantity, false, billedUsage)
		}
	}
}

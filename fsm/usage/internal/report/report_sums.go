package report

import (
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/daily"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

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
		if r.by[monthColumn] || r.by[dayColumn] { // which lets the window exclude later months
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
	var targets []target
	for stored := range read(r.v.View, span) {
		if stored.Key.Group != group || r.cellCount >= maxCells {
			group = stored.Key.Group
			targets = r.appendTargets(targets[:0], &group)
		}
		for i := range targets {
			r.addStored(&targets[i], stored)
		}
	}
	if !r.by[dayColumn] && !r.isByPerson {
		r.addVoided(span)
	}
}

func (b *builder) isByPlace() bool { return b.by[spaceColumn] || b.by[instanceColumn] }

// hasPlacesOf reports false if the report is by place, and the sums of a resource do not keep its places apart.
func (b *builder) hasPlacesOf(resource uint64) bool {
	if !b.isByPlace() {
		return true
	}
	_, hasAll := daily.Places(b.v, resource)
	return hasAll
}

// isSummed reports whether a metric of a bill comes from the daily sums.
func (b *builder) isSummed(key schema.BillKey, m *plan.Metric) bool {
	return m.Function == plan.Sum && b.usesSumsOf(key)
}

func (b *builder) usesSumsOf(key schema.BillKey) bool {
	return b.usesSums && !b.incomplete[key] && b.hasPlacesOf(key.Resource)
}

// target says where one of the quantities of a stored row is added.
type target struct {
	metric int
	line   bill.LineID
	rate   *rate
	grid   *grid
	// skipsZero is for a gauge's late record. Its sums have no row if they are 0, except by day or with counts.
	skipsZero bool
}

// appendTargets appends none if the rows of a group do not belong on the page. Earlier targets become invalid.
func (r *monthsReport) appendTargets(targets []target, group *daily.Group) []target {
	if r.cellCount >= maxCells {
		r.flushGrids()
	}
	s := r.readable[group.ProjectPlanKey]
	if s == nil || !r.usesSumsOf(group.BillKey) || !r.mayBeOnPage(s, group) {
		return targets
	}
	versions := r.versions(s)
	skipsZero := group.Late != 0 && !r.by[dayColumn] && !r.count && len(versions.Gauges()) > 0
	for i, m := range daily.Metrics(&versions[group.Version-1]) {
		line := bill.LineID{Metric: m.Name, Revision: m.Revision, Late: group.Late}
		for _, rate := range r.ratesOf(s, group.Month, line, paidIf(group.Paid)) {
			targets = append(targets, target{metric: i, line: line, rate: rate, skipsZero: skipsZero})
		}
	}
	for i := range targets {
		t := &targets[i]
		t.grid = r.gridFor(s, group.Month, t.line, t.rate, r.count && r.countsRecords(targets, i))
	}
	return targets
}

// countsRecords reports whether the ith target of a group counts its records. They count once for each
// asset, and in a row without an asset only if they have no other.
func (r *monthsReport) countsRecords(targets []target, i int) bool {
	own := &targets[i]
	for j, other := range targets {
		if r.by[metricColumn] && other.metric != own.metric {
			continue
		}
		if j < i && other.rate.asset == own.rate.asset || own.rate.asset == "" && other.rate.asset != "" {
			return false
		}
	}
	return true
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
	for l := range linesOfProject(r.v, key.Project).near(key.Month, end) {
		if billOfLine(&l.Key) == key && l.Quantity.Sign() == 0 && r.metricOf(&l.Key).Function == plan.Sum {
			line := bill.LineID{Metric: l.Key.Metric, Revision: l.Key.Revision, Late: l.Key.Late}
			r.addQuantity(seriesOfLine(&l), key.Month, line, l.Quantity, false, billedUsage)
		}
	}
}

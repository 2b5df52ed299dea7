package report

import (
	"math/big"
	"slices"

	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/daily"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// grid has the rows that differ only in day and consumer, so that they are found without comparing names.
type grid struct {
	template row
	cells    map[cell]*sums
}

type cell struct {
	day      int64
	consumer daily.Consumer
}

// target says where one of the quantities of a stored row is added, and at which rate.
type target struct {
	quantity int
	grid     *grid
	rate     *rate
	// counts is set in one target for each grid, so that a record with several metrics counts once.
	counts bool
}

// addSums adds the daily sums of a part, for the bills whose sums are complete.
func (r *monthsReport) addSums(p *part) {
	whole := slices.Collect(daily.OfWholeProject(r.v, p.project, p.from, p.until))
	r.markSummed(p, whole)
	rows := slices.Values(whole)
	if r.by[consumerColumn] {
		rows = daily.OfProject(r.v, p.project, p.from, p.until)
	}
	var previous daily.Key
	var targets []target
	for stored := range rows {
		previous.Consumer = stored.Key.Consumer
		if stored.Key != previous {
			previous = stored.Key
			targets = r.targetsOf(p, &previous)
		}
		if !r.by[dayColumn] {
			r.addSum(targets, cell{0, stored.Key.Consumer}, r.totalOf(&stored))
			continue
		}
		for day, sum := range stored.Days() {
			r.addSum(targets, cell{day, stored.Key.Consumer}, &sum)
		}
	}
	if !r.by[dayColumn] && !r.isByPerson {
		r.addVoided(p)
	}
}

// markSummed notes the bills of a part whose daily sums can be used.
func (r *monthsReport) markSummed(p *part, whole []daily.Row) {
	unusable := r.incompleteBills(p.lines, whole)
	for i := range whole {
		key := &whole[i].Key
		// The sums of a gauge's late record have no row if they are 0, except in a report by day.
		mayLackRow := key.Late != 0 && !r.by[dayColumn] && len(r.versionsOf(key.ProjectPlanKey).Gauges()) > 0
		if mayLackRow || p.plans[key.ProjectPlanKey] == nil {
			unusable[key.BillKey] = true
		}
		r.summed[key.BillKey] = !unusable[key.BillKey]
	}
	for i := range p.lines {
		key := billOfLine(&p.lines[i].Key)
		r.summed[key] = !unusable[key]
	}
}

// isSummed reports whether a metric of a bill has been added from the daily sums.
func (b *builder) isSummed(key schema.BillKey, m *plan.Metric) bool {
	return m.Function == plan.Sum && b.summed[key]
}

func (r *monthsReport) targetsOf(p *part, key *daily.Key) (targets []target) {
	if !r.summed[key.BillKey] {
		return nil
	}
	s := p.plans[key.ProjectPlanKey]
	for i, m := range r.metricsOf(key) {
		line := bill.LineID{Metric: m.Name, Revision: m.Revision, Late: key.Late}
		for _, rate := range r.ratesOf(s, key.Month, line) {
			template := r.rowOf(s, key.Month, line, rate.asset)
			g := r.grids[template]
			if g == nil {
				g = &grid{template, make(map[cell]*sums)}
				r.grids[template] = g
			}
			isFirst := !slices.ContainsFunc(targets, func(t target) bool { return t.grid == g })
			targets = append(targets, target{i, g, rate, isFirst && r.count})
		}
	}
	return targets
}

func (r *monthsReport) addSum(targets []target, at cell, stored *daily.Sum) {
	for _, t := range targets {
		sum := r.sumsAt(t.grid, at)
		if sum == nil {
			continue
		}
		sum.add(t.rate, stored.Quantities[t.quantity])
		if t.counts {
			sum.records += stored.Records
		}
	}
}

// sumsAt returns nil for a row that cannot be on the page.
func (r *monthsReport) sumsAt(g *grid, at cell) *sums {
	sum := g.cells[at]
	if sum != nil {
		return sum
	}
	named := g.template
	named.of[consumerColumn] = r.nameOf(at.consumer)
	if r.by[dayColumn] {
		named.of[dayColumn] = r.dayName(at.day)
	}
	sum = r.sumsOf(&named)
	if sum != nil {
		g.cells[at] = sum
	}
	return sum
}

// addVoided adds rows with a quantity of 0 for usage whose records have all been voided or moved.
func (r *monthsReport) addVoided(p *part) {
	for e := range daily.Exceptions(r.v, p.project, p.from, p.until) {
		if !r.summed[e.Bill] {
			continue
		}
		s := bill.AllSeries.Ref(r.v, e.Series)
		for t := range r.totalsOf(e) {
			line := bill.LineID{Metric: t.Key.Metric, Revision: t.Key.Revision, Late: t.Key.Late}
			r.addQuantity(s, e.Bill.Month, line, new(big.Int), false)
		}
	}
}

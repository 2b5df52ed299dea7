package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/item"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// countMaximum adds a record's max to its total, line and item.
func (batch *Batch) countMaximum(s *bill.Series, m *plan.Metric, r *bill.Record, quantity *big.Int) {
	month, _ := calendar.Month(r.Key.End)
	raised := batch.addToTotal(s, m, quantity, month, r.Month, r.Paid)
	if raised.Sign() > 0 && !r.Paid && batch.mergeMax(s, m, month) {
		others := slices.DeleteFunc(slices.Clone(MergedSeries(batch.tx, s, m, month)), func(id bill.SeriesID) bool { return id == s.ID })
		reached := slices.MaxFunc(maximaOf(batch.tx, others, m, month, r.BillMonth()), (*big.Int).Cmp)
		raised = schema.Min(raised, schema.AtLeastZero(schema.Sub(quantity, reached)))
	}
	if batch.hasItems(s) && !r.Paid {
		of := item.Maximum{Line: r.LineOf(m), Instance: s.InstanceHash()}
		if batch.counterOf(s, r.BillMonth()).AddMaximum(of, r, quantity, raised) {
			batch.scheduleBill(s, r.BillMonth())
		}
	}
	if month >= batch.open || r.Month != 0 {
		return
	}
	// A record in a closed month takes over from those of its instance that later months bill, under any labels.
	isLate := func(id bill.SeriesID) bool { return batch.hasLateTotals(&bill.Series{ID: id}, m, month) }
	if isLate(s.ID) || slices.ContainsFunc(MergedSeries(batch.tx, s, m, month), isLate) {
		batch.Stale = append(batch.Stale, StaleTotal{s, m, month})
	}
}

// seriesOfMaximum returns the series whose records recountRaises needs.
func (batch *Batch) seriesOfMaximum(t StaleTotal) []bill.SeriesID {
	if !batch.hasItems(t.s) || t.m.Function != plan.Maximum {
		return nil
	}
	if merged := MergedSeries(batch.tx, t.s, t.m, t.month); merged != nil {
		return merged
	}
	return []bill.SeriesID{t.s.ID}
}

// recountRaises divides an instance's max of a month among the items of its remaining records. It must be
// called before the lines change.
func (batch *Batch) recountRaises(t StaleTotal, survivors map[bill.SeriesID][]bill.Record) {
	group := batch.seriesOfMaximum(t)
	if group == nil {
		return
	}
	var records []bill.Record
	for _, id := range group {
		records = append(records, survivors[id]...)
	}
	slices.SortFunc(records, func(a, b bill.Record) int { return a.Key.Compare(b.Key) })
	reached := new(big.Int)
	for _, billedIn := range batch.monthsBetween(t.month, 0) {
		of := item.Maximum{Line: bill.LineID{Metric: t.m.Name, Revision: t.m.Revision}, Instance: t.s.InstanceHash()}
		if billedIn != t.month {
			of.Line.Late = t.month
		}
		line := bill.LineKey{ProjectPlanKey: t.s.PlanKey(), Metric: t.m.Name, Month: billedIn, Revision: t.m.Revision, Late: of.Line.Late}
		if bill.Lines.Ref(batch.tx, line) == nil {
			continue
		}
		counter := batch.counterOf(t.s, billedIn)
		batch.WatchBill(t.s, billedIn)
		batch.scheduleBill(t.s, billedIn)
		counter.RemoveRaises(of)
		for _, r := range records {
			if _, i := batch.metricIn(t, &r); i >= 0 && !r.Paid && r.BillMonth() == billedIn {
				counter.AddRaise(of, &r, reached, r.Quantities[i])
				reached = schema.Max(reached, r.Quantities[i])
			}
		}
	}
}

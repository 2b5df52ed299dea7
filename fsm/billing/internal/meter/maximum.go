package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
)

// A maximum metric bills the highest quantity that an instance reports in a month, across all of its series (sets of
// labels). Each record's daily item is charged for its "raise": the amount by which the record increased the maximum.

// countMaximum adds a record's max to its total, line and item.
func (batch *Batch) countMaximum(s *bill.Series, m *priceplan.Metric, r *bill.Record, quantity *big.Int) {
	month, _ := calendar.Month(r.Key.End)
	raised := batch.addToTotal(s, m, quantity, month, r.Month, r.Paid)
	// If the instance has other series, only the amount above their greatest maximum is a raise.
	if raised.Sign() > 0 && !r.Paid && batch.mergeMax(s, m, month) {
		isOwn := func(id bill.SeriesID) bool { return id == s.ID }
		others := slices.DeleteFunc(slices.Clone(MergedSeries(batch.tx, s, m, month)), isOwn)
		reached := slices.MaxFunc(maximaOf(batch.tx, others, m, month, r.BillMonth()), (*big.Int).Cmp)
		raised = schema.Min(raised, schema.AtLeastZero(schema.Sub(quantity, reached)))
	}
	if batch.hasItems(s) && !r.Paid {
		maximum := item.Maximum{Line: r.LineOf(m), Instance: s.InstanceHash()}
		if batch.counterOf(s, r.BillMonth()).AddMaximum(maximum, r, quantity, raised) {
			batch.scheduleBill(s, r.BillMonth())
		}
	}
	if month >= batch.open || r.Month != 0 {
		return
	}
	// A record in a closed month can supersede late records of its instance, under any labels, that were billed in later
	// months. The maximum must then be recomputed.
	isLate := func(id bill.SeriesID) bool { return batch.hasLateTotals(&bill.Series{ID: id}, m, month) }
	if isLate(s.ID) || slices.ContainsFunc(MergedSeries(batch.tx, s, m, month), isLate) {
		batch.Stale = append(batch.Stale, StaleTotal{s, m, month})
	}
}

// seriesOfMaximum returns the series whose records recountRaises needs.
func (batch *Batch) seriesOfMaximum(total StaleTotal) []bill.SeriesID {
	if !batch.hasItems(total.series) || total.metric.Function != priceplan.Maximum {
		return nil
	}
	if merged := MergedSeries(batch.tx, total.series, total.metric, total.month); merged != nil {
		return merged
	}
	return []bill.SeriesID{total.series.ID}
}

// recountRaises divides an instance's max of a month among the items of its remaining records. It must be
// called before the lines change.
func (batch *Batch) recountRaises(stale StaleTotal, survivors map[bill.SeriesID][]bill.Record) {
	group := batch.seriesOfMaximum(stale)
	if group == nil {
		return
	}
	var records []bill.Record
	for _, id := range group {
		records = append(records, survivors[id]...)
	}
	slices.SortFunc(records, func(a, b bill.Record) int { return a.Key.Compare(b.Key) })
	reached := new(big.Int)
	for _, billedIn := range batch.monthsBetween(stale.month, 0) {
		maximum := item.Maximum{Line: bill.LineID{Metric: stale.metric.Name, Revision: stale.metric.Revision}, Instance: stale.series.InstanceHash()}
		if billedIn != stale.month {
			maximum.Line.Late = stale.month
		}
		line := bill.LineKey{ProjectPlanKey: stale.series.PlanKey(), Metric: stale.metric.Name, Month: billedIn, Revision: stale.metric.Revision, Late: maximum.Line.Late}
		if bill.Lines.Ref(batch.tx, line) == nil {
			continue
		}
		counter := batch.counterOf(stale.series, billedIn)
		batch.WatchBill(stale.series, billedIn)
		batch.scheduleBill(stale.series, billedIn)
		counter.RemoveRaises(maximum)
		for _, r := range records {
			if _, i := batch.findMetric(stale, &r); i >= 0 && !r.Paid && r.BillMonth() == billedIn {
				counter.AddRaise(maximum, &r, reached, r.Quantities[i])
				reached = schema.Max(reached, r.Quantities[i])
			}
		}
	}
}

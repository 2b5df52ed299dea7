package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
)

// A series is the usage of a plan with one set of labels (project, instance, space and consumer). A bill's line normally
// adds up the totals of its series. An adjustment corrects that sum in two cases. An instance that reports maxima of 4
// and 10 in two series is billed for 10, not 14. And a negative total of an interval counts as 0.

// adjustmentOf returns the key for a total of a series.
func adjustmentOf(s *bill.Series, t bill.TotalKey, owner [16]byte) bill.AdjustmentKey {
	return bill.AdjustmentKey{
		Bill:   schema.BillKey{Month: t.Month, ProjectPlanKey: s.PlanKey()},
		LineID: bill.LineID{Metric: t.Metric, Revision: t.Revision, Late: t.Late},
		Owner:  owner,
	}
}

// CountedQuantity returns what a total of the series adds to its line after adjustments. An instance's maximum is
// attributed to the first of its series that has the greatest value.
func CountedQuantity(r kv.Reader, s *bill.Series, t *bill.Total, m *priceplan.Metric, now int64) *big.Int {
	switch m.Function {
	case priceplan.Interval:
		floor, _ := bill.Adjustments.Get(r, adjustmentOf(s, t.Key, s.ID))
		return schema.Add(t.AtMonth(now), floor.Quantity)
	case priceplan.Maximum:
		month := bill.UsageMonth(t.Key.Month, t.Key.Late)
		if group := MergedSeries(r, s, m, month); len(group) > 1 {
			before := new(big.Int)
			if t.Key.Late != 0 {
				previous, _ := calendar.Month(t.Key.Month - 1)
				before = ownMax(r, s, group, m, month, previous)
			}
			return schema.Sub(ownMax(r, s, group, m, month, t.Key.Month), before)
		}
	}
	return t.AtMonth(now)
}

// MergedSeries returns the series of the same instance, including s, whose maxima of a month are billed as one.
func MergedSeries(r kv.Reader, s *bill.Series, m *priceplan.Metric, month int64) []bill.SeriesID {
	row, _ := bill.Adjustments.Get(r, adjustmentOf(s, TotalIn(s, m, month, 0), s.InstanceHash()))
	if !slices.Contains(row.Series, s.ID) {
		return nil
	}
	return row.Series
}

func ownMax(r kv.Reader, s *bill.Series, group []bill.SeriesID, m *priceplan.Metric, month, bookedUntil int64) *big.Int {
	maxima := maximaOf(r, group, m, month, bookedUntil)
	greatest := slices.MaxFunc(maxima, (*big.Int).Cmp)
	if group[slices.Index(maxima, greatest)] == s.ID {
		return greatest
	}
	return new(big.Int)
}

// maximaOf returns each series' maximum for a month, including late records that were billed up to bookedUntil.
func maximaOf(r kv.Reader, group []bill.SeriesID, m *priceplan.Metric, month, bookedUntil int64) (maxima schema.Amounts) {
	for _, id := range group {
		key := bill.TotalKey{Series: id, Month: bookedUntil, Metric: m.Name, Revision: m.Revision, Late: month}
		maxima = append(maxima, correctedMaximum(r, key))
	}
	return maxima
}

// adjustLineFor sets the quantity of an adjustment to n, and updates the sum of the line's adjustments, which is the row
// with a zero Owner.
func (batch *Batch) adjustLineFor(s *bill.Series, row bill.Adjustment, n *big.Int) {
	by := schema.Sub(n, row.Quantity)
	if by.Sign() == 0 {
		return
	}
	batch.WatchBill(s, row.Key.Bill.Month)
	batch.scheduleBill(s, row.Key.Bill.Month)
	row.Quantity = n
	bill.Adjustments.Put(batch.tx.Tx, row)
	row.Key.Owner = [16]byte{}
	sum, _ := bill.Adjustments.Get(batch.tx, row.Key)
	bill.Adjustments.Put(batch.tx.Tx, bill.Adjustment{Key: row.Key, Quantity: schema.Add(sum.Quantity, by)})
}

// mergeMax adjusts the line so that an instance is billed only for the greatest of its series' maxima in a month. It
// must be called when one of those maxima has changed. It reports whether the instance has several series.
func (batch *Batch) mergeMax(s *bill.Series, m *priceplan.Metric, month int64) (merged bool) {
	if batch.tx.Format < 4 || s.Instance == "" || batch.paidOnly {
		return false
	}
	owner := s.InstanceHash()
	key := adjustmentOf(s, TotalIn(s, m, month, 0), owner)
	first, _ := bill.Adjustments.Get(batch.tx, key)
	if !slices.Contains(first.Series, s.ID) {
		first = bill.Adjustment{Key: key, Quantity: first.Quantity, Series: append(slices.Clone(first.Series), s.ID)}
		bill.Adjustments.Put(batch.tx.Tx, first)
	}
	if len(first.Series) == 1 {
		return false
	}
	earlier := new(big.Int)
	for _, booked := range batch.monthsBetween(month, 0) {
		if booked != month {
			key = adjustmentOf(s, TotalIn(s, m, month, booked), owner)
		}
		maxima := maximaOf(batch.tx, first.Series, m, month, booked)
		soFar := schema.Sub(slices.MaxFunc(maxima, (*big.Int).Cmp), maxima.Sum())
		row, _ := bill.Adjustments.Get(batch.tx, key)
		row.Key = key
		batch.adjustLineFor(s, row, schema.Sub(soFar, earlier))
		earlier = soFar
	}
	return true
}

// floorInterval keeps a series whose total is negative from reducing what the others are charged. It
// must be called when the total has changed.
func (batch *Batch) floorInterval(s *bill.Series, t *bill.Total) {
	if batch.tx.Format < 4 {
		return
	}
	key := adjustmentOf(s, t.Key, s.ID)
	row, _ := bill.Adjustments.Get(batch.tx, key)
	row.Key = key
	shortfall := schema.AtLeastZero(schema.Sub(nil, t.AtMonth(t.Since)))
	batch.adjustLineFor(s, row, shortfall)
}

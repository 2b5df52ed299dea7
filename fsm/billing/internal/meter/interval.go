package meter

import (
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/proto/fault"
)

// An interval is the time-based metric of Cloud Foundry Abacus. A record states the level from its start
// on, and the level before. In the window in which it ends, it adds the difference of the two levels times
// (from - start) + (to - start). The record that started last sets the level that continues. Half the sum
// is the quantity × time of the window. Records may arrive in any order, but each must state the previous
// level correctly. A gauge has no such requirement.

// addToInterval adds a record to an interval's total for the window between from and to. newest is true if no record of
// the total started later. Among records with the same start, the one that was counted last is the newest.
func addToInterval(t *bill.Total, current, before *big.Int, start int64, newest bool, from, to int64) {
	// Compute the formula above with both terms halved: ((from - start) + (to - start)) / 2 = half - (start - from).
	half := (to - from) / 2
	t.Quantity = new(big.Int).Add(t.Quantity, LevelTimes(new(big.Int).Sub(current, before), half-(start-from)))
	if newest {
		oldLevel := t.Level
		if oldLevel == nil {
			oldLevel = new(big.Int)
		}
		t.Quantity.Sub(t.Quantity, LevelTimes(new(big.Int).Sub(current, oldLevel), half))
		t.Level, t.Since = current, start
	}
}

// LevelTimes multiplies a level by a duration, in whole milliseconds. The result may be negative.
func LevelTimes(level *big.Int, nanos int64) *big.Int {
	return new(big.Int).Mul(level, big.NewInt(nanos/schema.Millisecond))
}

// followIntervals counts all intervals of a record.
func (batch *Batch) followIntervals(s *bill.Series, version *priceplan.Version, r *bill.Record) {
	for i := range version.Metrics {
		if m := &version.Metrics[i]; m.Function == priceplan.Interval {
			current := r.Quantities[i]
			before := r.Quantities[version.BeforeIndex(i)]
			batch.addInterval(s, m, current, before, r.Start, r.BillMonth())
			batch.changeInterval(s, m, r.BillMonth(), schema.Sub(current, before), r.Start)
		}
	}
}

// addInterval counts a record of an interval in the month in which it ends.
func (batch *Batch) addInterval(s *bill.Series, m *priceplan.Metric, current, before *big.Int, start, month int64) {
	key := bill.TotalKey{Series: s.ID, Month: month, Metric: m.Name, Revision: m.Revision}
	old, ok := bill.Totals.Get(batch.tx, key)
	if !ok {
		batch.storeSeries(s)
		old = bill.Total{Key: key, Quantity: new(big.Int), Level: new(big.Int)}
	}
	from, to := calendar.Month(month)
	updated := old
	addToInterval(&updated, current, before, start, start >= old.Since, from, to)
	bill.Totals.Put(batch.tx.Tx, updated)
	batch.floorInterval(s, &updated)
	line := batch.lineAt(s, bill.LineKey{ProjectPlanKey: s.PlanKey(), Metric: m.Name, Month: month, Revision: m.Revision, Paid: false})
	line.Quantity = new(big.Int).Add(line.Quantity, new(big.Int).Sub(updated.Quantity, old.Quantity))
	line.Rate = new(big.Int).Add(line.Rate, new(big.Int).Sub(updated.Level, old.Level))
	line.Until = max(line.Until, start)
	bill.Lines.Put(batch.tx.Tx, line)
	batch.scheduleBill(s, month)
}

// intervalWarning returns a warning if a record ends more than is known to be running.
func (batch *Batch) intervalWarning(s *bill.Series, version *priceplan.Version, r *bill.Record) string {
	month, _ := calendar.Month(r.Key.End)
	for i := range version.Metrics {
		if m := &version.Metrics[i]; m.Function == priceplan.Interval {
			was, _ := bill.Totals.Get(batch.tx, TotalIn(s, m, month, 0))
			if r.Start >= was.Since && r.Quantities[version.BeforeIndex(i)].Cmp(schema.OrZero(was.Level)) > 0 {
				return fault.Phrasef("this record stops more %s than is running, which lowers the charge: send the missing start record, or void this one if it is a duplicate stop",
					m.Name).AtFormat(batch.tx.Format)
			}
		}
	}
	return ""
}

// IntervalTotal is the total of an interval that is recomputed from its records, in any order.
type IntervalTotal struct {
	bill.Total
	by command.ID
}

// Add counts a record in the window between two times.
func (f *IntervalTotal) Add(r *bill.Record, current, before *big.Int, from, to int64) {
	isCountedLater := r.Key.ID.Index > f.by.Index || r.Key.ID.Index == f.by.Index && r.Key.ID.Counter > f.by.Counter
	newest := r.Start > f.Since || r.Start == f.Since && isCountedLater
	addToInterval(&f.Total, current, before, r.Start, newest, from, to)
	if newest {
		f.by = r.Key.ID
	}
}

package meter

import (
	"math"
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// SetGauge sets the level of a gauge from a time until its next point.
func (batch *Batch) SetGauge(s *bill.Series, versions plan.Versions, metric string, level *big.Int, from int64) {
	by, until, known, replaces := level, int64(0), false, false
	for p := range bill.PointsUntil(batch.tx, bill.PointKey{Series: s.ID, Metric: metric, From: schema.MaxTime}) {
		known = true
		if p.Key.From <= from {
			by, replaces = new(big.Int).Sub(level, p.Level), p.Key.From == from
			break
		}
		until = p.Key.From
	}
	if !known {
		batch.storeSeries(s)
	}
	for month, _ := calendar.Month(from); by.Sign() != 0 && month < batch.open && (until == 0 || month < until); _, month = calendar.Month(month) {
		batch.saveClosed(s, month)
	}
	var months []int64
	if by.Sign() != 0 {
		months = batch.monthsBetween(from, until)
	}
	for _, month := range months {
		batch.sealBefore(s, month)
	}
	// The scan does not reach a point at time 0.
	if p := (bill.Point{Key: bill.PointKey{Series: s.ID, Metric: metric, From: from}, Level: level}); replaces || from <= 0 {
		bill.Points.Put(batch.tx.Tx, p)
	} else {
		bill.Points.Insert(batch.tx.Tx, p)
	}
	if by.Sign() == 0 {
		return
	}
	for _, month := range months {
		batch.WatchBill(s, month)
		batch.scheduleBill(s, month)
		batch.changeGauge(s, metric, month, by, from, until)
	}
	batch.changeGaugeLines(s, metric, versions, by, from, until)
}

// changeGaugeLines adds a change of a gauge's level to its lines, from one time until another. An until of
// 0 is open.
func (batch *Batch) changeGaugeLines(s *bill.Series, metric string, versions plan.Versions, by *big.Int, from, until int64) {
	for _, l := range batch.linesFrom(bill.LineKey{ProjectPlanKey: s.PlanKey(), Metric: metric}, versions, from, until) {
		w := bill.WindowOf(versions, &l.Key)
		if until != 0 && until < w.From {
			continue
		}
		begin := max(from, w.From)
		if until != 0 && until < w.To {
			l.Quantity = new(big.Int).Add(l.Quantity, bill.LevelOver(by, begin, until))
			l.Until = max(l.Until, until)
		} else {
			l.Quantity = new(big.Int).Sub(l.Quantity, bill.LevelOver(by, w.From, begin))
			l.Rate = new(big.Int).Add(l.Rate, by)
			l.Until = max(l.Until, begin)
		}
		l.Paths = s.Paths
		bill.Lines.Put(batch.tx.Tx, l)
	}
}

// linesFrom returns the lines of a gauge in the windows of from and until, and all that are stored
// after the first. The caller may store them, and no others.
func (batch *Batch) linesFrom(gauge bill.LineKey, versions plan.Versions, from, until int64) []bill.Line {
	first := versions.WindowAt(gauge.Metric, from)
	last := first
	if until != 0 {
		last = versions.WindowAt(gauge.Metric, until)
	}
	// Most records of a batch change the same few lines, which need no scan after the first time.
	if newest, known := batch.newestWindows[gauge]; known && newest == first && last == first {
		k := gauge
		k.Month, k.Revision = first.Month, first.Revision
		if l, ok := bill.Lines.Get(batch.tx, k); ok {
			return []bill.Line{l}
		}
	}
	found := []bill.Line{bill.GaugeLine(batch.tx, gauge, first)}
	if last != first {
		found = append(found, bill.GaugeLine(batch.tx, gauge, last))
	}
	k := gauge
	k.Month, k.Revision = math.MaxInt64, math.MaxUint32
	for l := range bill.Lines.From(batch.tx, k) {
		isOtherMetric := l.Key.ProjectPlanKey != k.ProjectPlanKey || l.Key.Metric != k.Metric
		if isOtherMetric || l.Key.Month == first.Month && l.Key.Revision <= first.Revision || l.Key.Month < first.Month {
			break
		}
		if len(found) == 1 || l.Key != found[1].Key {
			found = append(found, l)
		}
	}
	if len(found) == 1 {
		batch.newestWindows[gauge] = first
	} else {
		delete(batch.newestWindows, gauge)
	}
	return found
}

package meter

import (
	"math"
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
)

// A gauge bills a level over time, such as gigabytes stored. A point sets the level of one series (a plan and a set of
// labels) until its next point. A window is the part of a month with one revision of the metric. A line adds up a
// project's series in a window: its usage is Quantity, plus Rate for each millisecond since the window began.

// SetGauge sets the level of a gauge from a time until its next point.
func (batch *Batch) SetGauge(s *bill.Series, versions priceplan.Versions, metric string, level *big.Int, from int64) {
	change := level
	var until int64 // the time of the next point, or 0
	var hasPoints, replaces bool
	for p := range bill.PointsUntil(batch.tx, bill.PointKey{Series: s.ID, Metric: metric, From: schema.MaxTime}) {
		hasPoints = true
		if p.Key.From <= from {
			change = new(big.Int).Sub(level, p.Level)
			replaces = p.Key.From == from
			break
		}
		until = p.Key.From
	}
	if !hasPoints {
		batch.storeSeries(s)
	}
	for month, _ := calendar.Month(from); change.Sign() != 0 && month < batch.open && (until == 0 || month < until); _, month = calendar.Month(month) {
		batch.saveClosed(s, month)
	}
	var months []int64
	if change.Sign() != 0 {
		months = batch.monthsBetween(from, until)
	}
	for _, month := range months {
		batch.sealBefore(s, month)
	}
	// The scan does not reach a point at time 0.
	p := bill.Point{Key: bill.PointKey{Series: s.ID, Metric: metric, From: from}, Level: level}
	if replaces || from <= 0 {
		bill.Points.Put(batch.tx.Tx, p)
	} else {
		bill.Points.Insert(batch.tx.Tx, p)
	}
	if change.Sign() == 0 {
		return
	}
	for _, month := range months {
		batch.WatchBill(s, month)
		batch.scheduleBill(s, month)
		batch.changeGauge(s, metric, month, change, from, until)
	}
	batch.changeGaugeLines(s, metric, versions, change, from, until)
}

// changeGaugeLines adds a change of a gauge's level to its lines, from one time until another. An until of
// 0 is open.
func (batch *Batch) changeGaugeLines(s *bill.Series, metric string, versions priceplan.Versions, change *big.Int, from, until int64) {
	for _, line := range batch.linesFrom(bill.LineKey{ProjectPlanKey: s.PlanKey(), Metric: metric}, versions, from, until) {
		window := bill.WindowOf(versions, &line.Key)
		if until != 0 && until < window.From {
			continue
		}
		begin := max(from, window.From)
		// A change that ends within the window adds a fixed quantity. A change that lasts raises the rate, which applies
		// from the start of the window, so the time before the change is subtracted.
		if until != 0 && until < window.To {
			line.Quantity = new(big.Int).Add(line.Quantity, bill.LevelOver(change, begin, until))
			line.Until = max(line.Until, until)
		} else {
			line.Quantity = new(big.Int).Sub(line.Quantity, bill.LevelOver(change, window.From, begin))
			line.Rate = new(big.Int).Add(line.Rate, change)
			line.Until = max(line.Until, begin)
		}
		line.Paths = s.Paths
		bill.Lines.Put(batch.tx.Tx, line)
	}
}

// linesFrom returns a gauge's lines for the windows that contain from and until, and all stored lines after the window
// of from. The caller may store these lines, but no others, because newestWindows would become wrong.
func (batch *Batch) linesFrom(gauge bill.LineKey, versions priceplan.Versions, from, until int64) []bill.Line {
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
		isAtOrBeforeFirst := l.Key.Month == first.Month && l.Key.Revision <= first.Revision || l.Key.Month < first.Month
		if isOtherMetric || isAtOrBeforeFirst {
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

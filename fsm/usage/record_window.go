package usage

import (
	"math"
	"math/big"

	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
)

// change has a gauge differ by so much from one time until another; 0 is for good.
func (c *counting) change(s *bill.Series, metric string, versions plan.Versions, by *big.Int, from, until int64) {
	for _, l := range c.linesFrom(bill.LineKey{ProjectPlanKey: s.PlanKey(), Metric: metric}, versions, from, until) {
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
		bill.Lines.Put(c.tx.Tx, l)
	}
}

// linesFrom returns the lines of a gauge in the windows of from and until, and all that are stored
// after the first. The caller may store them, and no others.
func (c *counting) linesFrom(gauge bill.LineKey, versions plan.Versions, from, until int64) []bill.Line {
	first := versions.WindowAt(gauge.Metric, from)
	last := first
	if until != 0 {
		last = versions.WindowAt(gauge.Metric, until)
	}
	// Most records of a batch change the same few lines, which need no scan after the first time.
	if newest, known := c.newestWindows[gauge]; known && newest == first && last == first {
		k := gauge
		k.Month, k.Revision = first.Month, first.Revision
		if l, ok := bill.Lines.Get(c.tx, k); ok {
			return []bill.Line{l}
		}
	}
	found := []bill.Line{bill.GaugeLine(c.tx, gauge, first)}
	if last != first {
		found = append(found, bill.GaugeLine(c.tx, gauge, last))
	}
	k := gauge
	k.Month, k.Revision = math.MaxInt64, math.MaxUint32
	for l := range bill.Lines.From(c.tx, k) {
		if l.Key.ProjectPlanKey != k.ProjectPlanKey || l.Key.Metric != k.Metric || l.Key.Month == first.Month && l.Key.Revision <= first.Revision || l.Key.Month < first.Month {
			break
		}
		if len(found) == 1 || l.Key != found[1].Key {
			found = append(found, l)
		}
	}
	if len(found) == 1 {
		c.newestWindows[gauge] = first
	} else {
		delete(c.newestWindows, gauge)
	}
	return found
}

package usage

import (
	"math"
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// ofMonth gives the window of a line that is no gauge: its month.
func (k *lineKey) ofMonth() plan.Window {
	_, next := calendar.Month(k.month)
	return plan.Window{Month: k.month, Revision: k.revision, From: k.month, To: next}
}

// gaugeLine gives the line of a gauge in a window. Without a row, what ran before runs on.
func gaugeLine(r kv.Reader, k lineKey, w plan.Window) line {
	k.month, k.revision = w.Month, w.Revision
	for l := range lines.From(r, k) {
		switch {
		case l.key == k:
			return l
		case l.key.ProjectPlanKey == k.ProjectPlanKey && l.key.metric == k.metric:
			return line{k, l.Paths, new(big.Int), l.rate, w.From}
		}
		break
	}
	return line{key: k, n: new(big.Int), rate: new(big.Int), until: w.From}
}

// at gives the quantity of a line from the start of its window until a time. Only gauges and
// intervals grow.
func (l *line) at(nanos int64, w plan.Window) *big.Int {
	return new(big.Int).Add(l.n, over(l.rate, w.From, min(max(nanos, l.until), w.To)))
}

// over gives how much a level comes to in some time: it counts for each millisecond.
func over(level *big.Int, from, to int64) *big.Int {
	if to <= from {
		return new(big.Int)
	}
	return new(big.Int).Mul(level, big.NewInt((to-from)/schema.Millisecond))
}

// change has a gauge differ by so much from one time until another; 0 is for good.
func (c *counting) change(s *series, metric string, versions plan.Versions, by *big.Int, from, until int64) {
	for _, l := range c.linesFrom(lineKey{ProjectPlanKey: s.planOf(), metric: metric}, versions, from, until) {
		w := windowOf(versions, &l.key)
		if until != 0 && until < w.From {
			continue
		}
		begin := max(from, w.From)
		if until != 0 && until < w.To {
			l.n = new(big.Int).Add(l.n, over(by, begin, until))
			l.until = max(l.until, until)
		} else {
			l.n = new(big.Int).Sub(l.n, over(by, w.From, begin))
			l.rate = new(big.Int).Add(l.rate, by)
			l.until = max(l.until, begin)
		}
		l.Paths = s.Paths
		lines.Put(c.tx.Tx, l)
	}
}

// linesFrom returns the lines of a gauge in the windows of from and until, and all that are stored
// after the first. The caller may store them, and no others.
func (c *counting) linesFrom(gauge lineKey, versions plan.Versions, from, until int64) []line {
	first := versions.WindowAt(gauge.metric, from)
	last := first
	if until != 0 {
		last = versions.WindowAt(gauge.metric, until)
	}
	// Most records of a batch change the same few lines, which need no scan after the first time.
	if newest, known := c.newestWindows[gauge]; known && newest == first && last == first {
		k := gauge
		k.month, k.revision = first.Month, first.Revision
		if l, ok := lines.Get(c.tx, k); ok {
			return []line{l}
		}
	}
	found := []line{gaugeLine(c.tx, gauge, first)}
	if last != first {
		found = append(found, gaugeLine(c.tx, gauge, last))
	}
	k := gauge
	k.month, k.revision = math.MaxInt64, math.MaxUint32
	for l := range lines.From(c.tx, k) {
		if l.key.ProjectPlanKey != k.ProjectPlanKey || l.key.metric != k.metric || l.key.month == first.Month && l.key.revision <= first.Revision || l.key.month < first.Month {
			break
		}
		if len(found) == 1 || l.key != found[1].key {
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

// windowOf gives the window of a line.
func windowOf(versions plan.Versions, k *lineKey) plan.Window {
	for _, w := range versions.Windows(k.metric, k.month) {
		if w.Revision == k.revision {
			return w
		}
	}
	panic("usage: a line of plan " + k.Plan + " is in no window")
}

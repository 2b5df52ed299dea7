package usage

import (
	"math"
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/schema"
)

// window is a month, as far as a metric was as it is in a revision.
type window struct {
	month    int64
	revision uint32
	from, to int64
}

// windows gives those of a month, in order.
func (all versions) windows(metric string, month int64) (list []window) {
	_, next := calendar.Month(month)
	for i := range all {
		m := all[i].metric(metric)
		from, to := max(month, all[i].From), next
		if i+1 < len(all) {
			to = min(to, all[i+1].From)
		}
		if m == nil || from >= to {
			continue
		}
		if last := len(list) - 1; last >= 0 && list[last].revision == m.revision {
			list[last].to = to
			continue
		}
		list = append(list, window{month, m.revision, from, to})
	}
	return list
}

// window gives that in which a time is.
func (all versions) window(metric string, at int64) window {
	month, _ := calendar.Month(at)
	for _, w := range all.windows(metric, month) {
		if w.from <= at && at < w.to {
			return w
		}
	}
	return window{}
}

// ofMonth gives the window of a line that is no gauge: its month.
func (k *lineKey) ofMonth() window {
	_, next := calendar.Month(k.month)
	return window{k.month, k.revision, k.month, next}
}

// revision gives a metric as it was since a version.
func (all versions) revision(metric string, revision uint32) (*planVersion, *metric) {
	p := &all[revision-1]
	return p, p.metric(metric)
}

// gaugeLine gives the line of a gauge in a window. Without a row, what ran before runs on.
func gaugeLine(r kv.Reader, k lineKey, w window) line {
	k.month, k.revision = w.month, w.revision
	for l := range lines.From(r, k) {
		switch {
		case l.key == k:
			return l
		case l.key.ProjectPlanKey == k.ProjectPlanKey && l.key.metric == k.metric:
			return line{k, l.Paths, new(big.Int), l.rate, w.from}
		}
		break
	}
	return line{key: k, n: new(big.Int), rate: new(big.Int), until: w.from}
}

// at gives the quantity of a line from the start of its window until a time. Only gauges and
// intervals grow.
func (l *line) at(nanos int64, w window) *big.Int {
	return new(big.Int).Add(l.n, over(l.rate, w.from, min(max(nanos, l.until), w.to)))
}

// over gives how much a level comes to in some time: it counts for each millisecond.
func over(level *big.Int, from, to int64) *big.Int {
	if to <= from {
		return new(big.Int)
	}
	return new(big.Int).Mul(level, big.NewInt((to-from)/schema.Millisecond))
}

// change has a gauge differ by so much from one time until another; 0 is for good.
func (c *counting) change(s *series, metric string, all versions, by *big.Int, from, until int64) {
	for _, l := range c.linesFrom(lineKey{ProjectPlanKey: s.planOf(), metric: metric}, all, from, until) {
		w := all.windowOf(&l.key)
		if until != 0 && until < w.from {
			continue
		}
		begin := max(from, w.from)
		if until != 0 && until < w.to {
			l.n = new(big.Int).Add(l.n, over(by, begin, until))
			l.until = max(l.until, until)
		} else {
			l.n = new(big.Int).Sub(l.n, over(by, w.from, begin))
			l.rate = new(big.Int).Add(l.rate, by)
			l.until = max(l.until, begin)
		}
		l.Paths = s.Paths
		lines.Put(c.tx.Tx, l)
	}
}

// linesFrom returns the lines of a gauge in the windows of from and until, and all that are stored
// after the first. The caller may store them, and no others.
func (c *counting) linesFrom(gauge lineKey, all versions, from, until int64) []line {
	first := all.window(gauge.metric, from)
	last := first
	if until != 0 {
		last = all.window(gauge.metric, until)
	}
	// Most records of a batch change the same few lines, which need no scan after the first time.
	if newest, known := c.newestWindows[gauge]; known && newest == first && last == first {
		k := gauge
		k.month, k.revision = first.month, first.revision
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
		if l.key.ProjectPlanKey != k.ProjectPlanKey || l.key.metric != k.metric || l.key.month == first.month && l.key.revision <= first.revision || l.key.month < first.month {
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
func (all versions) windowOf(k *lineKey) window {
	for _, w := range all.windows(k.metric, k.month) {
		if w.revision == k.revision {
			return w
		}
	}
	panic("usage: a line of plan " + k.Plan + " is in no window")
}

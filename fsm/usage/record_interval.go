package usage

import (
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// An interval is the time-based metric of Cloud Foundry Abacus. A record says what runs from its
// start on, and what ran before. In the window in which it ends, it adds their difference times
// (from - start) + (to - start); the record that started last gives what runs on. Half the sum is
// the quantity × time of the window. It is right in any order, and only if what each record says
// of before is what the one before it said: a gauge needs no such care.

// follow counts a record of an interval in the window of the total. The newest is the one that
// started last, or came last of those that started with it.
func (t *total) follow(current, before *big.Int, start int64, newest bool, from, to int64) {
	half := (to - from) / 2
	t.n = new(big.Int).Add(t.n, times(new(big.Int).Sub(current, before), half-(start-from)))
	if newest {
		was := t.level
		if was == nil {
			was = new(big.Int)
		}
		t.n.Sub(t.n, times(new(big.Int).Sub(current, was), half))
		t.level, t.since = current, start
	}
}

// at gives what the total comes to at a time. That of an interval grows until its window ends.
func (t *total) at(nanos, from, to int64) *big.Int {
	if t.since == 0 {
		return t.n
	}
	return new(big.Int).Add(t.n, over(t.level, from, min(max(nanos, t.since), to)))
}

// atMonth is at for a total of a month.
func (t *total) atMonth(nanos int64) *big.Int {
	from, to := calendar.Month(t.key.month)
	return t.at(nanos, from, to)
}

// times gives a level × a time, which may be less than nothing.
func times(level *big.Int, nanos int64) *big.Int {
	return new(big.Int).Mul(level, big.NewInt(nanos/schema.Millisecond))
}

// followIntervals counts all intervals of a record.
func (c *counting) followIntervals(s *series, version *plan.Version, r *record) {
	for i := range version.Metrics {
		if m := &version.Metrics[i]; m.Function == plan.Interval {
			current, before := r.quantities[i], r.quantities[version.BeforeIndex(i)]
			c.follow(s, m, current, before, r.start, r.billMonth())
			c.spreadInterval(s, m, r.billMonth(), schema.Sub(current, before), r.start)
		}
	}
}

// follow counts a record of an interval in the month in which it ends.
func (c *counting) follow(s *series, m *plan.Metric, current, before *big.Int, start, month int64) {
	key := totalKey{series: s.id, month: month, metric: m.Name, revision: m.Revision}
	was, ok := totals.Get(c.tx, key)
	if !ok {
		c.begin(s)
		was = total{key: key, n: new(big.Int), level: new(big.Int)}
	}
	from, to := calendar.Month(month)
	is := was
	is.follow(current, before, start, start >= was.since, from, to)
	totals.Put(c.tx.Tx, is)
	c.floorInterval(s, &is)
	l := c.line(s, lineKey{s.planOf(), m.Name, month, m.Revision, 0, false})
	l.n = new(big.Int).Add(l.n, new(big.Int).Sub(is.n, was.n))
	l.rate = new(big.Int).Add(l.rate, new(big.Int).Sub(is.level, was.level))
	l.until = max(l.until, start)
	lines.Put(c.tx.Tx, l)
	c.touch(s, month)
}

// intervalWarning returns a warning if a record ends more than is known to be running.
func (c *counting) intervalWarning(s *series, version *plan.Version, r *record) string {
	month, _ := calendar.Month(r.key.end)
	for i := range version.Metrics {
		if m := &version.Metrics[i]; m.Function == plan.Interval {
			was, _ := totals.Get(c.tx, totalIn(s, m, month, 0))
			if r.start >= was.since && r.quantities[version.BeforeIndex(i)].Cmp(schema.OrZero(was.level)) > 0 {
				return "this record ends more " + m.Name + " than is running, which lowers the charge: send the missing start, or void it if it repeats a stop"
			}
		}
	}
	return ""
}

// refolded is the total of an interval that is worked out of records again, in any order.
type refolded struct {
	total
	by command.ID
}

func (f *refolded) add(r *record, current, before *big.Int, from, to int64) {
	newest := r.start > f.since || r.start == f.since && (r.key.id.Index > f.by.Index || r.key.id.Index == f.by.Index && r.key.id.Counter > f.by.Counter)
	f.follow(current, before, r.start, newest, from, to)
	if newest {
		f.by = r.key.id
	}
}

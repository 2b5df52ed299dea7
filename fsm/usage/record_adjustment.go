package usage

import (
	"crypto/sha256"
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// A line adds up the totals of its series. In two cases that sum is not what was used, and an adjustment
// makes up the difference: an instance whose labels change has a max in several series, and a stop
// without its start makes the total of an interval negative.

// adjustment is what is added to a line for one instance or series. The row without an owner has the sum.
type adjustment struct {
	key adjustmentKey
	n   *big.Int
	// series are those in which an instance has a max. Only the row of the usage's own month lists them.
	series []seriesID
}

func (a *adjustment) fields(f kv.Fields) kv.Fields {
	f = f.With(a.key.bill.Fields).Text(&a.key.metric).Uint32(&a.key.revision).Int(&a.key.late).Array(a.key.owner[:])
	return kv.List(schema.BigField(&a.n, f), &a.series, schema.MaxStored, func(id *seriesID, f kv.Fields) kv.Fields { return f.Array(id[:]) })
}

type adjustmentKey struct {
	bill schema.BillKey
	lineOnBill
	owner [16]byte
}

// AppendKey implements kv.Key.
func (k adjustmentKey) AppendKey(b []byte) []byte {
	b = kv.AppendUint32Key(kv.StringKey(k.metric).AppendKey(k.bill.AppendKey(b)), k.revision)
	return append(kv.AppendUint64Key(b, uint64(k.late)), k.owner[:]...)
}

var adjustments = kv.NewTable(&Schema, "usage/adjustment", (*adjustment).fields, func(a adjustment) adjustmentKey { return a.key }, 0).Filtered()

// adjustmentOf returns the key for a total of a series.
func adjustmentOf(s *series, t totalKey, owner [16]byte) adjustmentKey {
	return adjustmentKey{schema.BillKey{Month: t.month, ProjectPlanKey: s.planOf()}, lineOnBill{t.metric, t.revision, t.late}, owner}
}

func (s *series) instanceHash() [16]byte {
	hash := sha256.Sum256([]byte(s.instance))
	return [16]byte(hash[:])
}

// adjusted returns the quantity of a line, with its adjustments.
func adjusted(r kv.Reader, l *lineKey, m *plan.Metric, n *big.Int) *big.Int {
	if m.Function != plan.Maximum && m.Function != plan.Interval || l.paid {
		return n
	}
	sum, _ := adjustments.Get(r, adjustmentKey{bill: schema.BillKey{Month: l.month, ProjectPlanKey: l.ProjectPlanKey}, lineOnBill: lineOnBill{l.metric, l.revision, l.late}})
	return schema.Add(n, sum.n)
}

// counted returns what a total of the series adds to its adjusted line. The max of an instance belongs
// to the first series that has it.
func (s *series) counted(r kv.Reader, t *total, m *plan.Metric, now int64) *big.Int {
	switch m.Function {
	case plan.Interval:
		floor, _ := adjustments.Get(r, adjustmentOf(s, t.key, s.id))
		return schema.Add(t.atMonth(now), floor.n)
	case plan.Maximum:
		month := usageMonth(t.key.month, t.key.late)
		if group := s.mergedWith(r, m, month); len(group) > 1 {
			before := new(big.Int)
			if t.key.late != 0 {
				previous, _ := calendar.Month(t.key.month - 1)
				before = s.ownMax(r, group, m, month, previous)
			}
			return schema.Sub(s.ownMax(r, group, m, month, t.key.month), before)
		}
	}
	return t.atMonth(now)
}

// mergedWith returns the series whose max of a month counts once with this one's, itself included.
func (s *series) mergedWith(r kv.Reader, m *plan.Metric, month int64) []seriesID {
	row, _ := adjustments.Get(r, adjustmentOf(s, totalIn(s, m, month, 0), s.instanceHash()))
	if !slices.Contains(row.series, s.id) {
		return nil
	}
	return row.series
}

func (s *series) ownMax(r kv.Reader, group []seriesID, m *plan.Metric, month, bookedUntil int64) *big.Int {
	maxima := maximaOf(r, group, m, month, bookedUntil)
	greatest := slices.MaxFunc(maxima, (*big.Int).Cmp)
	if group[slices.Index(maxima, greatest)] == s.id {
		return greatest
	}
	return new(big.Int)
}

// maximaOf returns each series' max of a month, with what was booked of it until a later month.
func maximaOf(r kv.Reader, group []seriesID, m *plan.Metric, month, bookedUntil int64) (maxima schema.Amounts) {
	for _, id := range group {
		maxima = append(maxima, greatestOf(r, totalKey{id, bookedUntil, m.Name, m.Revision, month}))
	}
	return maxima
}

// adjustLineFor stores a row with a new quantity.
func (c *counting) adjustLineFor(s *series, row adjustment, n *big.Int) {
	by := schema.Sub(n, row.n)
	if by.Sign() == 0 {
		return
	}
	c.watch(s, row.key.bill.Month)
	c.touch(s, row.key.bill.Month)
	row.n = n
	adjustments.Put(c.tx.Tx, row)
	row.key.owner = [16]byte{}
	sum, _ := adjustments.Get(c.tx, row.key)
	adjustments.Put(c.tx.Tx, adjustment{key: row.key, n: schema.Add(sum.n, by)})
}

// mergeMax makes an instance count with the greatest of its series' maxima of a month. It must be called
// when one of them has changed, and reports whether the instance has several.
func (c *counting) mergeMax(s *series, m *plan.Metric, month int64) (merged bool) {
	if c.tx.Format < 4 || s.instance == "" || c.paidOnly {
		return false
	}
	owner := s.instanceHash()
	key := adjustmentOf(s, totalIn(s, m, month, 0), owner)
	first, _ := adjustments.Get(c.tx, key)
	if !slices.Contains(first.series, s.id) {
		first = adjustment{key, first.n, append(slices.Clone(first.series), s.id)}
		adjustments.Put(c.tx.Tx, first)
	}
	if len(first.series) == 1 {
		return false
	}
	earlier := new(big.Int)
	for _, booked := range c.monthsBetween(month, 0) {
		if booked != month {
			key = adjustmentOf(s, totalIn(s, m, month, booked), owner)
		}
		maxima := maximaOf(c.tx, first.series, m, month, booked)
		soFar := schema.Sub(slices.MaxFunc(maxima, (*big.Int).Cmp), maxima.Sum())
		row, _ := adjustments.Get(c.tx, key)
		row.key = key
		c.adjustLineFor(s, row, schema.Sub(soFar, earlier))
		earlier = soFar
	}
	return true
}

// floorInterval keeps a series whose total is negative from reducing what the others are charged. It
// must be called when the total has changed.
func (c *counting) floorInterval(s *series, t *total) {
	if c.tx.Format < 4 {
		return
	}
	key := adjustmentOf(s, t.key, s.id)
	row, _ := adjustments.Get(c.tx, key)
	row.key = key
	c.adjustLineFor(s, row, schema.AtLeastZero(schema.Sub(nil, t.atMonth(t.since))))
}

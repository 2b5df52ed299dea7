package bill

import (
	"math/big"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
)

// A series groups the usage records with the same project, plan, instance and labels. This file adds up the records of
// each series by metric and by window, which is the part of a month in which the metric is unchanged.

// Total is the quantity of a metric of a series in a window.
type Total struct {
	Key      TotalKey
	Quantity *big.Int
	// Level is the current level of an interval, and Since is when it began. Since is 0 for other metrics.
	Level *big.Int
	Since int64
}

// Fields implements [kv.Layout].
func (t *Total) Fields(f kv.Fields) kv.Fields {
	f = t.Key.Fields(f)
	f = schema.BigField(&t.Quantity, f)
	if f.End(t.Since == 0) {
		return f
	}
	return schema.BigField(&t.Level, f).Int(&t.Since)
}

// TotalKey identifies a window of a series' metric: the part of a month in which one revision applied.
type TotalKey struct {
	Series   SeriesID
	Month    int64
	Metric   string
	Revision uint32
	// Late is the month of the usage if that month was already closed, and otherwise 0.
	Late int64
}

// Fields implements [kv.Layout].
func (k *TotalKey) Fields(f kv.Fields) kv.Fields {
	return f.Array(k.Series[:]).Int(&k.Month).Text(&k.Metric).Uint32(&k.Revision).Int(&k.Late)
}

// AppendKey implements kv.Key.
func (k TotalKey) AppendKey(b []byte) []byte {
	b = kv.StringKey(k.Metric).AppendKey(kv.AppendUint64Key(k.Series.AppendKey(b), uint64(k.Month)))
	return kv.AppendUint64Key(kv.AppendUint32Key(b, k.Revision), uint64(k.Late))
}

// Totals has the sums, maxima and intervals of each series.
var Totals = kv.NewTable(&schema.Tables, "usage/total", (*Total).Fields,
	func(t Total) TotalKey { return t.Key }, 0)

// At returns the total's quantity at the time nanos, in the window that lasts from from until to. An interval is a
// metric that accrues its Level for each millisecond, so its total grows until the window ends.
func (t *Total) At(nanos, from, to int64) *big.Int {
	if t.Since == 0 {
		return t.Quantity
	}
	return new(big.Int).Add(t.Quantity, LevelOver(t.Level, from, min(max(nanos, t.Since), to)))
}

// AtMonth is At for a total of a month.
func (t *Total) AtMonth(nanos int64) *big.Int {
	from, to := calendar.Month(t.Key.Month)
	return t.At(nanos, from, to)
}

// IsLateMax reports whether a quantity is a max that was reported late. The month in which it counts
// depends on the order in which the records arrived.
func IsLateMax(m *priceplan.Metric, late int64) bool {
	return m.Function == priceplan.Maximum && late != 0
}

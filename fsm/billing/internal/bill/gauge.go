package bill

import (
	"iter"
	"math/big"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

// A gauge is a metric that charges for a level over time, such as the size of a disk. The levels of each series (the
// records with the same instance and labels) are stored as points. A line adds up the usage of all series of a project
// in one window, which is the part of a month in which the metric is unchanged.

// Point is a level of a gauge, from a time until that of the next point.
type Point struct {
	Key   PointKey
	Level *big.Int
}

// Fields implements [kv.Layout].
func (p *Point) Fields(f kv.Fields) kv.Fields {
	f = f.Array(p.Key.Series[:]).Text(&p.Key.Metric).Int(&p.Key.From)
	return schema.BigField(&p.Level, f)
}

// PointKey names a gauge of a series, and a time.
type PointKey struct {
	Series SeriesID
	Metric string
	From   int64
}

// AppendKey implements kv.Key. The newest is first.
func (k PointKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.StringKey(k.Metric).AppendKey(k.Series.AppendKey(b)), ^uint64(k.From))
}

// Points has the levels of each gauge.
var Points = kv.NewTable(&schema.Tables, "usage/point", (*Point).Fields,
	func(p Point) PointKey { return p.Key }, 0)

// PointsUntil returns the points of a gauge at or before k.From, newest first.
func PointsUntil(r kv.Reader, k PointKey) iter.Seq[Point] {
	return Points.Between(r, k, PointKey{k.Series, k.Metric, 0}) // none is at 0
}

// LevelAt returns the newest point of a gauge that is not after a time.
func LevelAt(r kv.Reader, k PointKey) (p Point, ok bool) {
	for p := range PointsUntil(r, k) {
		return p, true
	}
	return p, false
}

// GaugeQuantity returns the quantity that a gauge accrued between from and k.From, as level × milliseconds.
func GaugeQuantity(r kv.Reader, k PointKey, from int64) *big.Int {
	sum, until := new(big.Int), k.From
	for p := range PointsUntil(r, k) {
		if until <= from {
			break
		}
		sum.Add(sum, LevelOver(p.Level, max(p.Key.From, from), until))
		until = p.Key.From
	}
	return sum
}

// LevelOver returns a level multiplied by the milliseconds between two times.
func LevelOver(level *big.Int, from, to int64) *big.Int {
	if to <= from {
		return new(big.Int)
	}
	return new(big.Int).Mul(level, big.NewInt((to-from)/schema.Millisecond))
}

// GaugeLine returns the line of a gauge in a window. If the window has no stored line, the level has not changed, so
// GaugeLine returns a line that continues the Rate of the latest earlier line, or a Rate of 0 if there is none.
func GaugeLine(r kv.Reader, k LineKey, w priceplan.Window) Line {
	k.Month, k.Revision = w.Month, w.Revision
	for l := range Lines.From(r, k) {
		switch {
		case l.Key == k:
			return l
		case l.Key.ProjectPlanKey == k.ProjectPlanKey && l.Key.Metric == k.Metric:
			return Line{Key: k, Paths: l.Paths, Quantity: new(big.Int), Rate: l.Rate, Until: w.From}
		}
		break
	}
	return Line{Key: k, Quantity: new(big.Int), Rate: new(big.Int), Until: w.From}
}

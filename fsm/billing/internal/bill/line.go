package bill

import (
	"math/big"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
)

// Line is a project's total usage of one metric, over all instances, in one window. A window is the part of a month in
// which one revision of the metric applies, so a change of price starts a new line.
type Line struct {
	Key LineKey
	schema.Paths
	// The usage of a gauge is Quantity, plus Rate for each millisecond of the window. Sums and maxima have no Rate.
	Quantity, Rate *big.Int
	// Until is the time of a gauge's last change. The line cannot tell its quantity at an earlier time.
	Until int64
	// Corrected is for a line with Key.Paid. It has the usage that was bought at corrected prices.
	Corrected []CorrectedUsage
}

// Fields implements [kv.Layout].
func (l *Line) Fields(f kv.Fields) kv.Fields {
	f = f.With(l.Key.ProjectPlanKey.Fields).Text(&l.Key.Metric).Int(&l.Key.Month).Uint32(&l.Key.Revision).Int(&l.Key.Late)
	f = f.Bool(&l.Key.Paid).Path(&l.ProjectPath, &l.ResourcePath)
	f = schema.BigField(&l.Quantity, f)
	f = schema.BigField(&l.Rate, f).Int(&l.Until)
	if f.End(len(l.Corrected) == 0) {
		return f
	}
	return kv.List(f, &l.Corrected, schema.MaxPrices, (*CorrectedUsage).fields)
}

// LineKey names a project's plan, and a window of one of its metrics.
type LineKey struct {
	schema.ProjectPlanKey
	Metric   string
	Month    int64
	Revision uint32
	// Late is the month of the usage if that month was closed and the usage is billed in Month. Otherwise it is 0.
	Late int64
	// Paid is set if another domain, such as jobs, charges for the usage itself. No bill includes such a line.
	Paid bool
}

// AppendKey implements kv.Key. The newest window is first.
func (k LineKey) AppendKey(b []byte) []byte {
	b = kv.AppendUint64Key(kv.StringKey(k.Metric).AppendKey(k.ProjectPlanKey.AppendKey(b)), ^uint64(k.Month))
	b = kv.AppendUint64Key(kv.AppendUint32Key(b, ^k.Revision), uint64(k.Late))
	return kv.AppendBool(b, k.Paid)
}

var (
	// Lines has the usage of each project.
	Lines = kv.NewTable(&schema.Tables, "usage/line", (*Line).Fields,
		func(l Line) LineKey { return l.Key }, 0)

	// LinesByResource finds the lines of a resource.
	LinesByResource = kv.NewIndex(&schema.Tables, Lines, "usage/line_by_resource",
		func(l Line, add func(schema.NodeID)) { add(schema.NodeID(l.Key.Resource)) })
)

// LineID identifies a line among those of one bill.
type LineID struct {
	Metric   string
	Revision uint32
	Late     int64
}

// LineQuantity is some of the quantity of a line.
type LineQuantity struct {
	LineID
	Quantity *big.Int
}

// MonthWindow returns the window of a line that is not a gauge, which is its whole month.
func (k *LineKey) MonthWindow() priceplan.Window {
	_, next := calendar.Month(k.Month)
	return priceplan.Window{Month: k.Month, Revision: k.Revision, From: k.Month, To: next}
}

// At returns the quantity of a line from the start of its window until a time. Only gauges and
// intervals grow.
func (l *Line) At(nanos int64, w priceplan.Window) *big.Int {
	return new(big.Int).Add(l.Quantity, LevelOver(l.Rate, w.From, min(max(nanos, l.Until), w.To)))
}

// WindowOf returns the window of a line.
func WindowOf(versions priceplan.Versions, k *LineKey) priceplan.Window {
	for _, w := range versions.Windows(k.Metric, k.Month) {
		if w.Revision == k.Revision {
			return w
		}
	}
	panic("usage: a line of plan " + k.Plan + " is in no window")
}

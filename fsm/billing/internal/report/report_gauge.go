package report

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/core/calendar"
)

// This file adds gauges to a report. A gauge is a metric whose level, such as disk space, accrues usage over time. A
// point stores one change of the level, and a line stores a project's total for one window. A window is the part of a
// month in which one revision of the metric applies.

// gaugeMonths names a gauge of a plan, and some months.
type gaugeMonths struct {
	resource     uint64
	plan, metric string
	from, until  int64
}

// windowsOf returns the windows of a gauge in the months that have begun, newest first like lines and points.
// All projects share the result.
func (b *builder) windowsOf(s *bill.Series, name string, from, until int64) []priceplan.Window {
	key := gaugeMonths{s.Resource, s.Plan, name, from, until}
	windows, ok := b.gaugeWindows[key]
	if ok {
		return windows
	}
	versions := b.versions(s)
	for month := from; month < until && month <= b.v.Time; _, month = calendar.Month(month) {
		windows = append(windows, versions.Windows(name, month)...)
	}
	slices.Reverse(windows)
	b.gaugeWindows[key] = windows
	return windows
}

// addGaugeLines adds a whole project's usage of a gauge. It is equivalent to calling bill.GaugeLine for each window,
// but needs only one scan.
func (b *builder) addGaugeLines(s *bill.Series, name string, from, until int64) {
	windows := b.windowsOf(s, name, from, until)
	for l := range bill.Lines.From(b.v, bill.LineKey{ProjectPlanKey: s.PlanKey(), Metric: name, Month: until - 1}) {
		if len(windows) == 0 || l.Key.ProjectPlanKey != s.PlanKey() || l.Key.Metric != name {
			return
		}
		for len(windows) > 0 && !isNewer(&l.Key, windows[0]) {
			w := windows[0]
			windows = windows[1:]
			windowLine := l
			if l.Key != (bill.LineKey{ProjectPlanKey: s.PlanKey(), Metric: name, Month: w.Month, Revision: w.Revision}) {
				// The window has no line of its own, so the gauge continues at the rate of the older line.
				windowLine = bill.Line{Quantity: new(big.Int), Rate: l.Rate, Until: w.From}
			}
			b.addGaugeQuantity(s, name, w, windowLine.At(b.v.Time, w))
		}
	}
}

func isNewer(line *bill.LineKey, w priceplan.Window) bool {
	return line.Month > w.Month || line.Month == w.Month && line.Revision > w.Revision
}

// addGaugePoints adds the usage of a gauge by one series in the given windows, which must be ordered newest first.
func (b *builder) addGaugePoints(s *bill.Series, name string, windows []priceplan.Window) {
	if len(windows) == 0 {
		return
	}
	until := min(windows[0].To, b.v.Time)
	sum := new(big.Int)
	for p := range bill.PointsUntil(b.v, bill.PointKey{Series: s.ID, Metric: name, From: until}) {
		for p.Key.From <= windows[0].From {
			w := windows[0]
			b.addGaugeQuantity(s, name, w, sum.Add(sum, bill.LevelOver(p.Level, w.From, min(until, w.To))))
			sum = new(big.Int)
			windows = windows[1:]
			if len(windows) == 0 {
				return
			}
		}
		sum.Add(sum, bill.LevelOver(p.Level, p.Key.From, min(until, windows[0].To)))
		until = p.Key.From
	}
	b.addGaugeQuantity(s, name, windows[0], sum)
}

func (b *builder) addGaugeDays(s *bill.Series, name string, from, until int64) {
	var days []priceplan.Window
	for _, w := range b.windowsOf(s, name, from, until) {
		for end := min(w.To, b.v.Time); end > w.From; {
			start := max(w.From, calendar.NextDay(end-1)-calendar.Day)
			days = append(days, priceplan.Window{Month: w.Month, Revision: w.Revision, From: start, To: end})
			end = start
		}
	}
	b.addGaugePoints(s, name, days)
}

func (b *builder) addGaugeQuantity(s *bill.Series, name string, w priceplan.Window, n *big.Int) {
	if n.Sign() == 0 {
		return
	}
	if b.by[dayColumn] {
		b.day = b.dayName(w.From)
	}
	b.addUnlessSummed(s, b.versions(s), name, w, n, 0, billedUsage)
}

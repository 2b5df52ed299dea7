package item

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/fill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
)

// Gauges and intervals are metrics that bill a level over time, such as gigabytes stored. They accrue continuously, so
// they are assigned to items by stretches of time instead of record by record. A line is a bill's total for one metric.
// To seal the stretches is to fix their boundaries and funds up to the current time.

// Stretch is a day, or a part of one with the same funds. It lasts until the next begins. Its item is
// stored only once it has usage.
type Stretch struct {
	From int64
	// Part and Funds are the Key.Part and the Funds of the stretch's item.
	Part, Funds uint32
}

func (s *Stretch) fields(f kv.Fields) kv.Fields {
	return f.Int(&s.From).Uint32(&s.Part).Uint32(&s.Funds)
}

func (header *Header) emptyItemOf(stretch int) Item {
	s := header.Stretches[stretch]
	return Item{
		Key:   Key{Bill: header.Key, Part: s.Part, Kind: Accrued, LastDay: dayOf(s.From), FirstDay: dayOf(s.From), Serial: uint32(stretch)},
		Funds: s.Funds,
		Time:  schema.TimeRange{First: s.From, Last: s.From},
	}
}

// StretchItem returns the item of a stretch.
func (b *Bill) StretchItem(stretch int) *Item {
	empty := b.emptyItemOf(stretch)
	if it := b.Find(empty.Key); it != nil {
		return it
	}
	return b.Add(empty)
}

// Accrual returns what a level accrues between two times. It rounds each to the millisecond, so that the
// accruals of adjacent periods add up.
func Accrual(level *big.Int, from, until int64) *big.Int {
	return bill.LevelOver(level, from-from%schema.Millisecond, until)
}

// loadStretches creates the items of the stretches, and adds the levels that were reported late.
func (b *Bill) loadStretches() {
	var levels Quantities
	for i := range b.Stretches {
		it := b.StretchItem(i)
		for _, level := range levels {
			if level.Quantity.Sign() != 0 && i+1 < len(b.Stretches) {
				it.Quantities.Add(level.LineID, Accrual(level.Quantity, b.Stretches[i].From, b.Stretches[i+1].From))
			}
		}
		for _, change := range it.levels {
			levels.Add(change.LineID, change.Quantity)
		}
		it.levels = nil
	}
}

func (b *Bill) hasAccrued() bool {
	return slices.ContainsFunc(b.Lines, func(line bill.LineUsage) bool {
		return line.Metric.Function == priceplan.Interval ||
			line.Metric.Function == priceplan.Gauge && (line.Quantity.Sign() != 0 || line.Rate.Sign() != 0)
	})
}

// undecidedTimes returns the times up to now at which a stretch may have to begin.
func (header *Header) undecidedTimes(timeline funds.Timeline, now int64) []int64 {
	start, end := calendar.Month(header.Key.Month)
	from, last := max(start, header.Sealed), min(now, end-1)
	if from > last {
		return nil
	}
	times := append(timeline.ChangesIn(schema.TimeRange{First: from, Last: last}), from)
	for midnight := calendar.NextDay(from); midnight <= last; midnight += calendar.Day {
		times = append(times, midnight)
	}
	slices.Sort(times)
	return slices.Compact(times)
}

// continuesAt reports whether the last stretch goes on at a time with some funds.
func (header *Header) continuesAt(at int64, validFunds *funds.Snapshot) bool {
	if len(header.Stretches) == 0 {
		return false
	}
	last := header.Stretches[len(header.Stretches)-1]
	return dayOf(last.From) == dayOf(at) && header.Funds[last.Funds].matches(validFunds)
}

// sealStretches creates the stretches up to now. Each stretch gets the funds that existed when it began, so the result
// does not depend on when this is called.
func (b *Bill) sealStretches() {
	_, end := calendar.Month(b.Key.Month)
	if b.Sealed >= end || len(b.Stretches) > 0 && !b.Row.Exists(b.r) {
		return
	}
	firstOpen := max(0, len(b.Stretches)-1)
	for _, at := range b.undecidedTimes(b.timeline(), b.now) {
		position := b.addFunds(b.timeline().ForAccrual(b.Versions, at, max(at, b.Known)))
		if !b.continuesAt(at, &b.Funds[position].Snapshot) {
			b.Stretches = append(b.Stretches, Stretch{From: at, Part: NoPart, Funds: position})
			b.StretchItem(len(b.Stretches) - 1)
		}
	}
	b.Sealed = min(b.now, end)
	for i := range b.Lines {
		if b.Lines[i].Metric.IsContinuous() && firstOpen+1 < len(b.Stretches) {
			b.endStretches(&b.Lines[i], firstOpen)
		}
	}
}

// endStretches assigns a line's quantity to each stretch that has ended, starting at the index first.
func (b *Bill) endStretches(line *bill.LineUsage, first int) {
	assigned := b.quantityOf(line.ID())
	for i, accrued := range b.AccruedBefore(line, b.Stretches[first+1:]) {
		if accrued.Cmp(assigned) != 0 {
			b.StretchItem(first+i).Quantities.Add(line.ID(), schema.Sub(accrued, assigned))
		}
		assigned = accrued
	}
}

// AccruedBefore returns the quantity that a line had at the start of each stretch. An interval is known only
// from its last change on.
func (b *Bill) AccruedBefore(line *bill.LineUsage, stretches []Stretch) schema.Amounts {
	window := line.Key.MonthWindow()
	if line.Metric.Function == priceplan.Gauge {
		window = bill.WindowOf(b.Versions, &line.Key)
		if len(stretches) > 0 && max(stretches[0].From, window.From) < line.Until {
			return b.addUpPoints(line, window, stretches)
		}
	}
	var accrued schema.Amounts
	grownUntil := min(max(b.now, line.Until), window.To)
	for _, s := range stretches {
		since := Accrual(line.Rate, max(s.From, line.Until, window.From), grownUntil)
		accrued = append(accrued, schema.Sub(line.Quantity, since))
	}
	return accrued
}

// addUpPoints is AccruedBefore for a gauge whose rate has changed since the first stretch began.
func (b *Bill) addUpPoints(line *bill.LineUsage, window priceplan.Window, stretches []Stretch) schema.Amounts {
	// A change of a level adds what it accrues until the next stretch, and from there on raises the rate.
	accrued := fill.Zeros(len(stretches))
	rates := fill.Zeros(len(stretches))
	change := func(by *big.Int, at int64) {
		if next := slices.IndexFunc(stretches, func(s Stretch) bool { return s.From > at }); next >= 0 {
			accrued[next] = schema.Add(accrued[next], Accrual(by, at, stretches[next].From))
			rates[next] = schema.Add(rates[next], by)
		}
	}
	for series := range bill.SeriesByProject.Scan(b.r, schema.NodeID(b.Key.Project), nil, false) {
		if series.PlanKey() != b.Key.ProjectPlanKey {
			continue
		}
		until := window.To
		for p := range bill.PointsUntil(b.r, bill.PointKey{Series: series.ID, Metric: line.Key.Metric, From: until}) {
			from := max(p.Key.From, window.From)
			change(p.Level, from)
			change(schema.Sub(nil, p.Level), until)
			if from == window.From {
				break
			}
			until = from
		}
	}
	for i := 1; i < len(stretches); i++ {
		earlier := schema.Add(accrued[i-1], Accrual(rates[i-1], stretches[i-1].From, stretches[i].From))
		accrued[i] = schema.Add(accrued[i], earlier)
		rates[i] = schema.Add(rates[i], rates[i-1])
	}
	return accrued
}

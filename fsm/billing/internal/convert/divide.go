package convert

import (
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
)

// recordsPerStep is how many of a project's records one call of Divide reads.
const recordsPerStep = 2000

// division is the second stage of converting a format 4 bill. The first stage put all usage of each part (the usage with
// the same funds) into one Undivided item. A division moves that usage to daily items of the same part, so that each
// part keeps its quantities and its cost.
type division struct {
	*item.Bill
	tx  *command.Tx
	old format4.Breakdown
}

// Divide performs one step of dividing a converted bill by days, and reports whether the division is complete.
func Divide(tx *command.Tx, row *bill.Bill, versions priceplan.Versions) (finished bool) {
	if !item.HeaderOf(tx, row.Key).IsDividing {
		return true
	}
	d := &division{Bill: item.Load(tx, row, versions, tx.Time), tx: tx}
	d.old, _ = format4.Breakdowns.Get(tx, row.Key)
	if d.moveNextRecords() {
		d.moveGauges()
		d.narrowUndivided()
		d.IsDividing = false
		d.DividedUntil = bill.RecordKey{End: schema.MaxTime}
		format4.Breakdowns.Delete(tx.Tx, row.Key)
	}
	d.spreadCovers()
	d.Store(tx)
	return !d.IsDividing
}

func (d *division) moveQuantity(to *item.Item, line bill.LineID, n *big.Int) {
	if n.Sign() != 0 {
		to.Quantities.Add(line, n)
		d.Find(undividedKey(d.Bill, to.Key.Part)).Quantities.Add(line, schema.Sub(nil, n))
	}
}

// moveNextRecords moves the usage of the next records, and reports whether it has reached the last record.
func (d *division) moveNextRecords() bool {
	first, end := calendar.Month(d.Key.Month)
	for _, line := range d.Lines {
		first = min(first, bill.UsageMonth(line.Key.Month, line.Key.Late))
	}
	after := d.DividedUntil
	if after.End < first {
		after = bill.RecordKey{End: first}
	}
	var next []bill.Record
	for r := range bill.RecordsByProject.Scan(d.tx, schema.NodeID(d.Key.Project), after, false) {
		if r.Key.End >= end || len(next) == recordsPerStep {
			break
		}
		next = append(next, r)
	}
	for _, r := range next {
		d.DividedUntil = r.Key
		// Skip records that were counted into an item directly, were paid without a bill, or belong to another bill.
		if r.Item != 0 || r.Paid || r.Seen.Resource != d.Key.Resource || r.BillMonth() != d.Key.Month {
			continue
		}
		if series := bill.AllSeries.Ref(d.tx, r.Series); series.Plan == d.Key.Plan {
			d.moveRecord(&r, series)
		}
	}
	return len(next) < recordsPerStep
}

func (d *division) moveRecord(r *bill.Record, series *bill.Series) {
	version := &d.Versions[r.Version-1]
	for i := range version.Metrics {
		m, quantity := &version.Metrics[i], r.Quantities[i]
		switch {
		case m.Function == priceplan.Interval && r.Month == 0:
			d.moveInterval(r.LineOf(m), schema.Sub(quantity, r.Quantities[version.BeforeIndex(i)]), r.Start)
		case m.IsContinuous() || !r.JoinsPart(version):
		case m.Function == priceplan.Sum:
			d.moveQuantity(d.itemOf(r), r.LineOf(m), quantity)
		default:
			d.moveMaximum(r, item.Maximum{Line: r.LineOf(m), Instance: series.InstanceHash()}, quantity)
		}
	}
}

func (d *division) itemOf(r *bill.Record) *item.Item {
	key := d.DailyKey(r)
	it := d.Find(key)
	if it == nil {
		it = d.Add(item.Item{Key: key, Funds: d.Find(undividedKey(d.Bill, r.Part)).Funds, Time: r.Used()})
	}
	it.AddTime(r)
	return it
}

// moveMaximum gives a record's item the amount by which the record raised a maximum. The maximum of a late record stays
// undivided, because it depends on the closed month.
func (d *division) moveMaximum(r *bill.Record, maximum item.Maximum, quantity *big.Int) {
	it := d.itemOf(r)
	before := item.MaximumBefore(d.tx, d.Key, maximum, r.Key)
	if r.Month == 0 && quantity.Cmp(before) > 0 {
		item.PutRaise(d.tx, it.Key, maximum, r, before, quantity)
		d.moveQuantity(it, maximum.Line, schema.Sub(quantity, before))
	}
}

// moveInterval spreads a change of an interval's level over the stretches (days or parts of days) after the change.
func (d *division) moveInterval(line bill.LineID, level *big.Int, from int64) {
	for i, s := range d.Stretches {
		until := d.old.Sealed
		if i+1 < len(d.Stretches) {
			until = min(until, d.Stretches[i+1].From)
		}
		if s.Part != item.NoPart && from < until {
			d.moveQuantity(d.StretchItem(i), line, item.Accrual(level, from, until))
			from = until
		}
	}
}

func (d *division) moveGauges() {
	for _, line := range d.Lines {
		if line.Metric.Function != priceplan.Gauge || len(d.Stretches) == 0 {
			continue
		}
		accrued := append(d.AccruedBefore(&line, d.Stretches), line.Quantity)
		for i, s := range d.Stretches {
			if s.Part != item.NoPart {
				it := d.StretchItem(i)
				inStretch := schema.Sub(accrued[i+1], accrued[i])
				d.moveQuantity(it, line.ID(), schema.Sub(inStretch, it.Quantities.Of(line.ID())))
			}
		}
	}
}

// narrowUndivided ends the period of each Undivided item with the last month of which it still has usage.
func (d *division) narrowUndivided() {
	for part := range d.old.Parts {
		it := d.Find(undividedKey(d.Bill, uint32(part)))
		var end int64
		for _, q := range it.Quantities {
			if q.Quantity.Sign() != 0 {
				_, monthEnd := calendar.Month(bill.UsageMonth(d.Key.Month, q.Late))
				end = max(end, monthEnd)
			}
		}
		if end > it.Time.First {
			it.Time.Last = min(it.Time.Last, end-1)
		}
	}
}

package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/proto/fault"
)

// A maximum or an interval cannot be corrected by subtracting a removed record. This file recomputes such totals from
// the "survivors": the remaining records of the same series (plan and labels) and month.

// StaleTotal is a max or an interval that must be computed again from the records of its month.
type StaleTotal struct {
	series *bill.Series
	metric *priceplan.Metric
	month  int64
}

// Recount reads the records of each project and month once, and recomputes the totals.
func (batch *Batch) Recount(stale []StaleTotal) error {
	read := 0
	for len(stale) > 0 {
		project, month := stale[0].series.Project, stale[0].month
		isSameMonth := func(total StaleTotal) bool { return total.series.Project == project && total.month == month }
		survivors := make(map[bill.SeriesID][]bill.Record)
		for _, total := range stale {
			survivors[total.series.ID] = nil
			for _, id := range batch.seriesOfMaximum(total) {
				survivors[id] = nil
			}
		}
		_, monthEnd := calendar.Month(month)
		for r := range bill.RecordsByProject.Scan(batch.tx, schema.NodeID(project), bill.RecordKey{End: month}, false) {
			if r.Key.End >= monthEnd {
				break
			}
			read++
			if read > schema.MaxRecordsRead {
				return fault.Exhausted.New("cannot recompute a max or interval metric: the project has too many records in that month (one call can read at most %d)",
					schema.MaxRecordsRead)
			}
			if list, wanted := survivors[r.Series]; wanted {
				survivors[r.Series] = append(list, r)
			}
		}
		done := make(map[bill.TotalKey]bool)
		for _, total := range stale {
			key := TotalIn(total.series, total.metric, month, 0)
			if !isSameMonth(total) || done[key] {
				continue
			}
			done[key] = true
			if total.metric.Function == priceplan.Maximum {
				batch.recountRaises(total, survivors)
				batch.recountMax(total, survivors[total.series.ID])
			} else {
				batch.recountInterval(total, survivors[total.series.ID])
			}
		}
		stale = slices.DeleteFunc(stale, isSameMonth)
	}
	return nil
}

// findMetric returns a record's plan and the position of the total's metric in it, or -1.
func (batch *Batch) findMetric(total StaleTotal, r *bill.Record) (*priceplan.Version, int) {
	version := &batch.Versions(total.series.Resource, total.series.Plan)[r.Version-1]
	isTotalsMetric := func(m priceplan.Metric) bool {
		return m.Name == total.metric.Name && m.Revision == total.metric.Revision
	}
	return version, slices.IndexFunc(version.Metrics, isTotalsMetric)
}

// recountMax recomputes a maximum. Late records may be billed in later months, so each billing month gets the amount by
// which its records raised the maximum. Month 0 stands for the month of the usage.
func (batch *Batch) recountMax(total StaleTotal, survivors []bill.Record) {
	greatest := make(map[int64]*big.Int)
	for _, r := range survivors {
		if _, i := batch.findMetric(total, &r); i >= 0 && r.Quantities[i].Cmp(schema.ValueOrZero(greatest, r.Month)) > 0 {
			greatest[r.Month] = r.Quantities[i]
		}
	}
	reached := new(big.Int)
	for booked := int64(0); booked <= batch.tx.Time; _, booked = calendar.Month(max(booked, total.month)) {
		raise := schema.Sub(greatest[booked], schema.Min(schema.ValueOrZero(greatest, booked), reached))
		reached = schema.Add(reached, raise)
		old, _ := bill.Totals.Get(batch.tx, TotalIn(total.series, total.metric, total.month, booked))
		batch.adjustTotal(total.series, total.metric, total.month, booked, schema.Sub(raise, old.Quantity))
	}
	batch.mergeMax(total.series, total.metric, total.month)
}

func (batch *Batch) recountInterval(total StaleTotal, survivors []bill.Record) {
	key := TotalIn(total.series, total.metric, total.month, 0)
	recounted := IntervalTotal{Total: bill.Total{Key: key, Quantity: new(big.Int)}}
	from, to := calendar.Month(total.month)
	for _, r := range survivors {
		if version, i := batch.findMetric(total, &r); i >= 0 && r.Month == 0 && !r.Paid {
			recounted.Add(&r, r.Quantities[i], r.Quantities[version.BeforeIndex(i)], from, to)
		}
	}
	batch.saveClosed(total.series, total.month)
	old, _ := bill.Totals.Get(batch.tx, key)
	if recounted.Since == 0 {
		bill.Totals.Delete(batch.tx.Tx, key)
	} else {
		bill.Totals.Put(batch.tx.Tx, recounted.Total)
	}
	batch.adjustLine(total.series, key, schema.Sub(recounted.Quantity, old.Quantity), schema.Sub(recounted.Level, old.Level))
	batch.floorInterval(total.series, &recounted.Total)
}

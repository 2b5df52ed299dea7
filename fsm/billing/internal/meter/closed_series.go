package meter

import (
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

// A series is the usage of a plan with one set of labels, including the consumer. A closed bill never changes, but the
// totals of its series do when records are voided. This file saves a series' quantities before their first correction,
// so that each person's share of the closed bill stays the same too.

// seriesMonth is what one series adds to the lines of a month.
type seriesMonth struct {
	key        seriesMonthKey
	quantities []bill.LineQuantity
}

type seriesMonthKey struct {
	series bill.SeriesID
	month  int64
}

// AppendKey implements kv.Key.
func (k seriesMonthKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(k.series.AppendKey(b), uint64(k.month))
}

func (m *seriesMonth) fields(f kv.Fields) kv.Fields {
	const revisionsInAMonth = 32 // a plan changes at most once a day
	f = f.Array(m.key.series[:]).Int(&m.key.month)
	return kv.List(f, &m.quantities, revisionsInAMonth*schema.MaxMetrics, func(q *bill.LineQuantity, f kv.Fields) kv.Fields {
		return schema.BigField(&q.Quantity, f.Text(&q.Metric).Uint32(&q.Revision))
	})
}

var closedSeries = kv.NewTable(&schema.Tables, "usage/closed_series", (*seriesMonth).fields, func(m seriesMonth) seriesMonthKey { return m.key }, 0)

// saveClosed must be called before a series changes in a month.
func (batch *Batch) saveClosed(s *bill.Series, month int64) {
	if batch.tx.Format < 3 || month >= batch.open || s.Consumer == "" || priceplan.IsUncharged(s.Plan) {
		return
	}
	key := seriesMonthKey{s.ID, month}
	if batch.rewritesMonth(month) {
		batch.noteRewritten(s, key)
		return
	}
	if closedSeries.Ref(batch.tx, key) == nil {
		quantities := QuantitiesOf(batch.tx, s, month, batch.Versions(s.Resource, s.Plan), batch.tx.Time)
		closedSeries.Put(batch.tx.Tx, seriesMonth{key, quantities})
		daily.AddException(batch.tx, s, month)
	}
}

// rewrittenSeries has the counted quantities of a saved series, as they were before an import.
type rewrittenSeries struct {
	series *bill.Series
	before seriesMonth
}

// noteRewritten remembers the quantities of a saved series before an import, so that updateClosed can add the
// difference.
func (batch *Batch) noteRewritten(s *bill.Series, key seriesMonthKey) {
	isNoted := func(one rewrittenSeries) bool { return one.before.key == key }
	if batch.tx.Format < item.Format || slices.ContainsFunc(batch.rewritten, isNoted) || closedSeries.Ref(batch.tx, key) == nil {
		return
	}
	before := batch.additiveQuantities(s, key)
	batch.rewritten = append(batch.rewritten, rewrittenSeries{s, seriesMonth{key, before}})
}

// additiveQuantities leaves out maxima, which can pass from one person's series to another's.
func (batch *Batch) additiveQuantities(s *bill.Series, key seriesMonthKey) []bill.LineQuantity {
	versions := batch.Versions(s.Resource, s.Plan)
	all := countedQuantities(batch.tx, s, key, versions, batch.tx.Time)
	return slices.DeleteFunc(all, func(q bill.LineQuantity) bool {
		_, metric := versions.Revision(q.Metric, q.Revision)
		return metric.Function == priceplan.Maximum
	})
}

// updateClosed adds an import to the saved quantities. Unlike a correction, it changes the closed bill itself.
func (batch *Batch) updateClosed() {
	for _, one := range batch.rewritten {
		s, key := one.series, one.before.key
		saved := item.Quantities(closedSeries.Ref(batch.tx, key).quantities)
		for _, q := range batch.additiveQuantities(s, key) {
			saved.Add(q.LineID, q.Quantity)
		}
		for _, q := range one.before.quantities {
			saved.Add(q.LineID, schema.Sub(nil, q.Quantity))
		}
		closedSeries.Put(batch.tx.Tx, seriesMonth{key, saved})
	}
}

// QuantitiesOf returns what a series adds to the bill of a month, without corrections.
func QuantitiesOf(r kv.Reader, s *bill.Series, month int64, versions priceplan.Versions, now int64) []bill.LineQuantity {
	key := seriesMonthKey{s.ID, month}
	if saved, ok := closedSeries.Get(r, key); ok {
		return saved.quantities
	}
	return countedQuantities(r, s, key, versions, now)
}

// countedQuantities is QuantitiesOf with the corrections.
func countedQuantities(r kv.Reader, s *bill.Series, key seriesMonthKey, versions priceplan.Versions, now int64) (list []bill.LineQuantity) {
	first := bill.TotalKey{Series: key.series, Month: key.month}
	end := bill.TotalKey{Series: key.series, Month: key.month + 1}
	for t := range bill.Totals.Between(r, first, end) {
		if t.Key.Late == 0 {
			_, m := versions.Revision(t.Key.Metric, t.Key.Revision)
			list = append(list, bill.LineQuantity{
				LineID:   bill.LineID{Metric: t.Key.Metric, Revision: t.Key.Revision},
				Quantity: CountedQuantity(r, s, &t, m, now),
			})
		}
	}
	for _, m := range versions[len(versions)-1].Metrics {
		if m.Function != priceplan.Gauge {
			continue
		}
		for _, w := range versions.Windows(m.Name, key.month) {
			list = append(list, bill.LineQuantity{
				LineID:   bill.LineID{Metric: m.Name, Revision: w.Revision},
				Quantity: bill.GaugeQuantity(r, bill.PointKey{Series: key.series, Metric: m.Name, From: min(w.To, now)}, w.From),
			})
		}
	}
	return list
}

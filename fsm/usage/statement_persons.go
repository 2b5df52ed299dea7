package usage

import (
	"math/big"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// A closed bill never changes, but the totals of its series do when records are voided. So that each
// person's share of the bill stays too, a series' quantities are saved before its first correction.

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
	return kv.List(f.Array(m.key.series[:]).Int(&m.key.month), &m.quantities, revisionsInAMonth*schema.MaxMetrics, func(q *bill.LineQuantity, f kv.Fields) kv.Fields {
		return schema.BigField(&q.Quantity, f.Text(&q.Metric).Uint32(&q.Revision))
	})
}

var closedSeries = kv.NewTable(&Schema, "usage/closed_series", (*seriesMonth).fields, func(m seriesMonth) seriesMonthKey { return m.key }, 0)

// saveClosed must be called before a series changes in a month.
func (c *counting) saveClosed(s *bill.Series, month int64) {
	key := seriesMonthKey{s.ID, month}
	if c.tx.Format >= 3 && month < c.open && s.Consumer != "" && !c.rewriteBills && !plan.IsUncharged(s.Plan) && closedSeries.Ref(c.tx, key) == nil {
		closedSeries.Put(c.tx.Tx, seriesMonth{key, quantitiesOf(c.tx, s, month, c.versions(s.Resource, s.Plan), c.tx.Time)})
	}
}

// quantitiesOf returns what a series adds to the bill of a month, without corrections.
func quantitiesOf(r kv.Reader, s *bill.Series, month int64, versions plan.Versions, now int64) (list []bill.LineQuantity) {
	key := seriesMonthKey{s.ID, month}
	if saved, ok := closedSeries.Get(r, key); ok {
		return saved.quantities
	}
	for t := range bill.Totals.Between(r, bill.TotalKey{Series: key.series, Month: key.month}, bill.TotalKey{Series: key.series, Month: key.month + 1}) {
		if t.Key.Late == 0 {
			_, m := versions.Revision(t.Key.Metric, t.Key.Revision)
			list = append(list, bill.LineQuantity{LineID: bill.LineID{Metric: t.Key.Metric, Revision: t.Key.Revision, Late: 0}, Quantity: countedQuantity(r, s, &t, m, now)})
		}
	}
	for _, m := range versions[len(versions)-1].Metrics {
		if m.Function != plan.Gauge {
			continue
		}
		for _, w := range versions.Windows(m.Name, key.month) {
			list = append(list, bill.LineQuantity{LineID: bill.LineID{Metric: m.Name, Revision: w.Revision, Late: 0}, Quantity: bill.GaugeQuantity(r, bill.PointKey{Series: key.series, Metric: m.Name, From: min(w.To, now)}, w.From)})
		}
	}
	return list
}

// addConsumers divides the lines of a project's bills among the consumers that its records name, in
// proportion to their quantities. Shares are rounded down, and the rest belongs to no person.
func (s *statement) addConsumers(born uint64, charged map[schema.BillKey][]billRow) {
	type consumerOfLine struct {
		bill schema.BillKey
		bill.LineID
		consumer string
	}
	var used schema.Tally[consumerOfLine]
	plans := make(map[schema.ProjectPlanKey]plan.Versions)
	for one := range bill.SeriesByProject.Scan(s.v, schema.NodeID(born), nil, false) {
		// The series of jobs have their queue as the instance. They are on no bill: see addExpenses.
		if one.Consumer == "" || strings.HasPrefix(one.Instance, "/queue/") {
			continue
		}
		for month := s.month; month < s.end; _, month = calendar.Month(month) {
			key := schema.BillKey{Month: month, ProjectPlanKey: one.PlanKey()}
			if charged[key] == nil {
				continue
			}
			if plans[key.ProjectPlanKey] == nil {
				plans[key.ProjectPlanKey] = plan.VersionsOf(s.v, key.Resource, key.Plan)
			}
			for _, q := range quantitiesOf(s.v, &one, month, plans[key.ProjectPlanKey], s.v.Time) {
				used.Add(consumerOfLine{key, q.LineID, one.Consumer}, q.Quantity)
			}
		}
	}
	for _, of := range used.Keys {
		whole := new(big.Int)
		for _, row := range charged[of.bill] {
			quantity, _ := row.own(of.LineID)
			whole.Add(whole, quantity)
		}
		for _, row := range charged[of.bill] {
			if _, amount := row.own(of.LineID); whole.Sign() != 0 {
				a, share := s.asset(row.Asset), new(big.Int).Mul(amount, used.Sums[of])
				a.byPerson.Add(s.told.In(of.consumer), share.Quo(share, whole))
				a.byPerson.Add("", schema.Sub(nil, share))
			}
		}
	}
}

// own returns what a row has of a line of its own month, in all classes.
func (row billRow) own(line bill.LineID) (quantity, amount *big.Int) {
	quantity, amount = new(big.Int), new(big.Int)
	for _, it := range row.items {
		if it.LineID == line && it.Corrects == 0 {
			quantity.Add(quantity, it.Quantity)
			amount.Add(amount, it.Amount)
		}
	}
	return quantity, amount
}

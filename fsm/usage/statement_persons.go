package usage

import (
	"math/big"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// A closed bill never changes, but the totals of its series do when records are voided. So that each
// person's share of the bill stays too, a series' quantities are saved before its first correction.

// seriesMonth is what one series adds to the lines of a month.
type seriesMonth struct {
	key        seriesMonthKey
	quantities []lineQuantity
}

type seriesMonthKey struct {
	series seriesID
	month  int64
}

// AppendKey implements kv.Key.
func (k seriesMonthKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(k.series.AppendKey(b), uint64(k.month))
}

type lineQuantity struct {
	lineOnBill
	n *big.Int
}

func (m *seriesMonth) fields(f kv.Fields) kv.Fields {
	const revisionsInAMonth = 32 // a plan changes at most once a day
	return kv.List(f.Array(m.key.series[:]).Int(&m.key.month), &m.quantities, revisionsInAMonth*schema.MaxMetrics, func(q *lineQuantity, f kv.Fields) kv.Fields {
		return schema.BigField(&q.n, f.Text(&q.metric).Uint32(&q.revision))
	})
}

var closedSeries = kv.NewTable(&Schema, "usage/closed_series", (*seriesMonth).fields, func(m seriesMonth) seriesMonthKey { return m.key }, 0)

// saveClosed must be called before a series changes in a month.
func (c *counting) saveClosed(s *series, month int64) {
	key := seriesMonthKey{s.id, month}
	if c.tx.Format >= 3 && month < c.open && s.consumer != "" && !c.rewriteBills && !plan.IsUncharged(s.plan) && closedSeries.Ref(c.tx, key) == nil {
		closedSeries.Put(c.tx.Tx, seriesMonth{key, quantitiesOf(c.tx, s, month, c.versions(s.resource, s.plan), c.tx.Time)})
	}
}

// quantitiesOf returns what a series adds to the bill of a month, without corrections.
func quantitiesOf(r kv.Reader, s *series, month int64, versions plan.Versions, now int64) (list []lineQuantity) {
	key := seriesMonthKey{s.id, month}
	if saved, ok := closedSeries.Get(r, key); ok {
		return saved.quantities
	}
	for t := range totals.Between(r, totalKey{series: key.series, month: key.month}, totalKey{series: key.series, month: key.month + 1}) {
		if t.key.late == 0 {
			_, m := versions.Revision(t.key.metric, t.key.revision)
			list = append(list, lineQuantity{lineOnBill{t.key.metric, t.key.revision, 0}, s.counted(r, &t, m, now)})
		}
	}
	for _, m := range versions[len(versions)-1].Metrics {
		if m.Function != plan.Gauge {
			continue
		}
		for _, w := range versions.Windows(m.Name, key.month) {
			list = append(list, lineQuantity{lineOnBill{m.Name, w.Revision, 0}, ran(r, pointKey{key.series, m.Name, min(w.To, now)}, w.From)})
		}
	}
	return list
}

// addConsumers divides the lines of a project's bills among the consumers that its records name, in
// proportion to their quantities. Shares are rounded down, and the rest belongs to no person.
func (s *statement) addConsumers(born uint64, charged map[schema.BillKey][]billRow) {
	type consumerOfLine struct {
		bill schema.BillKey
		lineOnBill
		consumer string
	}
	var used schema.Tally[consumerOfLine]
	plans := make(map[schema.ProjectPlanKey]plan.Versions)
	for one := range seriesByProject.Scan(s.v, schema.NodeID(born), nil, false) {
		// The series of jobs have their queue as the instance. They are on no bill: see addExpenses.
		if one.consumer == "" || strings.HasPrefix(one.instance, "/queue/") {
			continue
		}
		for month := s.month; month < s.end; _, month = calendar.Month(month) {
			key := schema.BillKey{Month: month, ProjectPlanKey: one.planOf()}
			if charged[key] == nil {
				continue
			}
			if plans[key.ProjectPlanKey] == nil {
				plans[key.ProjectPlanKey] = plan.VersionsOf(s.v, key.Resource, key.Plan)
			}
			for _, q := range quantitiesOf(s.v, &one, month, plans[key.ProjectPlanKey], s.v.Time) {
				used.Add(consumerOfLine{key, q.lineOnBill, one.consumer}, q.n)
			}
		}
	}
	for _, of := range used.Keys {
		whole := new(big.Int)
		for _, row := range charged[of.bill] {
			quantity, _ := row.own(of.lineOnBill)
			whole.Add(whole, quantity)
		}
		for _, row := range charged[of.bill] {
			if _, amount := row.own(of.lineOnBill); whole.Sign() != 0 {
				a, share := s.asset(row.Asset), new(big.Int).Mul(amount, used.Sums[of])
				a.byPerson.Add(s.told.In(of.consumer), share.Quo(share, whole))
				a.byPerson.Add("", schema.Sub(nil, share))
			}
		}
	}
}

// own returns what a row has of a line of its own month, in all classes.
func (row billRow) own(line lineOnBill) (quantity, amount *big.Int) {
	quantity, amount = new(big.Int), new(big.Int)
	for _, it := range row.items {
		if it.lineOnBill == line && it.corrects == 0 {
			quantity.Add(quantity, it.quantity)
			amount.Add(amount, it.amount)
		}
	}
	return quantity, amount
}

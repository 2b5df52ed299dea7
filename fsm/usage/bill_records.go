package usage

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// A part keeps only sums. This file goes back to the records where more is needed.

// maxTraced is how many of a project's records a settlement reads. A command that asks for it reads MaxRecordsRead.
const maxTraced = 10_000

// records returns the counted records of the bill, in the order in which they were counted. It
// returns false if they are no longer kept, or if it would have to read more than a limit.
func (st *billState) records(limit int) (list []record, ok bool) {
	if !st.keepsRecords() {
		return nil, false
	}
	return st.recordsFrom(st.firstUsageMonth(), limit)
}

// recordsFrom is records for those that are still kept, and that end at a time or later.
func (st *billState) recordsFrom(from int64, limit int) (list []record, ok bool) {
	key := st.bill.key
	_, end := st.month()
	plans := make(map[seriesID]string)
	for r := range recordsByProject.Scan(st.r, schema.NodeID(key.Project), recordKey{end: from}, false) {
		if r.key.end >= end {
			break
		}
		limit--
		if limit < 0 {
			return nil, false
		}
		if r.paid || r.seen.resource != key.Resource || r.billMonth() != key.Month {
			continue
		}
		if _, known := plans[r.series]; !known {
			plans[r.series] = allSeries.Ref(st.r, r.series).plan
		}
		if plans[r.series] == key.Plan {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, byArrival)
	return list, true
}

// firstUsageMonth is before the bill's own if it has late usage.
func (st *billState) firstUsageMonth() int64 {
	first := st.bill.key.Month
	for _, s := range st.shares {
		first = min(first, usageMonth(s.key.month, s.key.late))
	}
	return first
}

func (st *billState) keepsRecords() bool {
	return st.now < recordKeptUntil(st.r, st.bill.key.Resource, st.firstUsageMonth())
}

func byArrival(a, b record) int {
	return cmp.Or(cmp.Compare(a.key.id.Index, b.key.id.Index), cmp.Compare(a.key.id.Counter, b.key.id.Counter))
}

// billMonth returns the month whose bill has the record's sums and maxima.
func (r *record) billMonth() int64 {
	month, _ := calendar.Month(r.key.end)
	return cmp.Or(r.month, month)
}

func (r *record) used() schema.TimeRange { return schema.TimeRange{First: r.start, Last: r.key.end} }

// lineOf returns the line on which a record's quantity of a metric is billed.
func (r *record) lineOf(m *plan.Metric) lineOnBill {
	line := lineOnBill{metric: m.Name, revision: m.Revision}
	if r.month != 0 {
		line.late, _ = calendar.Month(r.key.end)
	}
	return line
}

// joinsPart reports whether the record has a sum or a max that is counted.
func (r *record) joinsPart(version *plan.Version) bool {
	for i := range version.Metrics {
		if !version.Metrics[i].IsContinuous() && (!r.backdated || r.quantities[i].Sign() != 0) {
			return true
		}
	}
	return false
}

// metricIndex returns that of a line's metric in the plan, or -1.
func metricIndex(version *plan.Version, line lineOnBill) int {
	return slices.IndexFunc(version.Metrics, func(m plan.Metric) bool { return m.Name == line.metric && m.Revision == line.revision })
}

// eachIncrease calls add with what each record adds to each sum and max, in the order of the list.
func (st *billState) eachIncrease(list []record, add func(r *record, line lineOnBill, n *big.Int)) {
	raises := st.raises(list)
	for i := range list {
		r := &list[i]
		version := &st.all[r.version-1]
		kv.MeterOf(st.r).Charge(len(version.Metrics) * (4 + len(version.Metrics)/4))
		for j := range version.Metrics {
			switch m, n := &version.Metrics[j], r.quantities[j]; {
			case m.IsContinuous() || r.backdated && n.Sign() == 0:
			case m.Function == plan.Maximum:
				add(r, r.lineOf(m), schema.OrZero(raises[recordMetric{r.key, j}]))
			default:
				add(r, r.lineOf(m), n)
			}
		}
	}
}

// recordMetric is the position of a metric in the plan of a record.
type recordMetric struct {
	record recordKey
	metric int
}

// raises returns by how much the records raise the max of their instances, in the order of the usage.
// Late records have none, because theirs depends on the closed month: see restGoesTo.
func (st *billState) raises(list []record) map[recordMetric]*big.Int {
	if !st.all.HasMax() {
		return nil
	}
	type instanceLine struct {
		instance string
		series   seriesID
		lineOnBill
	}
	list = slices.Clone(list)
	slices.SortStableFunc(list, func(a, b record) int { return cmp.Compare(a.key.end, b.key.end) })
	raises, greatest := make(map[recordMetric]*big.Int), make(map[instanceLine]*big.Int)
	names := make(map[seriesID]string)
	for _, r := range list {
		if _, known := names[r.series]; !known {
			names[r.series] = allSeries.Ref(st.r, r.series).instance
		}
		version := &st.all[r.version-1]
		for j := range version.Metrics {
			m := &version.Metrics[j]
			if m.Function != plan.Maximum || r.month != 0 {
				continue
			}
			key := instanceLine{instance: names[r.series], lineOnBill: r.lineOf(m)}
			if key.instance == "" {
				key.series = r.series
			}
			raise := schema.AtLeastZero(schema.Sub(r.quantities[j], greatest[key]))
			raises[recordMetric{r.key, j}], greatest[key] = raise, schema.Add(greatest[key], raise)
		}
	}
	return raises
}

// recount sets the sums and maxima of all parts from the bill's records.
func (st *billState) recount(list []record) {
	for _, s := range st.shares {
		if !s.metric.IsContinuous() {
			st.forget(s.onBill())
		}
	}
	st.eachIncrease(list, func(r *record, line lineOnBill, n *big.Int) { st.parts[r.part].add(line, n) })
}

// costOf returns what some quantities cost in a tariff.
func (st *billState) costOf(usage *part, in plan.Tariff) *big.Int {
	cost := new(big.Int)
	for _, s := range st.shares {
		if i := usage.position(s.onBill()); i >= 0 {
			cost.Add(cost, s.costOf(usage.quantities[i].n, in))
		}
	}
	return cost
}

// takeBack removes the sums of voided records from their parts, with the payments that paid for them.
// The lines must still have the records.
func (st *billState) takeBack(voided []record) error {
	if slices.ContainsFunc(voided, func(r record) bool { return int(r.part) < len(st.parts) && st.needsTracing(int(r.part)) }) {
		list, ok := st.records(schema.MaxRecordsRead)
		if !ok && st.keepsRecords() {
			return fault.Exhausted.New("finding who paid for a record reads those of its project and month, and one call reads at most %d: give a credit instead", schema.MaxRecordsRead)
		}
		list = append(list, voided...)
		slices.SortFunc(list, byArrival)
		for i := 0; ok && i < len(st.parts); i++ {
			st.removePaymentsFor(i, list)
		}
	}
	for _, r := range voided {
		version := &st.all[r.version-1]
		for i := range version.Metrics {
			if m := &version.Metrics[i]; m.Function == plan.Sum && r.quantities[i].Sign() != 0 {
				st.parts[r.part].add(r.lineOf(m), schema.Sub(nil, r.quantities[i]))
			}
		}
	}
	return nil
}

// needsTracing reports whether it matters which end of the part's lanes a refund comes from. It does
// not if a write-off, which any reduction cancels first, follows a single payment and nothing is due.
func (st *billState) needsTracing(i int) bool {
	p, mixed := &st.parts[i], false
	for _, l := range p.lanes {
		if l.total(writtenOffRun).Sign() != 0 {
			return st.isDue(i) || len(l) > 2 || l[len(l)-1].kind != writtenOffRun
		}
		onlyThePayer := len(l) == 1 && len(p.funds.Allocations) == 0 && len(p.funds.Accounts) > 0 && l[0].account == p.funds.Accounts[0]
		mixed = mixed || len(l) > 0 && !onlyThePayer
	}
	// Beyond the budget, a voided record's payment must not move on to the usage that is due.
	return mixed || st.isDue(i) && st.exceedsBudget(&p.funds)
}

func (st *billState) exceedsBudget(snapshot *funds.Snapshot) bool {
	if len(snapshot.Accounts) == 0 {
		return false
	}
	used := funds.BudgetAt(snapshot.Of.Path, st.bill.key.Month, snapshot.Asset).Used(st.r)
	return used.Cmp(st.budgetOf(snapshot)) > 0
}

// removePaymentsFor removes the stretches of a part's lanes that cover its voided records. The list
// has all records of the bill.
func (st *billState) removePaymentsFor(i int, list []record) {
	p := &st.parts[i]
	if !st.needsTracing(i) || st.removeTracedPayments(i, list) {
		return
	}
	var counted part
	var bounds []*big.Int // the start and the end of each stretch
	inStretch := false
	st.eachIncrease(list, func(r *record, line lineOnBill, n *big.Int) {
		if r.part != uint32(i) {
			return
		}
		_, m := st.all.Revision(line.metric, line.revision)
		if isVoided := r.void.when != 0 && m.Function == plan.Sum; isVoided != inStretch {
			bounds, inStretch = append(bounds, st.costOf(&counted, p.funds.Tariff)), isVoided
		}
		counted.add(line, n)
	})
	ofRecords := st.costOf(&counted, p.funds.Tariff)
	if inStretch {
		bounds = append(bounds, ofRecords)
	}
	weights := schema.WeightsOf(p.funds.Shares)
	for end := len(bounds) - 1; end > 0; end -= 2 {
		// What gauges cost is taken to lie evenly between the records.
		start := schema.AtLeastZero(schema.MulDiv(bounds[end-1], st.costs[i], ofRecords))
		length := schema.AtLeastZero(schema.Sub(bounds[end], bounds[end-1]))
		from, to := weights.Apportion(start), weights.Apportion(schema.Add(start, length))
		for j := range p.lanes {
			l := &p.lanes[j]
			st.giveBack(i, l.remove(l.withoutCredits(l.stretch(from[j], to[j]))))
		}
	}
}

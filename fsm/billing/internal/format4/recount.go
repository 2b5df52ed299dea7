package format4

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// A part keeps only sums. This file goes back to the records where more is needed.

// maxTraced is how many of a project's records a settlement reads. A command that asks for it reads MaxRecordsRead.
const maxTraced = 10_000

// Records returns the counted records of the bill, in the order in which they were counted. It
// returns false if they are no longer kept, or if it would have to read more than a limit.
func (st *State) Records(limit int) (list []bill.Record, ok bool) {
	if !st.keepsRecords() {
		return nil, false
	}
	return st.recordsFrom(st.firstUsageMonth(), limit)
}

// recordsFrom is Records for those that are still kept, and that end at a time or later.
func (st *State) recordsFrom(from int64, limit int) (list []bill.Record, ok bool) {
	key := st.Bill.Key
	_, end := st.month()
	plans := make(map[bill.SeriesID]string)
	for r := range bill.RecordsByProject.Scan(st.R, schema.NodeID(key.Project), bill.RecordKey{End: from}, false) {
		if r.Key.End >= end {
			break
		}
		limit--
		if limit < 0 {
			return nil, false
		}
		if r.Paid || r.Seen.Resource != key.Resource || r.BillMonth() != key.Month {
			continue
		}
		if _, known := plans[r.Series]; !known {
			plans[r.Series] = bill.AllSeries.Ref(st.R, r.Series).Plan
		}
		if plans[r.Series] == key.Plan {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, byArrival)
	return list, true
}

// firstUsageMonth is before the bill's own if it has late usage.
func (st *State) firstUsageMonth() int64 {
	first := st.Bill.Key.Month
	for _, s := range st.Lines {
		first = min(first, bill.UsageMonth(s.Key.Month, s.Key.Late))
	}
	return first
}

func (st *State) keepsRecords() bool {
	return st.Now < bill.RecordKeptUntil(st.R, st.Bill.Key.Resource, st.firstUsageMonth())
}

func byArrival(a, b bill.Record) int {
	return cmp.Or(cmp.Compare(a.Key.ID.Index, b.Key.ID.Index), cmp.Compare(a.Key.ID.Counter, b.Key.ID.Counter))
}

// metricIndex returns that of a line's metric in the plan, or -1.
func metricIndex(version *priceplan.Version, line bill.LineID) int {
	return slices.IndexFunc(version.Metrics, func(m priceplan.Metric) bool { return m.Name == line.Metric && m.Revision == line.Revision })
}

// eachIncrease calls add with what each record adds to each sum and max, in the order of the list.
func (st *State) eachIncrease(list []bill.Record, add func(r *bill.Record, line bill.LineID, n *big.Int)) {
	raises := st.raises(list)
	for i := range list {
		r := &list[i]
		version := &st.Versions[r.Version-1]
		kv.MeterOf(st.R).Charge(len(version.Metrics) * (4 + len(version.Metrics)/4))
		for j := range version.Metrics {
			switch m, n := &version.Metrics[j], r.Quantities[j]; {
			case m.IsContinuous() || r.Backdated && n.Sign() == 0:
			case m.Function == priceplan.Maximum:
				add(r, r.LineOf(m), schema.OrZero(raises[recordMetric{r.Key, j}]))
			default:
				add(r, r.LineOf(m), n)
			}
		}
	}
}

// recordMetric is the position of a metric in the plan of a record.
type recordMetric struct {
	record bill.RecordKey
	metric int
}

// raises returns by how much the records raise the max of their instances, in the order of the usage.
// Late records have none, because theirs depends on the closed month: see restGoesTo.
func (st *State) raises(list []bill.Record) map[recordMetric]*big.Int {
	if !st.Versions.HasMax() {
		return nil
	}
	type instanceLine struct {
		instance string
		series   bill.SeriesID
		bill.LineID
	}
	list = slices.Clone(list)
	slices.SortStableFunc(list, func(a, b bill.Record) int { return cmp.Compare(a.Key.End, b.Key.End) })
	raises, greatest := make(map[recordMetric]*big.Int), make(map[instanceLine]*big.Int)
	names := make(map[bill.SeriesID]string)
	for _, r := range list {
		if _, known := names[r.Series]; !known {
			names[r.Series] = bill.AllSeries.Ref(st.R, r.Series).Instance
		}
		version := &st.Versions[r.Version-1]
		for j := range version.Metrics {
			m := &version.Metrics[j]
			if m.Function != priceplan.Maximum || r.Month != 0 {
				continue
			}
			key := instanceLine{instance: names[r.Series], LineID: r.LineOf(m)}
			if key.instance == "" {
				key.series = r.Series
			}
			raise := schema.AtLeastZero(schema.Sub(r.Quantities[j], greatest[key]))
			raises[recordMetric{r.Key, j}], greatest[key] = raise, schema.Add(greatest[key], raise)
		}
	}
	return raises
}

// recount sets the sums and maxima of all parts from the bill's records.
func (st *State) recount(list []bill.Record) {
	for _, s := range st.Lines {
		if !s.Metric.IsContinuous() {
			st.forget(s.ID())
		}
	}
	st.eachIncrease(list, func(r *bill.Record, line bill.LineID, n *big.Int) { st.Parts[r.Part].add(line, n) })
}

// costOf returns what some quantities cost in a tariff.
func (st *State) costOf(usage *FundedPart, in priceplan.Tariff) *big.Int {
	cost := new(big.Int)
	for _, s := range st.Lines {
		if i := usage.position(s.ID()); i >= 0 {
			cost.Add(cost, s.CostOf(usage.quantities[i].Quantity, in))
		}
	}
	return cost
}

// TakeBack removes the sums of voided records from their parts, with the payments that paid for them.
// The lines must still have the records.
func (st *State) TakeBack(voided []bill.Record) error {
	if slices.ContainsFunc(voided, func(r bill.Record) bool { return int(r.Part) < len(st.Parts) && st.needsTracing(int(r.Part)) }) {
		list, ok := st.Records(schema.MaxRecordsRead)
		if !ok && st.keepsRecords() {
			return fault.Exhausted.New("finding who paid for a record reads those of its project and month, and one call reads at most %d: give a credit instead",
				schema.MaxRecordsRead)
		}
		list = append(list, voided...)
		slices.SortFunc(list, byArrival)
		for i := 0; ok && i < len(st.Parts); i++ {
			st.removePaymentsFor(i, list)
		}
	}
	for _, r := range voided {
		version := &st.Versions[r.Version-1]
		for i := range version.Metrics {
			if m := &version.Metrics[i]; m.Function == priceplan.Sum && r.Quantities[i].Sign() != 0 {
				st.Parts[r.Part].add(r.LineOf(m), schema.Sub(nil, r.Quantities[i]))
			}
		}
	}
	return nil
}

// needsTracing reports whether it matters which end of the part's coverages a refund comes from. It does
// not if a write-off, which any reduction cancels first, follows a single payment and nothing is due.
func (st *State) needsTracing(i int) bool {
	p, mixed := &st.Parts[i], false
	for _, c := range p.Coverages {
		if c.Total(bill.WrittenOff).Sign() != 0 {
			return st.IsDue(i) || len(c) > 2 || c[len(c)-1].Kind != bill.WrittenOff
		}
		onlyThePayer := len(c) == 1 && len(p.Funds.Allocations) == 0 && len(p.Funds.Accounts) > 0 && c[0].Account == p.Funds.Accounts[0]
		mixed = mixed || len(c) > 0 && !onlyThePayer
	}
	// Beyond the budget, a voided record's payment must not move on to the usage that is due.
	return mixed || st.IsDue(i) && st.exceedsBudget(&p.Funds)
}

func (st *State) exceedsBudget(snapshot *funds.Snapshot) bool {
	if len(snapshot.Accounts) == 0 {
		return false
	}
	used := funds.BudgetAt(snapshot.Project.Path, st.Bill.Key.Month, snapshot.Asset).Used(st.R)
	return used.Cmp(st.budgetOf(snapshot)) > 0
}

// removePaymentsFor removes the spans of a part's coverages that cover its voided records. The list
// has all records of the bill.
func (st *State) removePaymentsFor(i int, list []bill.Record) {
	p := &st.Parts[i]
	if !st.needsTracing(i) || st.removeTracedPayments(i, list) {
		return
	}
	var counted FundedPart
	var bounds []*big.Int // the start and the end of each stretch
	inStretch := false
	st.eachIncrease(list, func(r *bill.Record, line bill.LineID, n *big.Int) {
		if r.Part != uint32(i) {
			return
		}
		_, m := st.Versions.Revision(line.Metric, line.Revision)
		if isVoided := r.Void.When != 0 && m.Function == priceplan.Sum; isVoided != inStretch {
			bounds, inStretch = append(bounds, st.costOf(&counted, p.Funds.Tariff)), isVoided
		}
		counted.add(line, n)
	})
	ofRecords := st.costOf(&counted, p.Funds.Tariff)
	if inStretch {
		bounds = append(bounds, ofRecords)
	}
	weights := schema.WeightsOf(p.Funds.Shares)
	for end := len(bounds) - 1; end > 0; end -= 2 {
		// What gauges cost is taken to lie evenly between the records.
		start := schema.AtLeastZero(schema.MulDiv(bounds[end-1], st.Costs[i], ofRecords))
		length := schema.AtLeastZero(schema.Sub(bounds[end], bounds[end-1]))
		from, to := weights.Apportion(start), weights.Apportion(schema.Add(start, length))
		for j := range p.Coverages {
			c := &p.Coverages[j]
			st.GiveBack(i, c.remove(c.withoutCredits(c.overlap(from[j], to[j]))))
		}
	}
}

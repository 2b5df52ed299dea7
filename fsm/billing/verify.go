package billing

import (
	"fmt"
	"math/big"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file checks the stored usage against the usage records. Records with the same instance and labels form a series.
// A total is one series' quantity of a metric in a month, a line is the sum of a project's totals, and a point is the
// level of a gauge from some time on.

// Verify recomputes totals and lines, and checks holds, budgets, allocations and postings.
var Verify = command.Exhaustive(command.DefineQuery(&Commands, "usage.verify", mayVerify, verify))

func mayVerify(kv.Reader, *pb.VerifyUsageRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.Read, Path: tree.Projects}}, nil
}

// maxFindings limits the findings in a response.
const maxFindings = 100

// verifier holds the totals, points and lines that it recomputes from the records, all in memory.
type verifier struct {
	v      *command.ReadView
	res    *pb.VerifyUsageResponse
	plans  map[schema.ProjectPlanKey]priceplan.Versions
	totals map[bill.TotalKey]*big.Int
	points map[bill.PointKey]*big.Int
	lines  map[bill.LineKey]*big.Int
	// intervals has the totals of interval metrics. order has the same totals, in the order of their first records.
	intervals map[bill.TotalKey]*meter.IntervalTotal
	order     []*meter.IntervalTotal
	// newest has the last record of each instance. starters maps an instance and a time to the series of the last
	// record that left the instance running at that time.
	newest   map[meter.InstanceKey]lastReport
	starters map[instanceAt]bill.SeriesID
	// since is the start of the first month whose records are kept.
	since int64
	daily daily.Verifier
}

func (f *verifier) addFinding(format string, args ...any) {
	if len(f.res.Findings) < maxFindings {
		f.res.Findings = append(f.res.Findings, fmt.Sprintf(format, args...))
	}
}

func verify(v *command.ReadView, _ *pb.VerifyUsageRequest) (*pb.VerifyUsageResponse, error) {
	f := &verifier{
		v: v, res: &pb.VerifyUsageResponse{Index: v.Index},
		plans:     make(map[schema.ProjectPlanKey]priceplan.Versions),
		totals:    make(map[bill.TotalKey]*big.Int),
		points:    make(map[bill.PointKey]*big.Int),
		lines:     make(map[bill.LineKey]*big.Int),
		intervals: make(map[bill.TotalKey]*meter.IntervalTotal),
		newest:    make(map[meter.InstanceKey]lastReport),
		starters:  make(map[instanceAt]bill.SeriesID),
	}
	for month, _ := calendar.Month(v.Time); month > 0 && schema.IsKept(v, month, v.Time); month, _ = calendar.Month(month - 1) {
		f.since = month
	}
	for r := range bill.Records.All(v) {
		f.res.Records++
		if month, _ := calendar.Month(r.Key.End); f.hasRecordsOf(r.Seen.Resource, month, 0) {
			f.addRecord(&r)
		}
	}
	f.noteLateFailures()
	f.endIntervals()
	f.compareTotals()
	f.comparePoints()
	f.compareLines()
	f.daily.Compare(v, f.hasRecordsOf, acl.NamesFor(v, &v.Caller, v.Time).In, f.addFinding)
	f.verifyItems()
	f.verifyFunds()
	f.verifyPostings()
	return f.res, nil
}

func (f *verifier) versions(resource uint64, planName string) priceplan.Versions {
	key := schema.ProjectPlanKey{Resource: resource, Plan: planName}
	versions, ok := f.plans[key]
	if !ok {
		versions = priceplan.VersionsOf(f.v, resource, planName)
		f.plans[key] = versions
	}
	return versions
}

// addRecord adds a record to the expected totals, points and lines of its series.
func (f *verifier) addRecord(r *bill.Record) {
	s, _ := bill.AllSeries.Get(f.v, r.Series)
	version := &f.versions(s.Resource, s.Plan)[r.Version-1]
	month, _ := calendar.Month(r.Key.End)
	f.daily.Add(f.v, &s, version, r)
	if !r.Paid {
		f.noteReport(&s, version, r.Quantities, r.Key.End)
	}
	for i := range version.Metrics {
		m, increase := &version.Metrics[i], r.Quantities[i]
		key := bill.TotalKey{Series: s.ID, Month: month, Metric: m.Name, Revision: m.Revision}
		if r.Month != 0 {
			key.Month, key.Late = r.Month, month
		}
		previous := schema.ValueOrZero(f.totals, key)
		switch {
		case m.Function == priceplan.Gauge && r.SetsGauges():
			// Of several records with the same end, the last one counts.
			f.points[bill.PointKey{Series: s.ID, Metric: m.Name, From: r.Key.End}] = increase
		case m.Function == priceplan.Interval && r.Month == 0 && !r.Paid:
			f.addInterval(key, r, increase, r.Quantities[version.BeforeIndex(i)])
		case m.Function == priceplan.Maximum && r.Month == 0:
			// A maximum grows only by the amount by which the record exceeds it.
			increase = new(big.Int).Sub(increase, previous)
			if increase.Sign() < 0 {
				increase = new(big.Int)
			}
		}
		if m.Function == priceplan.Gauge || m.Function == priceplan.Interval || bill.IsLateMax(m, r.Month) || increase.Sign() == 0 {
			continue
		}
		f.totals[key] = new(big.Int).Add(previous, increase)
		lineKey := bill.LineKey{
			ProjectPlanKey: s.PlanKey(), Metric: m.Name, Month: key.Month, Revision: m.Revision, Late: key.Late, Paid: r.Paid,
		}
		f.lines[lineKey] = new(big.Int).Add(schema.ValueOrZero(f.lines, lineKey), increase)
	}
}

func (f *verifier) addInterval(key bill.TotalKey, r *bill.Record, current, before *big.Int) {
	t, ok := f.intervals[key]
	if !ok {
		t = &meter.IntervalTotal{Total: bill.Total{Key: key, Quantity: new(big.Int)}}
		f.intervals[key] = t
		f.order = append(f.order, t)
	}
	from, to := calendar.Month(key.Month)
	t.Add(r, current, before, from, to)
}

// endIntervals adds the quantities that the intervals reach at the end of their months.
func (f *verifier) endIntervals() {
	for _, t := range f.order {
		s, _ := bill.AllSeries.Get(f.v, t.Key.Series)
		lineKey := bill.LineKey{ProjectPlanKey: s.PlanKey(), Metric: t.Key.Metric, Month: t.Key.Month, Revision: t.Key.Revision, Paid: false}
		f.totals[t.Key] = t.AtMonth(schema.MaxTime)
		f.lines[lineKey] = new(big.Int).Add(schema.ValueOrZero(f.lines, lineKey), f.totals[t.Key])
	}
}

// hasRecordsOf reports whether the records of a month are still kept, and also those of the month late, unless it is 0.
func (f *verifier) hasRecordsOf(resource uint64, month, late int64) bool {
	kept := func(month int64) bool {
		imported, _ := bill.ImportedMonths.Get(f.v, bill.ResourceMonth{Resource: resource, Month: month})
		return month >= f.since || f.v.Time < imported.KeptUntil
	}
	return kept(month) && (late == 0 || kept(late))
}

func (f *verifier) compareTotals() {
	for t := range bill.Totals.All(f.v) {
		s, _ := bill.AllSeries.Get(f.v, t.Key.Series)
		_, m := f.versions(s.Resource, s.Plan).Revision(t.Key.Metric, t.Key.Revision)
		if !f.hasRecordsOf(s.Resource, t.Key.Month, t.Key.Late) || bill.IsLateMax(m, t.Key.Late) {
			continue
		}
		if n := schema.ValueOrZero(f.totals, t.Key); n.Cmp(t.AtMonth(schema.MaxTime)) != 0 {
			f.addFinding("resource %s, instance %s of %s: the stored total of %[5]s in %[6]s is %[4]s, but its records add up to %[7]s",
				s.ResourcePath, s.Instance, s.ProjectPath, t.AtMonth(schema.MaxTime), t.Key.Metric, schema.MonthName(t.Key.Month), n)
		}
		delete(f.totals, t.Key)
	}
	if len(f.totals) > 0 {
		f.addFinding("%d usage totals are missing", len(f.totals))
	}
}

func (f *verifier) compareLines() {
	for l := range bill.Lines.All(f.v) {
		f.res.Lines++
		versions := f.versions(l.Key.Resource, l.Key.Plan)
		_, m := versions.Revision(l.Key.Metric, l.Key.Revision)
		if !f.hasRecordsOf(l.Key.Resource, l.Key.Month, l.Key.Late) || bill.IsLateMax(m, l.Key.Late) {
			continue
		}
		stored := l.At(schema.MaxTime, l.Key.MonthWindow())
		want := schema.ValueOrZero(f.lines, l.Key)
		if m.Function == priceplan.Gauge {
			w := bill.WindowOf(versions, &l.Key)
			var rate *big.Int
			stored = l.At(w.To, w)
			want, rate = f.sumGauges(&l.Key, w)
			if rate.Cmp(l.Rate) != 0 {
				f.addFinding("the bill line of plan %s for %s in %s has the rate %s, but the rates of its instances add up to %s",
					l.Key.Plan, l.Key.Metric, schema.MonthName(l.Key.Month), l.Rate, rate)
			}
		}
		if stored.Cmp(want) != 0 {
			f.addFinding("the bill line of plan %s for %s in %s has the quantity %s, but its records add up to %s",
				l.Key.Plan, l.Key.Metric, schema.MonthName(l.Key.Month), stored, want)
		}
		delete(f.lines, l.Key)
	}
	if len(f.lines) > 0 {
		f.addFinding("%d bill lines are missing", len(f.lines))
	}
}

package usage

import (
	"fmt"
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

// Verify works out totals and lines again, and checks holds, budgets and allocations.
var Verify = command.Exhaustive(command.DefineQuery(&Commands, "usage.verify", mayVerify, verify))

func mayVerify(kv.Reader, *pb.VerifyUsageRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.Read, Path: tree.Projects}}, nil
}

// maxFindings is how many findings an answer has.
const maxFindings = 100

// verifying holds what the records come to. It needs memory for totals, points and lines.
type verifying struct {
	v      *command.Reading
	res    *pb.VerifyUsageResponse
	plans  map[schema.ProjectPlanKey]plan.Versions
	totals map[totalKey]*big.Int
	points map[pointKey]*big.Int
	lines  map[lineKey]*big.Int
	// intervals are totals too, in the order in which they were met.
	intervals map[totalKey]*refolded
	order     []*refolded
	// newest has the last record of each instance, and starters the series of the last record that
	// left an instance running at a time.
	newest   map[instanceKey]lastReport
	starters map[instanceAt]seriesID
	// since is the start of the first month whose records are kept.
	since int64
}

func (f *verifying) find(format string, args ...any) {
	if len(f.res.Findings) < maxFindings {
		f.res.Findings = append(f.res.Findings, fmt.Sprintf(format, args...))
	}
}

func verify(v *command.Reading, _ *pb.VerifyUsageRequest) (*pb.VerifyUsageResponse, error) {
	f := &verifying{
		v: v, res: &pb.VerifyUsageResponse{Index: v.Index}, plans: make(map[schema.ProjectPlanKey]plan.Versions),
		totals: make(map[totalKey]*big.Int), points: make(map[pointKey]*big.Int), lines: make(map[lineKey]*big.Int),
		intervals: make(map[totalKey]*refolded), newest: make(map[instanceKey]lastReport), starters: make(map[instanceAt]seriesID),
	}
	for month, _ := calendar.Month(v.Time); month > 0 && schema.IsKept(v, month, v.Time); month, _ = calendar.Month(month - 1) {
		f.since = month
	}
	for r := range records.All(v) {
		f.res.Records++
		if month, _ := calendar.Month(r.key.end); f.covers(r.seen.resource, month, 0) {
			f.add(&r)
		}
	}
	f.noteLateFailures()
	f.endIntervals()
	f.compareTotals()
	f.comparePoints()
	f.compareLines()
	f.verifyFunds()
	return f.res, nil
}

func (f *verifying) versions(resource uint64, planName string) plan.Versions {
	key := schema.ProjectPlanKey{Resource: resource, Plan: planName}
	versions, ok := f.plans[key]
	if !ok {
		versions = plan.VersionsOf(f.v, resource, planName)
		f.plans[key] = versions
	}
	return versions
}

// add folds a record into what its series must have.
func (f *verifying) add(r *record) {
	s, _ := allSeries.Get(f.v, r.series)
	version := &f.versions(s.resource, s.plan)[r.version-1]
	month, _ := calendar.Month(r.key.end)
	if !r.paid {
		f.noteReport(&s.seriesNames, version, r.quantities, r.key.end)
	}
	for i := range version.Metrics {
		m, more := &version.Metrics[i], r.quantities[i]
		key := totalKey{series: s.id, month: month, metric: m.Name, revision: m.Revision}
		if r.month != 0 {
			key.month, key.late = r.month, month
		}
		was := schema.ValueOrZero(f.totals, key)
		switch {
		case m.Function == plan.Gauge && r.setsGauges():
			f.points[pointKey{s.id, m.Name, r.key.end}] = more // of equal ends the last counts
		case m.Function == plan.Interval && r.month == 0 && !r.paid:
			f.addInterval(key, r, more, r.quantities[version.BeforeIndex(i)])
		case m.Function == plan.Maximum && r.month == 0:
			more = new(big.Int).Sub(more, was)
			if more.Sign() < 0 {
				more = new(big.Int)
			}
		}
		if m.Function == plan.Gauge || m.Function == plan.Interval || isLateMax(m, r.month) || more.Sign() == 0 {
			continue
		}
		f.totals[key] = new(big.Int).Add(was, more)
		of := lineKey{s.planOf(), m.Name, key.month, m.Revision, key.late, r.paid}
		f.lines[of] = new(big.Int).Add(schema.ValueOrZero(f.lines, of), more)
	}
}

func (f *verifying) addInterval(key totalKey, r *record, current, before *big.Int) {
	t, ok := f.intervals[key]
	if !ok {
		t = &refolded{total: total{key: key, n: new(big.Int)}}
		f.intervals[key], f.order = t, append(f.order, t)
	}
	from, to := calendar.Month(key.month)
	t.add(r, current, before, from, to)
}

// endIntervals adds what the intervals come to when their months end.
func (f *verifying) endIntervals() {
	for _, t := range f.order {
		s, _ := allSeries.Get(f.v, t.key.series)
		of := lineKey{s.planOf(), t.key.metric, t.key.month, t.key.revision, 0, false}
		f.totals[t.key] = t.atMonth(schema.MaxTime)
		f.lines[of] = new(big.Int).Add(schema.ValueOrZero(f.lines, of), f.totals[t.key])
	}
}

// isLateMax: which month such a quantity is in depends on the order in which the records came.
func isLateMax(m *plan.Metric, late int64) bool { return m.Function == plan.Maximum && late != 0 }

// covers says whether the records of a month are there, and those that were late for another.
func (f *verifying) covers(resource uint64, month, late int64) bool {
	kept := func(month int64) bool {
		imported, _ := importedMonths.Get(f.v, resourceMonth{resource, month})
		return month >= f.since || f.v.Time < imported.keptUntil
	}
	return kept(month) && (late == 0 || kept(late))
}

func (f *verifying) compareTotals() {
	for t := range totals.All(f.v) {
		s, _ := allSeries.Get(f.v, t.key.series)
		_, m := f.versions(s.resource, s.plan).Revision(t.key.metric, t.key.revision)
		if !f.covers(s.resource, t.key.month, t.key.late) || isLateMax(m, t.key.late) {
			continue
		}
		if n := schema.ValueOrZero(f.totals, t.key); n.Cmp(t.atMonth(schema.MaxTime)) != 0 {
			f.find("of %s, %s of %s has %s of %s in %s, and its records have %s", s.ResourcePath, s.instance, s.ProjectPath, t.atMonth(schema.MaxTime), t.key.metric, schema.MonthName(t.key.month), n)
		}
		delete(f.totals, t.key)
	}
	if len(f.totals) > 0 {
		f.find("%d totals are missing", len(f.totals))
	}
}

func (f *verifying) compareLines() {
	for l := range lines.All(f.v) {
		f.res.Lines++
		versions := f.versions(l.key.Resource, l.key.Plan)
		_, m := versions.Revision(l.key.metric, l.key.revision)
		if !f.covers(l.key.Resource, l.key.month, l.key.late) || isLateMax(m, l.key.late) {
			continue
		}
		is, want := l.at(schema.MaxTime, l.key.ofMonth()), schema.ValueOrZero(f.lines, l.key)
		if m.Function == plan.Gauge {
			w := windowOf(versions, &l.key)
			var rate *big.Int
			is = l.at(w.To, w)
			want, rate = f.ran(&l.key, w)
			if rate.Cmp(l.rate) != 0 {
				f.find("the line of plan %s for %s in %s runs at %s, but its instances run at %s", l.key.Plan, l.key.metric, schema.MonthName(l.key.month), l.rate, rate)
			}
		}
		if is.Cmp(want) != 0 {
			f.find("the line of plan %s for %s in %s has %s, and its records have %s", l.key.Plan, l.key.metric, schema.MonthName(l.key.month), is, want)
		}
		delete(f.lines, l.key)
	}
	if len(f.lines) > 0 {
		f.find("%d lines are missing", len(f.lines))
	}
}

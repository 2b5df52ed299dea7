package report

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/system"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/daily"
	"acquired/fsm/usage/internal/meter"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// summedDays has the daily sums that a report needs, added up over the consumers.
type summedDays struct {
	// plans has a series without labels for each plan whose sums are read, and projects their projects.
	plans    map[schema.ProjectPlanKey]*bill.Series
	projects []uint64
	days     schema.Tally[lineOnDay]
	// missing is the quantity of each line that is not in days.
	missing   schema.Tally[bill.LineKey]
	hasGauges bool
}

type lineOnDay struct {
	line bill.LineKey
	day  int64
}

// readDailySums returns nil if the report needs records: for labels, maxima and intervals, and for usage
// from before daily.Format that is not in the sums.
func (b *builder) readDailySums(in meter.Scope, reads *acl.History, from, until int64) *summedDays {
	hasLabels := slices.ContainsFunc(b.by, func(name string) bool { return slices.Contains(labels, name) })
	if hasLabels || system.CurrentFormat(b.v) < daily.Format || daily.IsBackfilling(b.v) {
		return nil
	}
	summed := &summedDays{plans: make(map[schema.ProjectPlanKey]*bill.Series)}
	for l := range in.Lines(b.v) {
		if !l.IsReadable(reads, l.Key.ProjectPlanKey) {
			continue
		}
		s := &bill.Series{SeriesNames: bill.SeriesNames{Project: l.Key.Project, Resource: l.Key.Resource, Plan: l.Key.Plan}, Paths: l.Paths}
		_, m := b.versions(s).Revision(l.Key.Metric, l.Key.Revision)
		switch {
		case m.Function == plan.Gauge: // it runs on into months in which it has no line
			summed.hasGauges = true
		case l.Key.Month < from || l.Key.Month >= until:
			continue
		case m.Function == plan.Sum:
			summed.missing.Add(l.Key, l.Quantity)
		default:
			return nil
		}
		summed.plans[l.Key.ProjectPlanKey] = s
		summed.projects = append(summed.projects, l.Key.Project)
	}
	slices.Sort(summed.projects)
	for _, project := range slices.Compact(summed.projects) {
		for stored := range daily.OfProject(b.v, project, from, until) {
			if s := summed.plans[stored.Key.ProjectPlanKey]; s != nil {
				summed.add(&stored, &b.versions(s)[stored.Key.Version-1])
			}
		}
	}
	for _, line := range summed.missing.Keys {
		if summed.missing.Sums[line].Sign() != 0 {
			return nil
		}
	}
	return summed
}

func (summed *summedDays) add(stored *daily.Row, version *plan.Version) {
	key, total := stored.Key, stored.Total()
	var lines []bill.LineKey
	for i, m := range daily.Metrics(version) {
		line := bill.LineKey{ProjectPlanKey: key.ProjectPlanKey, Metric: m.Name, Month: key.Month, Revision: m.Revision, Late: key.Late, Paid: key.Paid}
		summed.missing.Add(line, schema.Sub(nil, total.Quantities[i]))
		lines = append(lines, line)
	}
	for day, sum := range stored.Days() {
		for i, line := range lines {
			summed.days.Add(lineOnDay{line, day}, sum.Quantities[i])
		}
	}
}

// addSummedDays adds the daily sums, and the days of gauges, whose points outlive their records too.
func (b *builder) addSummedDays(summed *summedDays, in meter.Scope, reads *acl.History, from, until int64) error {
	for _, key := range summed.days.Keys {
		line := key.line
		s := summed.plans[line.ProjectPlanKey]
		b.day = schema.DayName(key.day)
		b.enter(s, b.versions(s), line.Metric, plan.Window{Month: line.Month, Revision: line.Revision}, summed.days.Sums[key], line.Late)
	}
	if !summed.hasGauges {
		return nil
	}
	_, err := b.seriesOf(in, reads, func(s *bill.Series, versions plan.Versions, name string) {
		b.addGaugeDays(s, versions, name, from, until)
	})
	return err
}

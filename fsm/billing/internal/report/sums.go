package report

import (
	"iter"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/system"
)

// sumReader reads plans and daily sums (precomputed usage totals for each day) for one query.
type sumReader struct {
	v *command.ReadView
	// hasSums is false until the upgrade has added all records to the sums.
	hasSums bool
	plans   map[schema.ProjectPlanKey]priceplan.Versions
	names   *daily.Names
}

func newSumReader(v *command.ReadView) *sumReader {
	return &sumReader{
		v: v, hasSums: system.CurrentFormat(v) >= daily.Format && !daily.IsBackfilling(v),
		plans: make(map[schema.ProjectPlanKey]priceplan.Versions), names: daily.NewNames(v),
	}
}

func (r *sumReader) versionsOf(key schema.ProjectPlanKey) priceplan.Versions {
	// All projects share the versions of a plan.
	key.Project = 0
	versions, ok := r.plans[key]
	if !ok {
		versions = priceplan.VersionsOf(r.v, key.Resource, key.Plan)
		r.plans[key] = versions
	}
	return versions
}

func (r *sumReader) metricOf(key *bill.LineKey) *priceplan.Metric {
	_, m := r.versionsOf(key.ProjectPlanKey).Revision(key.Metric, key.Revision)
	return m
}

// totalsOf returns the monthly totals of an exception: a series of records that the daily sums alone do not describe.
func (r *sumReader) totalsOf(e daily.Exception) iter.Seq[bill.Total] {
	first := bill.TotalKey{Series: e.Series, Month: e.Bill.Month}
	return bill.Totals.Between(r.v, first, bill.TotalKey{Series: e.Series, Month: e.Bill.Month + 1})
}

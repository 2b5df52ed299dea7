package report

import (
	"iter"

	"acquired/fsm/command"
	"acquired/fsm/system"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/daily"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// sumReader reads plans and daily sums for one query.
type sumReader struct {
	v *command.Reading
	// hasSums is false until the upgrade has added all records to the sums.
	hasSums   bool
	plans     map[schema.ProjectPlanKey]plan.Versions
	consumers map[command.ID]string
	total     daily.Sum
}

func newSumReader(v *command.Reading) *sumReader {
	return &sumReader{
		v: v, hasSums: system.CurrentFormat(v) >= daily.Format && !daily.IsBackfilling(v),
		plans: make(map[schema.ProjectPlanKey]plan.Versions), consumers: make(map[command.ID]string),
	}
}

func (r *sumReader) versionsOf(key schema.ProjectPlanKey) plan.Versions {
	key.Project = 0
	versions, ok := r.plans[key]
	if !ok {
		versions = plan.VersionsOf(r.v, key.Resource, key.Plan)
		r.plans[key] = versions
	}
	return versions
}

func (r *sumReader) metricOf(key *bill.LineKey) *plan.Metric {
	_, m := r.versionsOf(key.ProjectPlanKey).Revision(key.Metric, key.Revision)
	return m
}

// metricsOf returns the metrics that the quantities of a row belong to.
func (r *sumReader) metricsOf(key *daily.Key) []*plan.Metric {
	return daily.Metrics(&r.versionsOf(key.ProjectPlanKey)[key.Version-1])
}

// A query that has looked up manyLabels names reads up to maxScannedLabels at once, which is cheaper.
const manyLabels, maxScannedLabels = 200, 10_000

func (r *sumReader) consumerName(label command.ID) string {
	name, ok := r.consumers[label]
	if ok {
		return name
	}
	name = daily.LabelName(r.v, label)
	r.consumers[label] = name
	if len(r.consumers) == manyLabels {
		daily.ReadLabels(r.v, r.consumers, maxScannedLabels)
	}
	return name
}

// totalOf returns the sum of a row's month. It is valid until the next call.
func (r *sumReader) totalOf(stored *daily.Row) *daily.Sum {
	stored.ReadTotal(&r.total)
	return &r.total
}

// incompleteBills compares a project's lines with its sums over all consumers. The sums lack the records
// that expired before the upgrade.
func (r *sumReader) incompleteBills(lines []bill.Line, whole []daily.Row) map[schema.BillKey]bool {
	var summed schema.Tally[bill.LineKey]
	for i := range whole {
		key, total := &whole[i].Key, r.totalOf(&whole[i])
		for j, m := range r.metricsOf(key) {
			line := bill.LineKey{ProjectPlanKey: key.ProjectPlanKey, Metric: m.Name, Month: key.Month, Revision: m.Revision, Late: key.Late, Paid: key.Paid}
			summed.Add(line, total.Quantities[j])
		}
	}
	incomplete := make(map[schema.BillKey]bool)
	for i := range lines {
		l := &lines[i]
		if schema.ValueOrZero(summed.Sums, l.Key).Cmp(l.Quantity) != 0 && r.metricOf(&l.Key).Function == plan.Sum {
			incomplete[billOfLine(&l.Key)] = true
		}
	}
	return incomplete
}

// totalsOf returns the totals of the series and month of an exception.
func (r *sumReader) totalsOf(e daily.Exception) iter.Seq[bill.Total] {
	return bill.Totals.Between(r.v, bill.TotalKey{Series: e.Series, Month: e.Bill.Month}, bill.TotalKey{Series: e.Series, Month: e.Bill.Month + 1})
}

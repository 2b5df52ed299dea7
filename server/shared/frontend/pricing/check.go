package pricing

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"acquired/fsm/core/calendar"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file finds stored prices that do not charge what they state. A plan is a resource's price list, and each of its
// metrics prices one reported quantity (a measure). A metric's per is how much of the measure makes one priced unit.
// Built-in queues report in milliseconds and Slurm in seconds, so a per that suits one is wrong for the other.

// Check returns the problems of one stored plan of a resource, or of all if the name is empty. It skips versions
// that end by tomorrow, because no change could apply sooner.
func (c *Cluster) Check(ctx context.Context, api pb.UsageClient, resource, name string) (problems []string, err error) {
	versions, err := VersionsFrom(ctx, api, resource, calendar.NextDay(time.Now().UnixNano()))
	if err != nil {
		return nil, ignoreHidden(err)
	}
	failed, err := api.Failed(ctx, &pb.FailedUsageRequest{Resource: resource})
	if ignoreHidden(err) != nil {
		return nil, err
	}
	drivesPay := IsTier(resource) && slices.ContainsFunc(versions, func(version *pb.UsagePlan) bool { return version.Name == DrivePlan })
	for _, version := range versions {
		if name != "" && version.Name != name {
			continue
		}
		plan, err := c.Open(ctx, version)
		if err != nil {
			return nil, err
		}
		if drivesPay && slices.ContainsFunc(plan.Metrics, plan.missesDrives) {
			// The plan for drives has superseded this plan. Do not report it, because a plan cannot be deleted.
			continue
		}
		tiny, err := plan.findTinyUsage(ctx, api)
		if err != nil {
			return nil, err
		}
		for _, problem := range slices.Concat(plan.storedProblems(), tiny, findUnpriced(plan.Name, failed.GetFailed())) {
			problems = append(problems, fmt.Sprintf("in plan %s of %s (version %d), %s", plan.Name, resource, plan.Version, problem))
		}
	}
	return problems, nil
}

// storedProblems describes the plan's wrong prices. It adds a remedy if setting the price again would not work.
func (p *Plan) storedProblems() (problems []string) {
	for _, m := range p.Metrics {
		problem := p.problemWith(m)
		if problem == "" || !isCharged(m) {
			continue
		}
		switch m.Function {
		case "gauge":
			problem += " (a used gauge cannot be rescaled: in a plan file, keep its per, give it a price of 0, and add a metric with another name)"
		case "max", "interval":
			problem += " (once used, it can change only on the first of a month)"
		}
		problems = append(problems, problem)
	}
	return problems
}

// isScaledForQueues reports whether a metric charges its listed price for the jobs of a built-in queue, but would
// charge a different amount for Slurm jobs.
func isScaledForQueues(m *pb.UsageMetric) bool {
	return isCharged(m) && queueJobs.agreesWith(m) && slurmJobs.overcharge(m) != nil
}

// findTinyUsage describes the metrics that are scaled for a built-in queue although no queue uses the plan, and that
// counted almost nothing in this month and the last. Their records probably use a much larger unit.
func (p *Plan) findTinyUsage(ctx context.Context, api pb.UsageClient) (problems []string, err error) {
	if p.known == queueJobs || !slices.ContainsFunc(p.Metrics, isScaledForQueues) {
		return nil, nil
	}
	const tiny = 0.1 // 360,000 GPU-hours, if they are read as milliseconds
	thisMonth, nextMonth := calendar.Month(time.Now().UnixNano())
	lastMonth, _ := calendar.Month(thisMonth - 1)
	report, err := api.Report(ctx, &pb.UsageReportRequest{
		Resource: p.Resource, FromUnixNanos: lastMonth, UntilUnixNanos: nextMonth, By: []string{"resource", "plan", "metric"}, Limit: 1000,
	})
	for _, row := range report.GetRows() {
		m := FindMetric(p.UsagePlan, row.Metric)
		quantity, notNumber := strconv.ParseFloat(row.Quantity, 64)
		if row.Plan == p.Name && m != nil && isScaledForQueues(m) && notNumber == nil && quantity < tiny {
			problems = append(problems, fmt.Sprintf("%s is scaled for jobs, but no queue uses the plan and its records cost almost nothing: if they are in %s, set per to 1 (--per 1)", m.Name, m.Unit))
		}
	}
	return slices.Compact(problems), ignoreHidden(err)
}

// CheckImport refuses a plan that would charge a scheduler's jobs in the wrong unit. A per that may be
// intended gets only a warning.
func CheckImport(version *pb.UsagePlan) (warnings []string, err error) {
	for _, m := range version.Metrics {
		if isScaledForQueues(m) {
			return nil, fault.Invalid.New("cannot use plan %s for this import: it has prices for a built-in queue, which measures jobs in other units", version.Name)
		}
		isUnscaled := isCharged(m) && m.Per <= 1 && slurmJobs.find(mainMeasures(m)...) != nil
		if ratio := slurmJobs.overcharge(m); isUnscaled && ratio != nil {
			return nil, fault.Invalid.New("in plan %s, %s", version.Name, describeOvercharge(m, ratio))
		}
	}
	plan := Plan{UsagePlan: version, known: slurmJobs}
	return plan.Warnings(), nil
}

// findUnpriced describes the first usage record that failed because the plan prices none of the record's measures.
func findUnpriced(plan string, failed []*pb.FailedUsage) []string {
	for _, f := range failed {
		if f.Reason == "no-metric" && f.Record.Plan == plan && len(f.Record.Measures) > 0 {
			return []string{"records have failed because nothing prices their measure " + f.Record.Measures[0].Name}
		}
	}
	return nil
}

// VersionsFrom returns the versions of a resource's plans that apply at a time or later.
func VersionsFrom(ctx context.Context, api pb.UsageClient, resource string, at int64) (plans []*pb.UsagePlan, err error) {
	req := &pb.PlansRequest{Resource: resource}
	for {
		page, err := api.Plans(ctx, req)
		if err != nil {
			return nil, err
		}
		for _, plan := range page.Plans {
			plans = slices.DeleteFunc(plans, func(earlier *pb.UsagePlan) bool {
				isReplaced := plan.FromUnixNanos <= at || plan.FromUnixNanos == earlier.FromUnixNanos
				return earlier.Name == plan.Name && isReplaced
			})
			plans = append(plans, plan)
		}
		if req.Cursor = page.Cursor; req.Cursor == "" {
			return plans, nil
		}
	}
}

package pricing

import (
	"context"
	"fmt"
	"slices"
	"time"

	"acquired/fsm/calendar"
	pb "acquired/proto/acquired/v1"
)

// Check returns the problems of one stored plan of a resource, or of all if the name is empty. It skips versions
// that end by tomorrow, because no change could apply sooner.
func (c *Cluster) Check(ctx context.Context, api pb.UsageClient, resource, name string) (problems []string, err error) {
	versions, err := VersionsFrom(ctx, api, resource, calendar.NextDay(time.Now().UnixNano()))
	if err != nil {
		return nil, err
	}
	failed, err := api.Failed(ctx, &pb.FailedUsageRequest{Resource: resource})
	if IgnoreHidden(err) != nil {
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
			continue // it has been superseded, and a plan cannot be deleted
		}
		for _, problem := range append(plan.Problems(), findUnpriced(plan.Name, failed.GetFailed())...) {
			problems = append(problems, fmt.Sprintf("in plan %s of %s (version %d), %s", plan.Name, resource, plan.Version, problem))
		}
	}
	return problems, nil
}

// findUnpriced describes the first record that failed because a plan has none of its measures.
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

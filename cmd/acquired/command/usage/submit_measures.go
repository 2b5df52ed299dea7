package usage

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// maxUnusedMeasures is how many measures the warning about one plan names.
const maxUnusedMeasures = 10

// measureCheck finds the measures of counted records that their plans ignore.
type measureCheck struct {
	plans []*checkedPlan
}

type checkedPlan struct {
	resource, name string
	versions       []*pb.UsagePlan
	// err is why the versions could not be read.
	err    error
	unused []unusedMeasure
}

type unusedMeasure struct {
	name      string
	firstLine int
}

func (c *measureCheck) add(ctx context.Context, usage pb.UsageClient, l inputLine) {
	p := c.planOf(ctx, usage, l.record)
	version := versionInForce(p.versions, l.record.EndUnixNanos)
	if version == nil {
		return
	}
	for _, m := range l.record.Measures {
		isListed := slices.ContainsFunc(p.unused, func(u unusedMeasure) bool { return u.name == m.Name })
		if !isListed && len(p.unused) <= maxUnusedMeasures && !planUsesMeasure(version, m.Name) {
			p.unused = append(p.unused, unusedMeasure{m.Name, l.number})
		}
	}
}

// planOf returns the plan of a record, and fetches each plan only once.
func (c *measureCheck) planOf(ctx context.Context, usage pb.UsageClient, r *pb.UsageRecord) *checkedPlan {
	for _, p := range c.plans {
		if p.resource == r.Resource && p.name == r.Plan {
			return p
		}
	}
	p := &checkedPlan{resource: r.Resource, name: r.Plan}
	for page, err := range client.Pages(ctx, usage.Plans, &pb.PlansRequest{Resource: r.Resource, Name: r.Plan}) {
		p.versions = append(p.versions, page.GetPlans()...)
		p.err = err
	}
	c.plans = append(c.plans, p)
	return p
}

// versionInForce returns the version of a plan that applies at a time, or nil.
func versionInForce(versions []*pb.UsagePlan, nanos int64) *pb.UsagePlan {
	for _, version := range slices.Backward(versions) {
		if version.FromUnixNanos <= nanos {
			return version
		}
	}
	return nil
}

func planUsesMeasure(version *pb.UsagePlan, measure string) bool {
	hasMeasure := func(t *pb.UsageTerm) bool { return slices.Contains(t.Measures, measure) }
	return slices.ContainsFunc(version.Metrics, func(m *pb.UsageMetric) bool {
		return slices.ContainsFunc(m.Terms, hasMeasure) || slices.ContainsFunc(m.Before, hasMeasure)
	})
}

// warning returns "" if the plan uses all measures.
func (p *checkedPlan) warning() string {
	if p.err != nil {
		return fmt.Sprintf("could not check the measures against plan %s of %s: %v", p.name, p.resource, p.err)
	}
	if len(p.unused) == 0 {
		return ""
	}
	var names []string
	for _, m := range p.unused {
		names = append(names, fmt.Sprintf("%s (first on line %d)", m.name, m.firstLine))
	}
	if len(names) > maxUnusedMeasures {
		names[maxUnusedMeasures] = "and more"
	}
	return fmt.Sprintf("plan %s of %s does not use these measures, so they are not charged: %s", p.name, p.resource, strings.Join(names, ", "))
}

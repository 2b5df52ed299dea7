package pricing

import (
	"context"
	"errors"
	"slices"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// ServiceTag marks the nodes that "service create" has created.
const ServiceTag = "service"

// Cluster finds out which source of usage records (a queue, the drives or a service) reports to a plan, as far as the
// caller may see. It caches the list of queues, so use it for only one command or page.
type Cluster struct {
	ACL pb.AclClient
	Job pb.JobClient

	// queuePlans is nil until the queues have been read.
	queuePlans map[planName]bool
}

type planName struct{ resource, name string }

// NewPlan is [Cluster.Open] for a caller that already knows whether a queue uses the plan, and whether its resource
// has ServiceTag.
func NewPlan(plan *pb.UsagePlan, isQueued, isService bool) *Plan {
	switch {
	case IsTier(plan.Resource) && plan.Name == DrivePlan:
		return &Plan{UsagePlan: plan, known: drives}
	case isQueued:
		return &Plan{UsagePlan: plan, known: queueJobs}
	case isService:
		return &Plan{UsagePlan: plan, known: ownService}
	}
	return &Plan{UsagePlan: plan}
}

// Open wraps a plan for editing or checking, and records the plan's source of usage if the cluster reveals it. The plan
// need not be stored yet.
func (c *Cluster) Open(ctx context.Context, plan *pb.UsagePlan) (*Plan, error) {
	if IsTier(plan.Resource) && plan.Name == DrivePlan {
		return &Plan{UsagePlan: plan, known: drives}, nil
	}
	if err := c.readQueues(ctx); err != nil {
		return nil, err
	}
	if c.queuePlans[planName{plan.Resource, plan.Name}] {
		return &Plan{UsagePlan: plan, known: queueJobs}, nil
	}
	node, err := c.ACL.Describe(ctx, &pb.DescribeRequest{Path: plan.Resource})
	if slices.ContainsFunc(node.GetAnnotations(), func(a *pb.Annotation) bool { return a.Tag == ServiceTag }) {
		return &Plan{UsagePlan: plan, known: ownService}, nil
	}
	return &Plan{UsagePlan: plan}, ignoreHidden(err)
}

func (c *Cluster) readQueues(ctx context.Context) error {
	if c.queuePlans != nil {
		return nil
	}
	c.queuePlans = make(map[planName]bool)
	req := &pb.QueuesRequest{Limit: 1000}
	for {
		page, err := c.Job.Queues(ctx, req)
		if err != nil {
			return ignoreHidden(err)
		}
		for _, q := range page.Queues {
			c.queuePlans[planName{q.Resource, q.Plan}] = true
		}
		if req.Cursor = page.Cursor; req.Cursor == "" {
			return nil
		}
	}
}

// ignoreHidden drops an error that says that something is missing, or that the caller may not see it.
func ignoreHidden(err error) error {
	if errors.Is(err, fault.NotFound) || errors.Is(err, fault.Denied) {
		return nil
	}
	return err
}

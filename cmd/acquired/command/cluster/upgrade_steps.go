package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/slurm/connector"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// This file has the functions behind upgradeChecks, the table of `cluster upgrade --check`. Each function tests
// whether one piece of advice applies to the cluster. If so, it returns the shell commands ("steps") to suggest, and
// otherwise nil. The text of the advice is in the table.

// listAll fetches all pages of a list. If the listed directory does not exist, the list is empty.
func listAll[T any](page func(cursor string, limit uint32) ([]T, string, error)) ([]T, error) {
	all, _, err := cli.Gather(&cli.ListFlags{}, page)
	if errors.Is(err, fault.NotFound) {
		return nil, nil
	}
	return all, err
}

// defaultMinFree is the free disk space below which a voter stops writes. It is assumed for older nodes, which do not
// report their own threshold.
const defaultMinFree = 1 << 30

func unreadyNodeSteps(ctx context.Context, c *client.Client) ([]string, error) {
	status, err := c.Cluster.Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return nil, err
	}
	members := slices.DeleteFunc(status.Nodes, func(n *pb.NodeStatus) bool { return n.Suffrage == "none" })
	for i, described := range describeNodes(members) {
		node := examineNode(ctx, c, described)
		isLow := node.DiskSize > 0 && node.DiskFree < cmp.Or(node.DiskMinFree, defaultMinFree)
		if isLow || !members[i].Healthy || members[i].Version != members[0].Version {
			return []string{"acquired cluster doctor"}, nil
		}
	}
	return nil, nil
}

func billWithoutPayerSteps(ctx context.Context, c *client.Client) (steps []string, err error) {
	bills, err := listAll(func(cursor string, limit uint32) ([]*pb.UsageBill, string, error) {
		res, err := c.Usage.Bills(ctx, &pb.UsageBillsRequest{Cursor: cursor, Limit: limit})
		return res.GetBills(), res.GetCursor(), err
	})
	for _, bill := range bills {
		if bill.Payer == "" {
			steps = append(steps, "acquired usage bills "+bill.Project)
		}
	}
	slices.Sort(steps)
	return slices.Compact(steps), err
}

func costExportSteps(ctx context.Context, c *client.Client) ([]string, error) {
	res, err := c.Usage.Bills(ctx, &pb.UsageBillsRequest{Limit: 1})
	if err != nil && !errors.Is(err, fault.NotFound) {
		return nil, err
	}
	if len(res.GetBills()) == 0 {
		return nil, nil
	}
	return []string{"acquired usage export --help"}, nil
}

// linkByNameSteps suggests reviewing every identity source that has users, because format 3 does not record whether a
// user was linked by name alone.
func linkByNameSteps(ctx context.Context, c *client.Client) (steps []string, err error) {
	res, err := c.Source.List(ctx, &pb.SourcesRequest{})
	for _, s := range res.GetSources() {
		if s.Users > 0 {
			steps = append(steps, "acquired identity source links "+s.Source.Name+" --by-name")
		}
	}
	return steps, err
}

// sharedDirectorySteps applies if two identity sources put their users into the same directory.
func sharedDirectorySteps(ctx context.Context, c *client.Client) ([]string, error) {
	res, err := c.Source.List(ctx, &pb.SourcesRequest{})
	taken := make(map[string]bool)
	for _, s := range res.GetSources() {
		if taken[s.Source.Into] {
			return []string{"acquired identity source list -o yaml"}, nil
		}
		taken[s.Source.Into] = true
	}
	return nil, err
}

func uploadScriptSteps(ctx context.Context, c *client.Client) ([]string, error) {
	drives, err := listAll(func(cursor string, limit uint32) ([]*pb.DriveInfo, string, error) {
		res, err := c.Drive.Drives(ctx, &pb.DrivesRequest{Cursor: cursor, Limit: limit})
		return res.GetDrives(), res.GetCursor(), err
	})
	if err != nil || len(drives) == 0 {
		return nil, err
	}
	return []string{"acquired drive put --help"}, nil
}

func listQueues(ctx context.Context, c *client.Client) ([]*pb.QueueDescription, error) {
	return listAll(func(cursor string, limit uint32) ([]*pb.QueueDescription, string, error) {
		res, err := c.Job.Queues(ctx, &pb.QueuesRequest{Cursor: cursor, Limit: limit})
		return res.GetQueues(), res.GetCursor(), err
	})
}

func workerSteps(ctx context.Context, c *client.Client) (steps []string, err error) {
	queues, err := listQueues(ctx, c)
	if err != nil {
		return nil, err
	}
	for _, queue := range queues {
		res, err := c.Job.Workers(ctx, &pb.WorkersRequest{Queue: queue.Path, Limit: 1})
		if err != nil {
			return nil, err
		}
		if len(res.Workers) > 0 {
			steps = append(steps, "acquired worker list "+queue.Path)
		}
	}
	return steps, nil
}

func wrongPriceSteps(ctx context.Context, c *client.Client) ([]string, error) {
	if len(findWrongPrices(ctx, c)) == 0 {
		return nil, nil
	}
	return []string{"acquired cluster doctor"}, nil
}

func guessedScaleSteps(ctx context.Context, c *client.Client) (steps []string, err error) {
	cluster := &pricing.Cluster{ACL: c.Acl, Job: c.Job}
	for page, err := range client.Pages(ctx, c.Claim.Resources, &pb.ResourcesRequest{}) {
		if errors.Is(err, fault.NotFound) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		for _, resource := range page.Resources {
			guesses, err := cluster.GuessedScales(ctx, c.Usage, resource.Path)
			if err != nil {
				return nil, err
			}
			for _, guess := range guesses {
				steps = append(steps, "acquired price show "+resource.Path+" # "+guess)
			}
		}
	}
	return steps, nil
}

func jobScriptSteps(ctx context.Context, c *client.Client) ([]string, error) {
	queues, err := listQueues(ctx, c)
	if err != nil || len(queues) == 0 {
		return nil, err
	}
	return []string{"acquired job submit --help"}, nil
}

func workLimitSteps(context.Context, *client.Client) ([]string, error) {
	return []string{"acquired user-limit reset work"}, nil
}

// connectorSteps suggests a preview for each resource whose usage comes from the Slurm connector.
func connectorSteps(ctx context.Context, c *client.Client) (steps []string, err error) {
	resources, err := listAll(func(cursor string, limit uint32) ([]*pb.ClaimResource, string, error) {
		res, err := c.Claim.Resources(ctx, &pb.ResourcesRequest{Cursor: cursor, Limit: limit})
		return res.GetResources(), res.GetCursor(), err
	})
	if err != nil {
		return nil, err
	}
	for _, resource := range resources {
		plans, err := listAll(func(cursor string, limit uint32) ([]*pb.UsagePlan, string, error) {
			res, err := c.Usage.Plans(ctx, &pb.PlansRequest{Resource: resource.Path, Cursor: cursor, Limit: limit})
			return res.GetPlans(), res.GetCursor(), err
		})
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(plans, isSlurmPlan) {
			steps = append(steps, "acquired slurm plan "+resource.Path)
		}
	}
	return steps, nil
}

func isSlurmPlan(plan *pb.UsagePlan) bool {
	return slices.ContainsFunc(plan.Metrics, func(m *pb.UsageMetric) bool { return m.Name == connector.Measure })
}

// renewalSteps applies if any project has more than one allocation.
func renewalSteps(ctx context.Context, c *client.Client) ([]string, error) {
	allocations, err := listAll(func(cursor string, limit uint32) ([]*pb.ProjectAllocation, string, error) {
		res, err := c.Allocation.List(ctx, &pb.ListAllocationsRequest{Cursor: cursor, Limit: limit})
		return res.GetAllocations(), res.GetCursor(), err
	})
	funded := make(map[string]bool)
	for _, allocation := range allocations {
		if funded[allocation.Project] {
			return []string{"acquired allocation list"}, nil
		}
		funded[allocation.Project] = true
	}
	return nil, err
}

func retentionSteps(ctx context.Context, c *client.Client) ([]string, error) {
	terms, err := c.Usage.Terms(ctx, &pb.UsageTermsRequest{})
	if err != nil || terms.KeepDays != format4KeepDays {
		return nil, err
	}
	return []string{fmt.Sprintf("acquired usage set-terms --slack-days %d --keep-days 730", terms.SlackDays)}, nil
}

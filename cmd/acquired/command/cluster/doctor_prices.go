package cluster

import (
	"context"
	"errors"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// findWrongPrices checks the pricing plans of all resources. It reports prices that contradict their units, and prices
// for metrics that are never reported.
func findWrongPrices(ctx context.Context, c *client.Client) (found []finding) {
	ctx, cancel := context.WithTimeout(client.WithRead(ctx, client.Seen), 3*doctorTimeout)
	defer cancel()
	cluster := &pricing.Cluster{ACL: c.Acl, Job: c.Job}
	for page, err := range client.Pages(ctx, c.Claim.Resources, &pb.ResourcesRequest{}) {
		if err != nil {
			return append(found, pricesUnchecked(err)...)
		}
		for _, resource := range page.Resources {
			problems, err := cluster.Check(ctx, c.Usage, resource.Path, "")
			if err != nil {
				return append(found, pricesUnchecked(err)...)
			}
			advice := "set the price again, with its unit: acquired price set " + resource.Path + " 'AMOUNT ASSET per UNIT' --plan PLAN --metric METRIC; see docs/manage/prices.md"
			for _, problem := range problems {
				found = append(found, finding{"", "price", problem, advice})
			}
		}
	}
	return found
}

// pricesUnchecked returns a finding for an error that interrupted the check. It ignores the errors that mean that there
// are no prices, that the caller may not read them, or that the cluster must be upgraded first.
func pricesUnchecked(err error) []finding {
	if errors.Is(err, fault.NotFound) || errors.Is(err, fault.Denied) || fault.IsUnsupported(err) {
		return nil
	}
	return []finding{{"", "price", "not all prices were checked: " + err.Error(), "fix the other findings, and run doctor again"}}
}

package cluster

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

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

// findMisspeltClasses reports the projects that pay a plan's ordinary prices, because it spells their class in another way.
func findMisspeltClasses(ctx context.Context, c *client.Client) (found []finding) {
	ctx, cancel := context.WithTimeout(client.WithRead(ctx, client.Seen), 3*doctorTimeout)
	defer cancel()
	res, err := c.Usage.Classes(ctx, &pb.ClassesRequest{Mismatches: true})
	if errors.Is(err, fault.Invalid) { // a node of the last release ignores the field, and misses the project
		return nil
	}
	if err != nil {
		return pricesUnchecked(err)
	}
	for _, m := range res.Mismatches {
		problem := fmt.Sprintf("%s has the class %s, and pays the ordinary prices of %s, whose plan %s spells it %s", m.Project, m.Class, m.Resource, m.Plan, m.PricedClass)
		advice := fmt.Sprintf("correct the plan, or run acquired usage class set %s %s; see docs/manage/prices.md", m.Project, m.PricedClass)
		found = append(found, finding{"", "price", problem, advice})
	}
	return found
}

// findMisspeltTiers reports a price for a tier that no store has, but only while a store's tier has no price. Otherwise
// it is the price of a former or future tier.
func findMisspeltTiers(ctx context.Context, c *client.Client) (found []finding) {
	ctx, cancel := context.WithTimeout(client.WithRead(ctx, client.Seen), 3*doctorTimeout)
	defer cancel()
	tiers, err := pricing.StoreTiers(ctx, c.Bucket)
	if err != nil {
		return pricesUnchecked(err)
	}
	priced, err := pricedTiers(ctx, c)
	if err != nil {
		return pricesUnchecked(err)
	}
	free := slices.DeleteFunc(slices.Clone(tiers), func(tier string) bool { return slices.Contains(priced, tier) })
	for _, tier := range priced {
		if len(free) > 0 && !slices.Contains(tiers, tier) {
			problem := fmt.Sprintf("the tier %s has a price, but no store has that tier, and these tiers are free: %s", tier, strings.Join(free, ", "))
			advice := "if the price was meant for one of them, run acquired price set storage/TIER PRICE --revenue ACCOUNT; to keep a tier free, set its price to 0"
			found = append(found, finding{"", "price", problem, advice})
		}
	}
	return found
}

// pricedTiers returns the names of the tiers that have a plan for drives.
func pricedTiers(ctx context.Context, c *client.Client) (tiers []string, _ error) {
	for page, err := range client.Pages(ctx, c.Claim.Resources, &pb.ResourcesRequest{}) {
		if err != nil {
			return nil, err
		}
		for _, resource := range page.Resources {
			if !pricing.IsTier(resource.Path) {
				continue
			}
			res, err := c.Usage.Plans(ctx, &pb.PlansRequest{Resource: resource.Path, Name: pricing.DrivePlan, Limit: 1})
			if err != nil {
				return nil, err
			}
			if len(res.Plans) > 0 {
				tiers = append(tiers, path.Base(resource.Path))
			}
		}
	}
	return tiers, nil
}

// pricesUnchecked returns a finding for an error that interrupted the check. It ignores the errors that mean that there
// are no prices, that the caller may not read them, or that the cluster must be upgraded first.
func pricesUnchecked(err error) []finding {
	if errors.Is(err, fault.NotFound) || errors.Is(err, fault.Denied) || fault.IsUnsupported(err) {
		return nil
	}
	return []finding{{"", "price", "not all prices were checked: " + err.Error(), "fix the other findings, and run doctor again"}}
}

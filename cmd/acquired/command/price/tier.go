package price

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// The resource of a storage tier does not exist until the first drive uses the tier. This file creates it for a price.

// createTiers creates the missing tiers of plans for drives, unless the plans only go into a request for approval.
func createTiers(ctx context.Context, cmd *cobra.Command, c *client.Client, plans []*pricing.Plan) error {
	var resources []string
	for _, plan := range plans {
		if pricing.IsTier(plan.Resource) && plan.Name == pricing.DrivePlan && !slices.Contains(resources, plan.Resource) {
			resources = append(resources, plan.Resource)
		}
	}
	if cli.IsAsking(ctx) {
		return nil
	}
	return createMissingTiers(ctx, cmd, c, resources...)
}

// createPricedTier creates the resource of a storage tier, if it is missing and the price is a valid one for drives.
func createPricedTier(ctx context.Context, cmd *cobra.Command, c *client.Client, req *pb.SetPriceRequest) error {
	if req.DryRun || !pricing.IsTier(req.Resource) {
		return nil
	}
	preview, err := pricing.DryRun(ctx, c, req)
	if err != nil || preview.Plan != pricing.DrivePlan {
		return err
	}
	return createMissingTiers(ctx, cmd, c, req.Resource)
}

// createMissingTiers creates nothing if one of the missing tiers is unknown to the stores.
func createMissingTiers(ctx context.Context, cmd *cobra.Command, c *client.Client, resources ...string) error {
	var missing []string
	for _, resource := range resources {
		// Storing the plan reports any other failure.
		if _, err := c.Usage.Plans(ctx, &pb.PlansRequest{Resource: resource, Limit: 1}); errors.Is(err, fault.NotFound) {
			missing = append(missing, resource)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	tiers, err := pricing.StoreTiers(ctx, c.Bucket)
	if err != nil {
		err = fmt.Errorf("cannot check that a store has the tier %s: %w", path.Base(missing[0]), err)
		return cli.WithHint(err, "if the name is right, first run acquired resource create %s", missing[0])
	}
	for _, resource := range missing {
		if err := pricing.CheckNewTier(resource, tiers); err != nil {
			return hintFutureTier(err, resource)
		}
	}
	for _, resource := range missing {
		if _, err := c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: resource}); err != nil {
			return cli.HintVisible(err)
		}
		if len(tiers) == 0 {
			cli.Warn(cmd, fmt.Sprintf("there is no store yet: drives will pay this price only if one gets a tier named %q", path.Base(resource)))
		}
	}
	return nil
}

func hintFutureTier(err error, resource string) error {
	return cli.WithHint(err, "for a tier that you will add later, first run acquired resource create %s", resource)
}

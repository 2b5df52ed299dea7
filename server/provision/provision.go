// Package provision creates a resource with its pool and price, for "slurm init" and the console.
package provision

import (
	"context"
	"errors"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// DefaultPlan is the plan that the Slurm connector uses by default.
	DefaultPlan = "basic"
	// SlurmMeasure is Slurm's billing, multiplied by seconds.
	SlurmMeasure = "billing"
	// MaxCoreWeight limits Slurm's billing for one core.
	MaxCoreWeight = 1 << 32
	// RevenueDirectory has the account of each resource that receives its payments.
	RevenueDirectory = "/account/centre/revenue"
)

// API has the services that Create calls.
type API struct {
	ACL    pb.AclClient
	Ledger pb.LedgerClient
	Claim  pb.ClaimClient
	Usage  pb.UsageClient
}

// Resource is a resource that allocations pay for.
type Resource struct {
	Path, Plan, Asset string
	// Pool and Revenue are the paths of accounts.
	Pool, Revenue string
	PoolMetadata  []*pb.Metadatum
	Metrics       []*pb.UsageMetric
}

// SlurmMetrics returns the metrics that the Slurm connector reports, given the price of a core-hour.
func SlurmMetrics(price *pb.UsagePrice, coreWeight uint64) []*pb.UsageMetric {
	return []*pb.UsageMetric{
		{Name: SlurmMeasure, Unit: "billed core-hour", Function: "sum", Per: 3600 * coreWeight, Prices: []*pb.UsagePrice{price}},
		{Name: "core", Unit: "core-hour", Function: "sum", Per: 3600},
		{Name: "memory", Unit: "GiB-hour", Function: "sum", Per: 3600 * 1024},
		{Name: "gpu", Unit: "GPU-hour", Function: "sum", Per: 3600},
	}
}

// Create creates what is missing of the asset, the resource and the accounts, and then puts the plan. It
// is safe to repeat after a failure. A pool that exists keeps its metadata.
func (r *Resource) Create(ctx context.Context, api API) error {
	_, err := api.Ledger.CreateAsset(ctx, r.asset())
	if err != nil && !errors.Is(err, fault.Exists) {
		return err
	}
	_, err = api.ACL.Describe(ctx, &pb.DescribeRequest{Path: r.Path})
	if errors.Is(err, fault.NotFound) {
		_, err = api.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: r.Path})
	}
	if err != nil {
		return err
	}
	for _, account := range r.accounts() {
		if _, err := api.Ledger.OpenAccount(ctx, account); err != nil && !errors.Is(err, fault.Exists) {
			return err
		}
	}
	_, err = api.Usage.PutPlan(ctx, r.plan())
	return err
}

// AddSteps adds the writes of Create to a transaction. It uses api only to find out what exists.
func (r *Resource) AddSteps(ctx context.Context, api API, tx *client.Transaction) error {
	_, err := api.Ledger.Asset(ctx, &pb.AssetRequest{Code: r.Asset})
	if errors.Is(err, fault.NotFound) {
		_, err = tx.Ledger.CreateAsset(ctx, r.asset())
	}
	if err != nil {
		return err
	}
	_, err = api.ACL.Describe(ctx, &pb.DescribeRequest{Path: r.Path})
	if errors.Is(err, fault.NotFound) {
		_, err = tx.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: r.Path})
	}
	if err != nil {
		return err
	}
	for _, account := range r.accounts() {
		_, err = api.ACL.Describe(ctx, &pb.DescribeRequest{Path: account.Path})
		if errors.Is(err, fault.NotFound) {
			_, err = tx.Ledger.OpenAccount(ctx, account)
		}
		if err != nil {
			return err
		}
	}
	_, err = tx.Usage.PutPlan(ctx, r.plan())
	return err
}

func (r *Resource) asset() *pb.CreateAssetRequest {
	return &pb.CreateAssetRequest{Code: r.Asset, Scale: 2}
}

func (r *Resource) accounts() []*pb.OpenAccountRequest {
	return []*pb.OpenAccountRequest{
		{Path: r.Pool, Asset: r.Asset, Overdraft: "unlimited", Metadata: r.PoolMetadata},
		{Path: r.Revenue, Asset: r.Asset},
	}
}

func (r *Resource) plan() *pb.PutPlanRequest {
	plan := &pb.UsagePlan{Resource: r.Path, Name: r.Plan, Revenue: []string{r.Revenue}, WithoutPrice: "fail", Metrics: r.Metrics}
	return &pb.PutPlanRequest{Plan: plan}
}

// Package provision creates a resource with its pool and price, for "slurm init", "queue create" and the console.
package provision

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/grpc"

	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

const (
	// DefaultPlan is the plan that the Slurm connector uses by default.
	DefaultPlan = pricing.DefaultPlan
	// SlurmMeasure is Slurm's billing, multiplied by seconds.
	SlurmMeasure = "billing"
	// RevenueDirectory has the account of each resource that receives its payments.
	RevenueDirectory = "/account/centre/revenue"
)

// Resource is a priced resource to create. Its pool is the account from which allocations (grants of money to
// projects) are made, and its revenue account receives the payments for usage.
type Resource struct {
	// Price sets the resource's prices, and Preview is the response to its dry run.
	Price   *pb.SetPriceRequest
	Preview *pb.SetPriceResponse
	// Pool is the path of an account.
	Pool string
}

// Prepare checks the prices of a resource, which need not exist, and changes nothing. price must name its reporter.
func Prepare(ctx context.Context, conn grpc.ClientConnInterface, price *pb.SetPriceRequest, pool string) (*Resource, error) {
	preview, err := pricing.DryRun(ctx, conn, price)
	if err != nil {
		return nil, err
	}
	return &Resource{Price: price, Preview: preview, Pool: pool}, nil
}

// Asset returns the asset of the prices and the accounts.
func (r *Resource) Asset() string { return r.Preview.Prices[0].Asset }

// Create creates what is missing, and then sets the prices. It is safe to repeat after a failure.
func (r *Resource) Create(ctx context.Context, conn grpc.ClientConnInterface) (*pb.SetPriceResponse, error) {
	if err := r.createMissing(ctx, conn); err != nil {
		return nil, err
	}
	return pb.NewUsageClient(conn).SetPrice(ctx, r.Price)
}

// createMissing creates the asset, the resource and the two accounts if they are missing. An existing pool keeps its
// metadata. It checks whether each item exists before writing it, so the writes can be the steps of a transaction.
func (r *Resource) createMissing(ctx context.Context, conn grpc.ClientConnInterface) error {
	ledgerAPI, resource := pb.NewLedgerClient(conn), r.Price.Resource
	_, err := ledgerAPI.Asset(ctx, &pb.AssetRequest{Code: r.Asset()})
	if errors.Is(err, fault.NotFound) {
		_, err = ledgerAPI.CreateAsset(ctx, &pb.CreateAssetRequest{Code: r.Asset(), Scale: 2})
	}
	if err != nil && !errors.Is(err, fault.Exists) {
		return err
	}
	_, err = pb.NewAclClient(conn).Describe(ctx, &pb.DescribeRequest{Path: resource})
	if errors.Is(err, fault.NotFound) {
		_, err = pb.NewClaimClient(conn).PutResource(ctx, &pb.PutResourceRequest{Path: resource})
	}
	if err != nil {
		return err
	}
	onlyThisResource := []*pb.Metadatum{{Key: ledger.PoolResourcesKey, Value: resource}}
	err = openIfMissing(ctx, conn, &pb.OpenAccountRequest{Path: r.Pool, Asset: r.Asset(), Overdraft: "unlimited", Metadata: onlyThisResource})
	if err != nil || r.Price.Revenue == "" {
		return err
	}
	return openIfMissing(ctx, conn, &pb.OpenAccountRequest{Path: r.Price.Revenue, Asset: r.Asset()})
}

// CheckPool refuses a pool that exists for another purpose.
func (r *Resource) CheckPool(policy *pb.RequestPolicy) error {
	for _, pool := range policy.GetOffered() {
		if pool.Account == r.Pool && (pool.Asset != r.Asset() || !slices.Equal(pool.Resources, []string{r.Price.Resource})) {
			return fault.Exists.New("the pool %s already exists for other resources or another currency: choose another name", r.Pool).With("field", "resource")
		}
	}
	return nil
}

func openIfMissing(ctx context.Context, conn grpc.ClientConnInterface, account *pb.OpenAccountRequest) error {
	// Use Describe, because Ledger.Account requires Read permission, which a caller does not need to use the account.
	described, err := pb.NewAclClient(conn).Describe(ctx, &pb.DescribeRequest{Path: account.Path})
	if err != nil && !errors.Is(err, fault.NotFound) {
		return err
	}
	if described.GetNode().GetKind() == "account" {
		return nil
	}
	_, err = pb.NewLedgerClient(conn).OpenAccount(ctx, account)
	if errors.Is(err, fault.Exists) {
		return nil
	}
	return err
}

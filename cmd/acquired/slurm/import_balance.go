package slurm

import (
	"context"
	"math/big"
	"path"
	"slices"
	"strings"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/connector"
	pb "acquired/proto/acquired/v1"
)

// balanceGrants turns what is left of Slurm's billing limits into allocations.
type balanceGrants struct {
	resource, plan, from string
	end                  int64

	asset string
	// price is that of a billing minute, and scale the number of the asset's decimals.
	price *big.Rat
	scale int
}

func (b *balanceGrants) checkFlags() (err error) {
	if b.resource == "" && b.end == 0 && b.from == "" {
		return nil
	}
	if b.resource == "" || b.end == 0 {
		return cli.Usage("allocations require both --allocations RESOURCE and --end")
	}
	if b.resource, err = cli.ParsePath(b.resource); err != nil {
		return err
	}
	if b.from == "" {
		b.from = path.Join(poolDirectory, strings.TrimPrefix(b.resource, "/resource/"))
	}
	b.from, err = cli.ParsePath(b.from)
	return err
}

// readPrice finds the current price of a billing minute, in the asset of the source.
func (b *balanceGrants) readPrice(ctx context.Context, c *client.Client) error {
	source, err := c.Ledger.Balance(ctx, &pb.BalanceRequest{Path: b.from})
	if err != nil {
		return err
	}
	_, decimals, _ := strings.Cut(source.Balance, ".")
	b.asset, b.scale = source.Asset, len(decimals)
	var current *pb.UsagePlan
	for page, err := range client.Pages(ctx, c.Usage.Plans, &pb.PlansRequest{Resource: b.resource, Name: b.plan}) {
		if err != nil {
			return err
		}
		for _, version := range page.Plans {
			if version.FromUnixNanos <= time.Now().UnixNano() && (current == nil || version.FromUnixNanos >= current.FromUnixNanos) {
				current = version
			}
		}
	}
	for _, metric := range current.GetMetrics() {
		for _, price := range metric.Prices {
			amount, ok := new(big.Rat).SetString(price.Amount)
			if ok && metric.Name == connector.Measure && len(metric.Terms) <= 1 && price.Asset == b.asset {
				b.price = amount.Mul(amount, new(big.Rat).SetFrac(big.NewInt(60), new(big.Int).SetUint64(max(1, metric.Per))))
				return nil
			}
		}
	}
	return cli.Usage("the plan %s of %s has no price for the metric %s in %s, the asset of %s", b.plan, b.resource, connector.Measure, b.asset, b.from)
}

// amountFor returns the price of billing minutes, rounded down to the asset's decimals. It is empty if that is 0.
func (b *balanceGrants) amountFor(minutes int64) string {
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(b.scale)), nil)
	exact := new(big.Rat).Mul(b.price, new(big.Rat).SetInt(new(big.Int).Mul(big.NewInt(minutes), unit)))
	minor := new(big.Int).Quo(exact.Num(), exact.Denom())
	if minor.Sign() == 0 {
		return ""
	}
	return new(big.Rat).SetFrac(minor, unit).FloatString(b.scale)
}

// grant gives a project the balance of its account, unless an earlier import has.
func (im *importer) grant(ctx context.Context, result *importedAccount) error {
	b := &im.grants
	amount, description := b.amountFor(*result.Balance), "Balance of the Slurm account "+result.Account+" on "+im.cluster
	if amount == "" {
		return nil
	}
	if !result.Created {
		for page, err := range client.Pages(ctx, im.client.Allocation.List, &pb.ListAllocationsRequest{Project: result.Project}) {
			if err != nil {
				return err
			}
			if slices.ContainsFunc(page.Allocations, func(a *pb.ProjectAllocation) bool { return a.Description == description }) {
				return nil
			}
		}
	}
	if !im.DryRun {
		_, err := im.client.Allocation.Grant(ctx, &pb.GrantAllocationRequest{
			Project: result.Project, Amount: amount, Source: b.from, EndUnixNanos: b.end, Resources: []string{b.resource}, Description: description,
		})
		if err != nil {
			return err
		}
	}
	result.Granted = amount + " " + b.asset
	return nil
}

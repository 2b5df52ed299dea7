package slurm

import (
	"context"
	"fmt"
	"math/big"
	"path"
	"strings"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/award"
	"acquired/cmd/acquired/internal/connector"
	pb "acquired/proto/acquired/v1"
)

// balanceGrants turns what is left of Slurm's billing limits into allocations.
type balanceGrants struct {
	resource, plan, from string
	end                  int64
	update               bool

	asset string
	// price is that of a billing minute, and scale the number of the asset's decimals.
	price *big.Rat
	scale int
}

func (b *balanceGrants) checkFlags() (err error) {
	if b.resource == "" && b.end == 0 && b.from == "" && !b.update {
		return nil
	}
	if b.resource == "" || b.end == 0 {
		if b.update {
			return cli.Usage("--update requires both --allocations RESOURCE and --end")
		}
		return cli.Usage("allocations require both --allocations RESOURCE and --end")
	}
	if !strings.Contains(b.resource, "/") {
		b.resource = "/resource/" + b.resource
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
	return cli.Usage("the plan %s of %s has no price for the metric %s in %s, the asset of %s: choose another with --plan", b.plan, b.resource, connector.Measure, b.asset, b.from)
}

// amountFor returns the price of billing minutes, rounded down to the asset's decimals.
func (b *balanceGrants) amountFor(minutes int64) *big.Rat {
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(b.scale)), nil)
	exact := new(big.Rat).Mul(b.price, new(big.Rat).SetInt(new(big.Int).Mul(big.NewInt(minutes), unit)))
	minor := new(big.Int).Quo(exact.Num(), exact.Denom())
	return new(big.Rat).SetFrac(minor, unit)
}

// importBalance gives a project the balance of its account, or reports how its allocations differ.
func (im *importer) importBalance(ctx context.Context, result *importedAccount) (err error) {
	var allocations []*pb.ProjectAllocation
	if !result.Created {
		allocations, err = award.List(ctx, im.client, result.Project)
		if err != nil {
			return err
		}
	}
	b := &im.grants
	balance := &award.Award{
		Project: result.Project, Source: b.from, Asset: b.asset, Resources: []string{b.resource}, End: b.end,
		Amount: b.amountFor(*result.Balance), Used: new(big.Rat), Text: award.BalanceText(result.Account, im.cluster),
	}
	finding := award.CompareBalance(balance, allocations)
	if !im.DryRun && (finding.Kind == award.Missing || b.update) {
		if err := finding.Apply(ctx, im.client); err != nil {
			return err
		}
	}
	switch finding.Kind {
	case award.Missing:
		result.Granted = balance.Amount.FloatString(b.scale) + " " + b.asset
		if finding.Beside != "" {
			fmt.Fprintf(im.warnings, "warning: %s also has allocation %s: if Slurm's limit stands for it, the balance counts twice\n", result.Project, finding.Beside)
		}
	case award.Differs:
		result.Difference = finding.Detail
	}
	return nil
}

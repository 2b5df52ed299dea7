package slurm

import (
	"context"
	"errors"
	"io"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/connector"
	"acquired/cmd/acquired/internal/lazyregexp"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// poolDirectory has the account of each cluster from which allocations are granted.
const poolDirectory = "/account/centre/pool"

// setup is what "slurm init" creates.
type setup struct {
	Resource string `json:"resource"`
	Plan     string `json:"plan"`
	Asset    string `json:"asset"`
	Price    string `json:"price"`
	// CoreWeight is the billing of one core.
	CoreWeight uint64 `json:"core_weight"`
	Pool       string `json:"pool"`
	Revenue    string `json:"revenue"`
}

func initCommand(g *cli.Globals) *cobra.Command {
	var s setup
	cmd := &cobra.Command{
		Use:   "init RESOURCE",
		Short: "Create the resource, accounts and plan for a Slurm cluster",
		Long: `init creates what is missing of: the resource, the asset (with 2 decimals), an account "pool" from
which to grant allocations, an account "revenue" that jobs pay, and a plan. The plan has one price for
an hour of one core. Slurm's TRESBillingWeights determine what memory, GPUs and other partitions cost.

Run it again with another --price to change the price from the next day on.`,
		Example: "  acquired slurm init /resource/hpc\n  acquired slurm init /resource/hpc --asset EUR --price 0.02",
		Args:    cli.Arguments(1, 1, "RESOURCE"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if s.Resource, err = cli.ParsePath(args[0]); err != nil {
				return err
			}
			name, ok := strings.CutPrefix(s.Resource, "/resource/")
			if !ok {
				return cli.Usage("%s is not below /resource", s.Resource)
			}
			if !validPrice().MatchString(s.Price) {
				return cli.Usage("--price %q: expected a number such as 0.02, with at most 12 decimals", s.Price)
			}
			s.Pool, s.Revenue = path.Join(poolDirectory, name), path.Join("/account/centre/revenue", name)
			if s.CoreWeight == 0 {
				if s.CoreWeight, err = connector.ReadCoreWeight(cmd.Context()); err != nil {
					return err
				}
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				return &s, cli.HintVisible(s.create(ctx, c))
			})
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&s.Plan, "plan", defaultPlan, "the name of the plan")
	flags.StringVar(&s.Asset, "asset", "SU", "the currency, or another unit such as service units")
	flags.StringVar(&s.Price, "price", "1", "the price of one core for an hour")
	flags.Uint64Var(&s.CoreWeight, "core-weight", 0, "Slurm's billing for one core (default: the CPU weight of the default partition)")
	return cmd
}

var validPrice = lazyregexp.New(`^[0-9]{1,18}(\.[0-9]{1,12})?$`)

func (s *setup) Table(w io.Writer) {
	cli.Row(w, "resource", s.Resource)
	cli.Row(w, "plan", s.Plan)
	cli.Row(w, "price", s.Price+" "+s.Asset+" for a core-hour (billing="+cli.Number(s.CoreWeight)+")")
	cli.Row(w, "pool", s.Pool)
	cli.Row(w, "revenue", s.Revenue)
}

func (s *setup) create(ctx context.Context, c *client.Client) error {
	if s.CoreWeight > 1<<32 {
		return cli.Usage("--core-weight %d: at most 2^32 is allowed", s.CoreWeight)
	}
	if _, err := c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: s.Asset, Scale: 2}); ignoreExists(err) != nil {
		return err
	}
	for _, req := range []*pb.OpenAccountRequest{{Path: s.Pool, Asset: s.Asset, Overdraft: "unlimited"}, {Path: s.Revenue, Asset: s.Asset}} {
		if _, err := c.Ledger.OpenAccount(ctx, req); ignoreExists(err) != nil {
			return err
		}
	}
	_, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: s.Resource})
	if errors.Is(err, fault.NotFound) {
		_, err = c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: s.Resource})
	}
	if err != nil {
		return err
	}
	_, err = c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: s.Resource, Name: s.Plan, Revenue: []string{s.Revenue}, WithoutPrice: "fail",
		Metrics: []*pb.UsageMetric{
			{Name: connector.Measure, Unit: "billed core-hour", Function: "sum", Per: 3600 * s.CoreWeight, Prices: []*pb.UsagePrice{{Asset: s.Asset, Amount: s.Price}}},
			{Name: "core", Unit: "core-hour", Function: "sum", Per: 3600},
			{Name: "memory", Unit: "GiB-hour", Function: "sum", Per: 3600 * 1024},
			{Name: "gpu", Unit: "GPU-hour", Function: "sum", Per: 3600},
		},
	}})
	return err
}

func ignoreExists(err error) error {
	if errors.Is(err, fault.Exists) {
		return nil
	}
	return err
}

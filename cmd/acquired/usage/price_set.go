package usage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/datehelp"
	"acquired/cmd/acquired/internal/help"
	"acquired/cmd/acquired/internal/service"
	"acquired/fsm/unit"
	pb "acquired/proto/acquired/v1"
)

// priceChange is what "price set" was given.
type priceChange struct {
	resource, text        string
	plan, metric, revenue string
	per                   uint64
	from                  int64
}

func setPriceCommand(g *cli.Globals) *cobra.Command {
	var p priceChange
	var start string
	cmd := &cobra.Command{
		Use:         "set RESOURCE PRICE",
		Short:       "Change one price, or set the first price of a resource",
		Annotations: help.Everyday(),
		Long: `set changes one price from tomorrow (UTC) on, and keeps the plan's other prices. --plan and --metric are
required only if there are several.

A resource's first price applies at once. It requires --metric, --revenue and a price with an asset,
and charges for the sum of one measure. For other plans, use "acquired price put".`,
		Example: `  acquired price set hpc 1.25
  acquired price set cluster '0.05 EUR per core-hour' --metric core --per 3600000000 --revenue /account/centre`,
		Args: cli.Arguments(2, 2, "RESOURCE PRICE"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			p.resource, p.text = args[0], args[1]
			if p.from, err = parsePlanStart("start", start); err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) { return p.apply(ctx, cmd, c) })
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&p.plan, "plan", "", "the plan (default: the only one, or basic for the first)")
	flags.StringVar(&p.metric, "metric", "", "the metric (default: the only one that has a price)")
	flags.StringVar(&start, "start", "", "when the price starts: "+cli.InstantForm+datehelp.Start+" (default: tomorrow)")
	flags.StringVar(&p.revenue, "revenue", "", "for the first price: the account that is paid")
	flags.Uint64Var(&p.per, "per", 0, "for the first price: how much of the measure is one unit; for jobs, a core-hour is 3600000000 (default: 1)")
	return cli.Askable(cmd)
}

func (p *priceChange) apply(ctx context.Context, cmd *cobra.Command, c *client.Client) (cli.Shape, error) {
	start := cmp.Or(p.from, time.Now().Truncate(24*time.Hour).Add(24*time.Hour).UnixNano())
	versions, err := plansFrom(ctx, c, p.resource, start)
	if err != nil {
		return nil, err
	}
	var plan *pb.UsagePlan
	if len(versions) == 0 {
		plan, err = p.firstPlan()
	} else {
		plan, err = p.planToChange(versions, start)
	}
	if err != nil {
		return nil, err
	}
	said, err := p.setIn(plan)
	if err != nil {
		return nil, err
	}
	plan.Version, plan.FromUnixNanos = 0, p.from
	res, err := c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: plan})
	if err != nil {
		return nil, cli.HintVisible(err)
	}
	if len(versions) == 0 {
		cli.Warn(cmd, p.unitWarning())
	}
	done := planPut{plan.Resource, plan.Name, res.Version, cli.FormatNanos(res.FromUnixNanos), res.Index}
	if done.From != "" {
		said += " from " + done.From + " on"
	}
	return cli.Say(plansPut{[]planPut{done}}, "%s costs %s", plan.Resource, said), nil
}

// amountAndUnit splits "0.05 EUR per core-hour".
func (p *priceChange) amountAndUnit() (amount, per string) {
	amount, per, found := strings.Cut(p.text, " per ")
	if !found {
		amount, per, _ = strings.Cut(p.text, "/")
	}
	return amount, strings.TrimSpace(per)
}

// unitWarning returns a warning if a first price seems to be for a multiple of the measure, but lacks --per.
func (p *priceChange) unitWarning() string {
	amount, unitName := p.amountAndUnit()
	measures, err := service.MeasuresPerUnit(unitName, p.metric, 0)
	if p.per != 0 || err == nil && measures == 1 {
		return ""
	}
	return fmt.Sprintf("without --per, a record with %s=1 counts as %q and costs %s: if that is wrong, set the metric's per with acquired price put",
		p.metric, unitName, amount)
}

func (p *priceChange) firstPlan() (*pb.UsagePlan, error) {
	amount, per := p.amountAndUnit()
	_, asset, _ := unit.SplitAmount(amount)
	if asset == "" || p.metric == "" || p.revenue == "" {
		return nil, cli.WithHint(cli.Usage("%s has no price yet: the first requires --metric, --revenue and a price such as '0.05 EUR per core-hour'", p.resource),
			"acquired price set --help; for a Slurm cluster, acquired slurm init")
	}
	return &pb.UsagePlan{
		Resource: p.resource, Name: cmp.Or(p.plan, "basic"), Revenue: []string{p.revenue}, WithoutPrice: "fail",
		Metrics: []*pb.UsageMetric{{Name: p.metric, Unit: per, Function: "sum", Per: p.per, Prices: []*pb.UsagePrice{{Asset: asset}}}},
	}, nil
}

// planToChange returns the version that applies at the start. A later one would undo the change.
func (p *priceChange) planToChange(versions []*pb.UsagePlan, start int64) (plan *pb.UsagePlan, err error) {
	name, err := choose("plan", p.plan, cli.Described(versions, (*pb.UsagePlan).GetName))
	if err != nil {
		return nil, err
	}
	for _, version := range versions {
		if version.Name == name {
			plan = version
		}
	}
	if plan.FromUnixNanos > start {
		return nil, cli.WithHint(cli.Usage("version %d of plan %s starts later, at %s, and would undo this price", plan.Version, name, cli.FormatNanos(plan.FromUnixNanos)),
			"use that time as --start, or first run acquired price withdraw %s %s --version %d", p.resource, name, plan.Version)
	}
	return plan, nil
}

// setIn puts the price into the plan, and returns it in words.
func (p *priceChange) setIn(plan *pb.UsagePlan) (string, error) {
	var priced []string
	for _, m := range plan.Metrics {
		m.CorrectedPrices = nil
		if len(m.Prices) > 0 {
			priced = append(priced, m.Name)
		}
	}
	if len(priced) == 0 {
		return "", cli.WithHint(cli.Usage("plan %s has no price to change", plan.Name), "add one with acquired price put")
	}
	name, err := choose("metric", p.metric, priced)
	if err != nil {
		return "", err
	}
	metric := plan.Metrics[slices.IndexFunc(plan.Metrics, func(m *pb.UsageMetric) bool { return m.Name == name })]
	if p.revenue != "" && !slices.Contains(plan.Revenue, p.revenue) || p.per != 0 && p.per != metric.Per {
		return "", cli.WithHint(cli.Usage("--revenue and --per are for the first price of a resource"), "change them with acquired price put")
	}
	amount, _ := p.amountAndUnit()
	_, asset, _ := unit.SplitAmount(amount)
	at := slices.IndexFunc(metric.Prices, func(old *pb.UsagePrice) bool {
		return strings.EqualFold(old.Asset, asset) || asset == "" && len(metric.Prices) == 1
	})
	if at < 0 {
		assets := cli.Described(metric.Prices, (*pb.UsagePrice).GetAsset)
		return "", cli.Usage("%q is not a price in %s, such as '0.05 %s'", p.text, strings.Join(assets, " or "), assets[0])
	}
	changed := metric.Prices[at]
	if changed.Amount, err = unit.ParsePrice(p.text, changed.Asset, metric.Unit); err != nil {
		return "", &cli.UsageError{Err: err}
	}
	return unit.Price(changed.Amount, changed.Asset, metric.Unit), nil
}

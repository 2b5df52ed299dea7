// Package service has the command that sets up a paid service.
package service

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/fsm/unit"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// Command is the noun "service".
func Command(g *cli.Globals) *cobra.Command {
	return cli.Noun("service", "Set up a service that charges projects for its work", createCommand(g))
}

// definition is the service that the user asks for, and the command's output.
type definition struct {
	Resource    string `json:"resource"`
	Plan        string `json:"plan"`
	Metric      string `json:"metric"`
	Price       string `json:"price"`
	Revenue     string `json:"revenue"`
	Role        string `json:"role"`
	Workload    string `json:"workload"`
	AccessKeyID string `json:"access_key_id"`
	ContextFile string `json:"context_file"`

	per        uint64
	otherRoles []string
	plan       *pb.UsagePlan
}

func createCommand(g *cli.Globals) *cobra.Command {
	d := &definition{Plan: "basic"}
	cmd := &cobra.Command{
		Use:   "create RESOURCE --price PRICE --metric METRIC --revenue ACCOUNT --context-file FILE",
		Short: "Create the resource, price, role, workload and access key of a service",
		Long: `create sets up /resource/NAME with the plan basic, /role/NAME with Meter on it, and /workload/NAME
with that role. It writes the workload's access key to a new context file, as its token.

It refuses names that are already used for something else. If it is interrupted, run it again. Run it
with another --context-file to get a further key for the same service.`,
		Example: `  acquired service create llm --price '0.01 USD per token' --metric tokens \
      --revenue /account/centre/revenue --context-file llm.context`,
		Args: cli.Arguments(1, 1, "RESOURCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := d.parse(args[0]); err != nil {
				return cli.HintHelp(cmd, err)
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				own, err := g.LoadContext()
				if err != nil {
					return nil, err
				}
				s := setup{definition: d, client: c, file: own.Stranger()}
				s.file.Addresses = cli.CurrentAddresses(own)
				return d, cli.HintVisible(s.run(ctx))
			})
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&d.Price, "price", "", "the price of one unit, such as '0.01 USD per token'")
	flags.StringVar(&d.Metric, "metric", "", "the name of the measure that the service reports")
	flags.Uint64Var(&d.per, "per", 1, "how much of the measure is one unit")
	flags.StringVar(&d.Revenue, "revenue", "", "the existing account that is paid")
	flags.StringVar(&d.ContextFile, "context-file", "", "write the service's context to this new file")
	flags.StringArrayVar(&d.otherRoles, "role", nil, "another role for the workload; may be repeated")
	return cmd
}

// parse checks everything that does not depend on the cluster.
func (d *definition) parse(resource string) (err error) {
	if d.Price == "" || d.Metric == "" || d.Revenue == "" || d.ContextFile == "" {
		return cli.Usage("--price, --metric, --revenue and --context-file are required")
	}
	d.Resource = resource
	paths := []*string{&d.Resource, &d.Revenue}
	for i := range d.otherRoles {
		paths = append(paths, &d.otherRoles[i])
	}
	for _, p := range paths {
		*p, err = cli.ParsePath(*p)
		if err != nil {
			return err
		}
	}
	name := strings.TrimPrefix(d.Resource, "/resource/")
	if strings.Contains(name, "/") {
		return cli.Usage("%s is not directly below /resource: give a name such as llm", d.Resource)
	}
	d.Role, d.Workload = "/role/"+name, "/workload/"+name
	return d.parsePlan()
}

func (d *definition) parsePlan() error {
	amount, unitName, found := strings.Cut(d.Price, " per ")
	if !found {
		amount, unitName, _ = strings.Cut(d.Price, "/")
	}
	unitName = strings.TrimSpace(unitName)
	amount, asset, err := unit.SplitAmount(amount)
	switch {
	case err != nil || asset == "":
		return cli.Usage("--price %q is not a price such as '0.01 USD per token'", d.Price)
	case d.per == 0:
		return cli.Usage("--per must be at least 1")
	case d.per == 1 && startsWithMultiple(unitName):
		return cli.Usage("the price is per %s: give that number as --per too, or it would be charged for each one", unitName)
	}
	d.Price = unit.Price(amount, asset, unitName)
	d.plan = &pb.UsagePlan{
		Resource: d.Resource, Name: d.Plan, Revenue: []string{d.Revenue}, WithoutPrice: "fail",
		Metrics: []*pb.UsageMetric{{
			Name: d.Metric, Unit: unitName, Function: "sum", Per: d.per, Prices: []*pb.UsagePrice{{Asset: asset, Amount: amount}},
		}},
	}
	// The command's rule validates a plan without reading the state.
	if _, err := usage.PutPlan.Needs(nil, &pb.PutPlanRequest{Plan: d.plan}); err != nil {
		return &cli.UsageError{Err: err}
	}
	return nil
}

// startsWithMultiple reports whether a unit reads like "1000 tokens" or "million tokens".
func startsWithMultiple(unitName string) bool {
	first, _, hasMore := strings.Cut(unitName, " ")
	isNumber := strings.IndexAny(first, "123456789") == 0 && first != "1"
	return hasMore && (isNumber || first == "thousand" || first == "million")
}

func (d *definition) Table(w io.Writer) {
	fmt.Fprintf(w, "%s costs %s, paid to %s\n", d.Resource, d.Price, d.Revenue)
	fmt.Fprintf(w, "%s may charge for it, and its access key is in %s\n\n", d.Workload, d.ContextFile)
	fmt.Fprintln(w, "Next, start the service with that key, and let users create theirs:")
	cli.Row(w, "  Go", "export ACQUIRED_CONTEXT="+d.ContextFile)
	cli.Row(w, "  Python, curl", "export ACQUIRED_ACCESS_KEY=$(sed -n 's/^token: //p' "+d.ContextFile+")")
	cli.Row(w, "  users", "acquired identity access-key create USER --for "+d.Resource+" --project PROJECT")
}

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
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
)

// Command is the noun "service".
func Command(g *cli.Globals) *cobra.Command {
	return cli.Noun("service", "Set up a service that charges projects for its work", createCommand(g))
}

// definition is the service that the user asks for, and the command's output.
type definition struct {
	Resource    string `json:"resource"`
	Plan        string `json:"plan"`
	Metric      string `json:"metric,omitempty"`
	Price       string `json:"price,omitempty"`
	Per         uint64 `json:"per,omitempty"`
	Revenue     string `json:"revenue,omitempty"`
	Role        string `json:"role"`
	Workload    string `json:"workload"`
	AccessKeyID string `json:"access_key_id"`
	ContextFile string `json:"context_file"`

	otherRoles []string
	// example says what a sale costs.
	example string
}

func createCommand(g *cli.Globals) *cobra.Command {
	d := &definition{Plan: "basic"}
	cmd := &cobra.Command{
		Use:         "create RESOURCE --price PRICE --metric METRIC --revenue ACCOUNT --context-file FILE",
		Short:       "Create the resource, price, role, workload and access key of a service",
		Annotations: help.Everyday(),
		Long: `create sets up /resource/NAME with the plan basic, /role/NAME with Meter on it, and /workload/NAME
with that role. It writes the workload's access key to a new context file, as its token.

It refuses names that are already used for something else. If it is interrupted, run it again. Run it
with only --context-file to get a further key for an existing service.`,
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
	argtype.Declare(cmd, argtype.Resource)
	flags := cmd.Flags()
	flags.StringVar(&d.Price, "price", "", "the price of one unit, such as '0.01 USD per token' or '2 USD per million tokens'")
	argtype.DeclareFlag(flags, "price", argtype.Price)
	flags.StringVar(&d.Metric, "metric", "", "the name of the measure that the service reports; a unit in it is converted, as in gpu_seconds or bytes")
	flags.Uint64Var(&d.Per, "per", 0, "how much of the measure is one unit, if the price does not say so")
	flags.StringVar(&d.Revenue, "revenue", "", "the existing account that is paid")
	argtype.DeclareFlag(flags, "revenue", argtype.Account)
	flags.StringVar(&d.ContextFile, "context-file", "", "write the service's context to this new file")
	flags.StringArrayVar(&d.otherRoles, "role", nil, "another role for the workload; may be repeated")
	argtype.DeclareFlag(flags, "role", argtype.Role)
	return cmd
}

// parse checks everything that does not depend on the cluster.
func (d *definition) parse(resource string) (err error) {
	wantsOnlyKey := d.Price == "" && d.Metric == "" && d.Revenue == "" && d.Per == 0
	hasWholePlan := d.Price != "" && d.Metric != "" && d.Revenue != ""
	if d.ContextFile == "" || !wantsOnlyKey && !hasWholePlan {
		return cli.Usage("--price, --metric, --revenue and --context-file are required")
	}
	d.Resource = resource
	paths := []*string{&d.Resource}
	for i, role := range d.otherRoles {
		if !strings.HasPrefix(role, "/") {
			d.otherRoles[i] = "/role/" + role
		}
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
	if wantsOnlyKey {
		return nil
	}
	d.Revenue, err = cli.ParsePath(d.Revenue)
	return err
}

func (d *definition) Table(w io.Writer) {
	if d.Price != "" {
		fmt.Fprintf(w, "%s costs %s, paid to %s\n", d.Resource, d.Price, d.Revenue)
		fmt.Fprintln(w, d.example)
	}
	fmt.Fprintf(w, "%s may charge for %s, and its access key %s is in %s\n\n", d.Workload, d.Resource, d.AccessKeyID, d.ContextFile)
	fmt.Fprintln(w, "Next, start the service with that key, and let users create theirs:")
	cli.Row(w, "  Go", "export ACQUIRED_CONTEXT="+d.ContextFile)
	cli.Row(w, "  Python, curl", "ACQUIRED_ACCESS_KEY=$(sed -n 's/^token: //p' "+d.ContextFile+") PROGRAM")
	cli.Row(w, "  users", "acquired identity access-key create USER --for "+d.Resource+" --project PROJECT")
	fmt.Fprintf(w, "To let the service read its usage: acquired permission grant %s --op Read --to %s\n", d.Resource, d.Role)
}

package project

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// BudgetCommand is "budget".
func BudgetCommand(g *cli.Globals) *cobra.Command {
	list := cli.Rename(listPayers.Command(g), "project payer list", "budget list")
	list.Short, list.Aliases = "List the budgets and payers of a project and its parent projects", []string{"show"}
	return cli.Noun("budget", "Limit how much money a project can spend in a month", setBudgetCommand(g), list)
}

func setBudgetCommand(g *cli.Globals) *cobra.Command {
	req := &pb.SetPayerRequest{}
	var cmd *cobra.Command
	cmd = cli.Verb{
		Method: pb.Project_SetPayer_FullMethodName,
		Use:    "set PROJECT AMOUNT",
		Args:   "project most",
		Short:  "Set a project's monthly budget",
		Long: `set limits what the project's payer pays in a month. AMOUNT can be "unlimited". The first budget
requires --account. Later, the accounts, shares, resources and end stay as they are unless you name
others. Allocations are outside the budget. For periods and shares, see "acquired project payer set".`,
		Example: "  acquired budget set physics 500.00 --account /account/physics\n  acquired budget set physics 800.00",
		Flags: map[string]string{
			"account=accounts":   "an account that pays; if repeated, each pays until it is empty, in this order",
			"resource=resources": "a resource that it pays for, including those below it; may be repeated (default: as before, or all)",
		},
		Print: func(w io.Writer, _ proto.Message) {
			stored, _ := ownPayer(cmd, g, req.Project) // without it, only the asset is missing
			said := &pb.SetPayerRequest{Project: req.Project, Accounts: req.Accounts, Resources: req.Resources}
			if req.Most != "" {
				said.Most = strings.TrimSpace(req.Most + " " + stored.GetAsset())
			}
			fmt.Fprintln(w, cli.Expand("{project} is paid from {accounts} for {resources}[, with a monthly budget of {most}]", said.ProtoReflect()))
		},
		Hint: cli.HintVisible,
	}.With(g, req)
	cli.Check(cmd, func(cmd *cobra.Command, args []string) error {
		amount := args[1]
		if amount == "unlimited" {
			args[1] = ""
		}
		payer, err := ownPayer(cmd, g, args[0])
		if err != nil {
			return err
		}
		if !cmd.Flags().Changed("account") {
			if payer == nil {
				return cli.WithHint(cli.Usage("%s has no payer of its own", args[0]),
					"name the account that pays: acquired budget set %s %s --account ACCOUNT", args[0], amount)
			}
			req.Accounts, req.Shares = payer.Accounts, payer.Shares
		}
		if !cmd.Flags().Changed("resource") {
			if req.Resources = payer.GetResources(); payer == nil {
				req.Resources = []string{"/resource"}
			}
		}
		req.EndUnixNanos = payer.GetUntilUnixNanos()
		return nil
	})
	return cmd
}

// ownPayer returns the project's present payer, or nil. It refuses if one starts later, because a new
// budget would replace that too.
func ownPayer(cmd *cobra.Command, g *cli.Globals, name string) (present *pb.Payer, err error) {
	project, err := cli.ParsePath(name)
	if err != nil {
		return nil, err
	}
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return nil, err
	}
	defer c.Close()
	res, err := c.Project.Payers(cmd.Context(), &pb.PayersRequest{Project: project})
	for _, payer := range res.GetPayers() {
		switch {
		case payer.Project != project:
		case payer.FromUnixNanos > time.Now().Add(time.Minute).UnixNano():
			return nil, cli.WithHint(cli.Usage("%s has a payer that starts at %s, which a new budget would replace", project, cli.FormatNanos(payer.FromUnixNanos)),
				"set each period with acquired project payer set --most AMOUNT")
		default:
			present = payer
		}
	}
	return present, cli.HintVisible(err)
}

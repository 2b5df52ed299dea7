package slurm

import (
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/slurm/connector"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var release = cli.Verb{
	Method:   pb.Usage_DropAllowances_FullMethodName,
	Use:      "release RESOURCE [PROJECT]",
	Short:    "Put back Slurm's settings, and release the money that is reserved",
	Everyday: true,
	Long: `release retires a connector that you have stopped. It first charges the jobs that have ended, and warns of
those that still run. Then it puts back the limits and default accounts that the connector found, unblocks
the users that it blocked, and returns the reserved money to the projects. Accounts and users that it added stay.

Run it where the connector ran, with Admin and Meter on the resource and Read on the projects; elsewhere it
only releases the money, and says so. Give it the connector's --top and --missing-billing, if you set them.
If it is interrupted, run it again.

With a project, it only releases that project's money, which a running connector reserves again. To stop
enforcing one project, use "slurm enforce --off".`,
	Example: "  acquired slurm release /resource/hpc",
	Print: func(w io.Writer, answer proto.Message) {
		res := answer.(*pb.DropAllowancesResponse)
		fmt.Fprintf(w, "Released the reservations of %s\n", cli.Count(res.Dropped, "project"))
		if res.More {
			fmt.Fprintln(w, "More are left: run the command again")
		}
	},
	Hint: cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Resource, argtype.Project},
}

func releaseCommand(g *cli.Globals) *cobra.Command {
	cmd := release.Command(g)
	var forget bool
	cmd.Flags().BoolVar(&forget, "forget", false, "drop the saved settings instead of putting them back, for a Slurm cluster that no longer exists")
	config := connector.Config{Users: defaultUsers}
	cmd.Flags().StringVar(&config.Top, "top", defaultTop, "the connector's --top, below which a project pays for subaccounts that have no project")
	addMissingBillingFlag(cmd.Flags(), &config, "leave it uncharged, with a warning")
	releaseMoney := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch onlyMoney := len(args) > 1 || cli.IsAsking(cmd.Context()); {
		case onlyMoney && forget:
			return cli.Usage("--forget applies only to a whole cluster, and cannot be part of a request for approval")
		case (onlyMoney || forget) && (cmd.Flags().Changed("top") || config.MissingBilling != ""):
			return cli.Usage("--top and --missing-billing cannot be used with a project, with --forget or in a request: they only affect how the last jobs are charged")
		case !onlyMoney:
			if err := checkRoundFlags(&config, args[0]); err != nil {
				return err
			}
			if err := putSettingsBack(cmd, g, config, forget); err != nil {
				return cli.HintVisible(err)
			}
		}
		return releaseMoney(cmd, args)
	}
	return cmd
}

func putSettingsBack(cmd *cobra.Command, g *cli.Globals, config connector.Config, forget bool) error {
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return err
	}
	defer c.Close()
	err = connector.Release(cmd.Context(), c, config, forget, slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil)))
	if !forget && (errors.Is(err, connector.ErrNotHere) || errors.Is(err, fault.Denied)) {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: Slurm's settings were not restored, and its last jobs were not charged: %v\n", err)
		return nil
	}
	return err
}

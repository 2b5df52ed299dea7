package user

import (
	"context"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/grantflag"
	pb "acquired/proto/acquired/v1"
)

// withEnd adds --end and --no-end to "user change", which set the account's last day. They cannot be combined with
// changes to the contact details, because those use another RPC, and a command makes only one write.
func withEnd(g *cli.Globals, cmd *cobra.Command) *cobra.Command {
	var end int64
	grantflag.AddEnd(cmd, &end)
	never := cmd.Flags().Bool("no-end", false, "the account has no last day")
	changeContact := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		flags := cmd.Flags()
		switch {
		case !flags.Changed("end") && !*never:
			return changeContact(cmd, args)
		// Exactly one of a date and --no-end must be given.
		case *never == (end != 0):
			return cli.Usage("give either a date with --end, or --no-end")
		case flags.Changed("name") || flags.Changed("email"):
			return cli.Usage("change the last day and the contact details in separate commands")
		}
		return setEnd(g, cmd, args[0], end)
	}
	return cmd
}

func setEnd(g *cli.Globals, cmd *cobra.Command, name string, end int64) error {
	request := cli.RequestFlag{ID: cmd.Flag("request-id").Value.String()}
	return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
		p, err := cli.FindPerson(ctx, c, name)
		if err != nil {
			return nil, err
		}
		res, err := c.Identity.Disable(client.WithRequestID(ctx, request.Resolve()), &pb.DisableRequest{Principal: p, EndUnixNanos: &end})
		if err != nil {
			return nil, request.Explain(cli.HintVisible(err))
		}
		written := cli.Written{Index: res.Index}
		matches, err := cli.FindPeople(ctx, c, []string{p})
		disabled := err == nil && matches[0].Person.GetDisabled()
		if disabled {
			cli.Warn(cmd, "the user stays disabled until you run: acquired user enable "+p)
		}
		switch {
		case end == 0:
			return cli.Say(written, "%s has no last day", p), nil
		case disabled:
			return cli.Say(written, "The account of %s now ends at %s", p, cli.FormatTime(end)), nil
		}
		return cli.Say(written, "%s will be disabled at %s", p, cli.FormatTime(end)), nil
	})
}

package usage

import (
	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

var setTerms = cli.Verb{
	Method: pb.Usage_SetTerms_FullMethodName,
	Use:    "set-terms",
	Short:  "Set when months close, and how long records are kept",
	Says:   "Months now close {slack_days} days after their end, and records are kept for {keep_days} days after that",
	Long: `set-terms applies from the current month on. It does not reopen closed months. A longer retention
also applies to the earlier months whose records are still kept. A request for approval requires
both flags.`,
	Example: `  acquired usage set-terms --slack-days 5
  acquired usage set-terms --keep-days 1095`,
	Flags: map[string]string{
		"slack-days": "how many days after its end a month closes, 0 to 31 (default: unchanged)",
		"keep-days":  "how many days after a month closes its records are deleted, 1 to 3660 (default: unchanged)",
	},
}

func setTermsCommand(g *cli.Globals) *cobra.Command {
	req := &pb.SetUsageTermsRequest{}
	cmd := setTerms.With(g, req)
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) error { return fillOmittedTerm(g, cmd, req) })
	return cmd
}

// fillOmittedTerm gives an omitted flag the cluster's current value, because the call always sets both terms.
func fillOmittedTerm(g *cli.Globals, cmd *cobra.Command, req *pb.SetUsageTermsRequest) error {
	hasSlack := cmd.Flags().Changed("slack-days")
	hasKeep := cmd.Flags().Changed("keep-days")
	if hasSlack && hasKeep {
		return nil
	}
	if cli.IsAsking(cmd.Context()) {
		// A value copied now would undo any change made before the request is approved.
		return cli.HintHelp(cmd, cli.Usage("%s: a request for approval requires both --slack-days and --keep-days", cmd.CommandPath()))
	}
	if !hasSlack && !hasKeep {
		return cli.HintHelp(cmd, cli.Usage("%s: give --slack-days, --keep-days or both", cmd.CommandPath()))
	}
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return err
	}
	defer c.Close()
	current, err := c.Usage.Terms(client.WithRead(cmd.Context(), client.Latest), &pb.UsageTermsRequest{})
	if err != nil {
		return err
	}
	if hasSlack {
		req.KeepDays = current.KeepDays
	} else {
		req.SlackDays = current.SlackDays
	}
	return nil
}

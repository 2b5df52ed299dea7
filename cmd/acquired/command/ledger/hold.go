package ledger

import (
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

func holdCommand(g *cli.Globals) *cobra.Command {
	hold := &pb.PlaceHold{}
	cmd := StepVerb{Field: "hold", Noun: "hold", Verb: cli.Verb{
		Use:      "hold FROM TO AMOUNT",
		Args:     "debit credit amount",
		Short:    "Reserve an amount until it is captured, released or expires",
		Everyday: true,
		Long: `hold reserves an amount in FROM for TO. Money moves only when the delegate, or someone with Spend on TO,
captures the hold. Any remainder is released when the hold expires. The hold counts towards FROM's daily
limit on the day it is placed, even if it is later released.`,
		Example: `  acquired ledger hold /account/physics/alice /account/centre 100.00 --id job-7 --for 36h
  acquired ledger hold show job-7`,
		Flags: map[string]string{
			"delegate":    "a principal that may also capture and release; you need View on it (default: none)",
			"description": DescriptionHelp,
		},

		ArgTypes:  argtype.Args{argtype.Account, argtype.Account, argtype.Amount},
		FlagTypes: argtype.Flags{"delegate": argtype.Person},
	}}.WithStep(g, &pb.Step{Step: &pb.Step_Hold{Hold: hold}})
	cmd.Args = cli.Arguments(3, 3, "FROM TO AMOUNT, or show ID")
	var expiry expiryFlags
	expiry.register(cmd.Flags(), "7d")
	cli.Check(cmd, func(*cobra.Command, []string) (err error) {
		hold.ExpiresUnixNanos, hold.LifetimeSeconds, err = expiry.parse(time.Now())
		return err
	})
	cmd.AddCommand(showHold.Command(g))
	return cmd
}

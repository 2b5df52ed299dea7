package price

import (
	"io"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/billchange"
	"acquired/cmd/acquired/command/usage"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/pricing"
)

// CorrectCommand returns "price correct".
func CorrectCommand(g *cli.Globals) *cobra.Command {
	req := &pb.CorrectPriceRequest{}
	verb := cli.Verb{
		Method: pb.Usage_CorrectPrice_FullMethodName,
		Use:    "correct RESOURCE NAME --metric METRIC --price PRICE",
		Short:  "Correct a price for past months or the current one",
		Long: `correct shows how each project's charges would change. With --apply it changes them, and collects
or refunds the difference. For a closed month, the difference appears on the open month's bill.
Later months keep their price: change that with "acquired price set".`,
		Example: `  acquired price correct /resource/vm basic --metric memory --price 0.01 --month 2027-01 --to 2027-03
  acquired price correct /resource/vm basic --metric memory --price 0.01 --apply --reason 'a typo'`,
		Flags: map[string]string{
			"metric": "the metric whose price is wrong", "price": "the right price of one unit",
			"asset": "the asset of the price, if the plan has several", "version": "correct only the price of this version of the plan",
			"class": "correct the price for this class of customer, and not the ordinary one", "reason": "why, for the monthly file and the audit log; required with --apply",
		},
		Print: func(w io.Writer, answer proto.Message) {
			billchange.Print(w, answer.(*pb.CorrectPriceResponse).Changes)
		},
		Hint:    cli.HintVisible,
		Warning: warnOfKeptPrices,

		ArgTypes:  argtype.Args{argtype.Resource, argtype.Text},
		FlagTypes: argtype.Flags{"asset": argtype.Asset, "price": argtype.Price},
	}
	cmd := billchange.Correction{Verb: verb, Request: req, PreviewQuery: pb.Usage_PreviewPrice_FullMethodName}.Command(g)
	usage.MonthRangeFlags(cmd, &req.FromUnixNanos, &req.UntilUnixNanos)
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) error {
		if err := pricing.CheckDecimalMark(cmd.Flag("price").Value.String()); err != nil {
			return &cli.UsageError{Err: err}
		}
		return nil
	})
	return cmd
}

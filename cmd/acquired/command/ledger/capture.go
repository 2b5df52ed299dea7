package ledger

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

// captureResult is the output of "ledger capture": the capture, and its receipt if one was requested.
type captureResult struct {
	stepResult
	Receipt *stepResult `json:"receipt,omitempty"`
}

func (c captureResult) Table(w io.Writer) {
	c.stepResult.Table(w)
	if c.Receipt != nil {
		c.Receipt.Table(w)
	}
}

func captureCommand(g *cli.Globals) *cobra.Command {
	var flags stepFlags
	var receipt string
	capture := &pb.CaptureHold{}
	cmd := cli.Verb{
		Use:      "capture HOLD [AMOUNT]",
		Short:    "Pay from a hold",
		Everyday: true,
		Long: `capture pays AMOUNT, or all that remains, from a hold to its payee or to the accounts in --share. You
can capture a hold in parts, and --final releases the rest. You must have Spend on the payee, or be the
hold's delegate.`,
		Example: `  acquired ledger capture job-7 80.00 --final --receipt job-7-receipt
  acquired ledger capture job-7 --share /account/centre:9 --share /account/tax:1`,
		Flags: map[string]string{
			"final":       "release the rest of the hold (default: it stays held)",
			"effective":   EffectiveHelp,
			"description": DescriptionHelp,
		},

		ArgTypes:  argtype.Args{argtype.HoldID, argtype.Amount},
		FlagTypes: argtype.Flags{"effective": argtype.Time},
	}.Fill(capture.ProtoReflect(), func(cmd *cobra.Command) error {
		capture.Id = flags.ResolveID()
		steps := []*pb.Step{{Step: &pb.Step_Capture{Capture: capture}}}
		if receipt != "" {
			issue := &pb.IssueReceipt{Id: receipt, Hold: capture.Hold}
			steps = append(steps, &pb.Step{Step: &pb.Step_IssueReceipt{IssueReceipt: issue}})
		}
		return flags.runCapture(g, cmd, steps)
	})
	flags.register(cmd.Flags(), "capture")
	addSharesFlag(cmd, &capture.Shares)
	cmd.Flags().StringVar(&receipt, "receipt", "", "also issue a receipt with this id for all captures so far; not possible after more than 100 payments (default: none)")
	return cmd
}

// runCapture sends a capture and its optional receipt as one op, and prints the result.
func (s *stepFlags) runCapture(g *cli.Globals, cmd *cobra.Command, steps []*pb.Step) error {
	return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
		_, results, err := sendOp(&s.request, ctx, c, s.hasExplicitID, steps...)
		if err != nil {
			return nil, err
		}
		result := captureResult{stepResult: results[0]}
		if len(results) > 1 {
			result.Receipt = &results[1]
		}
		return result, nil
	})
}

func extendCommand(g *cli.Globals) *cobra.Command {
	cmd := extend.Command(g)
	cli.Check(cmd, func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 && !cmd.Flags().Changed("expires") {
			return cli.HintHelp(cmd, cli.Usage("%s: AMOUNT or --expires is required", cmd.CommandPath()))
		}
		return nil
	})
	return cmd
}

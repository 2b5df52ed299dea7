package project

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/datehelp"
	"acquired/cmd/acquired/internal/endflag"
	pb "acquired/proto/acquired/v1"
)

var (
	setPayer = cli.Verb{
		Method: pb.Project_SetPayer_FullMethodName,
		Use:    "set PROJECT --account ACCOUNT --resource RESOURCE",
		Short:  "Set the accounts that pay for a project, and its monthly budget",
		Long: `set names the accounts that pay when a project or its subprojects use the resources. The nearest
payer applies. It replaces the project's payer and budget from --start on. Earlier usage stays with
the earlier payer: to pay its debts from another account, use "acquired usage pay".`,
		Example: `  acquired project payer set /project/physics --account /account/physics/grant --resource /resource --most 500.00
  acquired project payer set /project/physics --account /account/a --share 56 --account /account/b --share 44 \
    --resource /resource --start 2027-01-01 --end 2027-12-31`,
		Flags: map[string]string{
			"account=accounts":   "an account that pays; if repeated without --share, each pays until it is empty, in this order",
			"share=shares":       "the percentage of every cost that an account pays; give one for each --account",
			"resource=resources": "a resource that it pays for, including those below it; may be repeated",
			"most":               "the monthly budget (default: no limit)",
			"start":              "the start: " + cli.InstantForm + datehelp.Start + " (default: now, or as far back in this month as the project had no payer)",
		},
		Says:         "{project} is paid from {accounts} for {resources}[ until {end_unix_nanos}][, with a monthly budget of {most}]; this replaces any other payer and budget from {from_unix_nanos} on",
		WholeSeconds: true,
		Hint:         cli.HintVisible,
	}
	endPayer = cli.Verb{
		Method:       pb.Project_SetPayer_FullMethodName,
		Use:          "end PROJECT",
		Short:        "Stop paying for a project; its later usage stays due",
		Long:         "end ends the payer now, or at --end. It still pays for the usage until then.",
		Example:      "  acquired project payer end /project/physics",
		Says:         "The payer of {project} ends at {from_unix_nanos}; later usage stays due",
		WholeSeconds: true,
		Hint:         cli.HintVisible,
	}
	listPayers = cli.Verb{
		Method:       pb.Project_Payers_FullMethodName,
		Use:          "list PROJECT",
		Short:        "List the payers of a project and its parent projects",
		Example:      "  acquired project payer list /project/physics --resource /resource/cores",
		Flags:        map[string]string{"resource": "only who pays for this resource now", "history": "include the payers that have ended"},
		Print:        printPayers,
		WholeSeconds: true,
		Hint:         cli.HintVisible,
	}
)

func payerCommand(g *cli.Globals) *cobra.Command {
	set, end := &pb.SetPayerRequest{}, &pb.SetPayerRequest{}
	return cli.Noun("payer", "Manage the accounts that pay for projects, and monthly budgets",
		endflag.Add(setPayer.With(g, set), &set.EndUnixNanos), endflag.Add(endPayer.With(g, end), &end.EndUnixNanos), listPayers.Command(g))
}

// printPayers adds a note for each payer with shares.
func printPayers(w io.Writer, answer proto.Message) {
	cli.Answer{Message: answer.ProtoReflect(), Shows: "project accounts resources budget=most asset from_unix_nanos until_unix_nanos"}.Table(w)
	for _, payer := range answer.(*pb.PayersResponse).Payers {
		var shares []string
		for i, share := range payer.Shares {
			shares = append(shares, payer.Accounts[i]+" pays "+share+" %")
		}
		if len(shares) > 0 {
			fmt.Fprintf(w, "%s from %s: %s\n", payer.Project, cli.FormatNanos(payer.FromUnixNanos), strings.Join(shares, ", "))
		}
	}
}

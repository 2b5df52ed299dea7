package allocation

import (
	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/datehelp"
	"acquired/cmd/acquired/internal/endflag"
	pb "acquired/proto/acquired/v1"
)

var renew = cli.Verb{
	Method: pb.Allocation_Renew_FullMethodName,
	Use:    "renew ID",
	Args:   "allocation",
	Short:  "Grant the next allocation after one",
	Long: `renew grants a new allocation from the same source, for the same resources. By default it has the
same amount, and lasts a year longer. It is refused if the allocation already has a successor.
Without Spend on the source, ask for it with "acquired request make -- allocation renew ...".`,
	Example: "  acquired allocation renew 1 --amount 400000",
	Flags: map[string]string{
		"amount": "the amount (default: what the allocation was granted)",
		"start":  "the start: " + cli.InstantForm + datehelp.Start + " (default: when the allocation ends, or today if it is used up)",
	},
	Print: printResult("Granted"),
}

func renewCommand(g *cli.Globals) *cobra.Command {
	req := &pb.RenewAllocationRequest{}
	return namingProject(g, endflag.Add(renew.With(g, req), &req.EndUnixNanos), &req.Project)
}

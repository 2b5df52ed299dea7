package allocation

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/grantflag"
	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
)

var renew = cli.Verb{
	Method:   pb.Allocation_Renew_FullMethodName,
	Use:      "renew ID",
	Args:     "allocation",
	Short:    "Renew an allocation for another period",
	Everyday: true,
	Long: `renew grants a new allocation from the same source, for the same resources. By default it has the
same amount, and lasts a year longer. It is refused if the allocation already has a renewal.
Without Spend on the source, ask for it with "acquired request make -- allocation renew ...".`,
	Example: "  acquired allocation renew 1 --amount 400000",
	Flags: map[string]string{
		"amount": "the amount (default: what the allocation was granted, plus what an imported one had used before)",
		"start":  "the start: " + cli.InstantForm + argtype.StartHelp + " (default: when the allocation ends, or today if it is used up or ended over 90 days ago)",
	},
	Print:   printResult("Granted"),
	Warning: warnOfDebt,

	ArgTypes:  argtype.Args{argtype.AllocationID},
	FlagTypes: argtype.Flags{"amount": argtype.Amount, "start": argtype.Time},
}

// warnOfDebt returns a warning if the project has overdue bills that the new allocation could pay, or "".
func warnOfDebt(ctx context.Context, c *client.Client, _, answer proto.Message) string {
	a := answer.(*pb.AllocationResponse).Allocation
	var overdue []*pb.UsageBill
	for page, err := range client.Pages(ctx, c.Usage.Bills, &pb.UsageBillsRequest{Project: a.Project, Overdue: true}) {
		if err != nil { // renewing does not require Read on the project
			return ""
		}
		overdue = append(overdue, page.Bills...)
	}
	debt := billing.PayableDebt(overdue, a.Asset, a.Resources)
	if debt == "" {
		return ""
	}
	return fmt.Sprintf("%s still owes %s %s for earlier usage: to pay that from the new allocation, run acquired usage pay %s --allocation %s",
		a.Project, debt, a.Asset, a.Project, a.Id)
}

func renewCommand(g *cli.Globals) *cobra.Command {
	req := &pb.RenewAllocationRequest{}
	return namingProject(g, grantflag.AddEnd(renew.With(g, req), &req.EndUnixNanos), &req.Project)
}

package project

import (
	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/grantflag"
	pb "acquired/proto/acquired/v1"
)

// addFirstAllocation adds the flags that grant a new project its first allocation.
func addFirstAllocation(g *cli.Globals, cmd *cobra.Command, req *pb.CreateProjectRequest) {
	first := &pb.GrantAllocationRequest{}
	cmd.Flags().StringVar(&first.Amount, "amount", "", "also grant an allocation of this amount, until --end")
	argtype.DeclareFlag(cmd.Flags(), "amount", argtype.Amount)
	cmd.Flags().StringVar(&first.Source, "from", "", grantflag.FromHelp)
	argtype.DeclareFlag(cmd.Flags(), "from", argtype.Pool)
	grantflag.AddEnd(cmd, &first.EndUnixNanos)
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) (err error) {
		switch {
		case first.Amount == "" && first.Source == "" && first.EndUnixNanos == 0:
			return nil
		case first.Amount == "" || first.EndUnixNanos == 0:
			return cli.Usage("a first allocation needs --amount and --end")
		}
		first.Source, err = findPool(cmd, g, first.Source)
		req.Allocation = first
		return err
	})
}

func findPool(cmd *cobra.Command, g *cli.Globals, name string) (string, error) {
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return "", err
	}
	defer c.Close()
	return grantflag.FindPool(cmd.Context(), c, name)
}

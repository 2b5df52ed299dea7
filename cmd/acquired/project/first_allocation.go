package project

import (
	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/internal/endflag"
	pb "acquired/proto/acquired/v1"
)

// addFirstAllocation adds the flags that grant a new project its first allocation.
func addFirstAllocation(g *cli.Globals, cmd *cobra.Command, req *pb.CreateProjectRequest) {
	first := &pb.GrantAllocationRequest{}
	cmd.Flags().StringVar(&first.Amount, "amount", "", "also grant an allocation of this amount, until --end")
	cmd.Flags().StringVar(&first.Source, "from", "", "the account that funds the allocation (default: the pool, if there is only one)")
	endflag.Add(cmd, &first.EndUnixNanos)
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) (err error) {
		switch {
		case first.Amount == "" && first.Source == "" && first.EndUnixNanos == 0:
			return nil
		case first.Amount == "" || first.EndUnixNanos == 0:
			return cli.Usage("a first allocation needs --amount and --end")
		case first.Source == "":
			first.Source, err = onlyPool(cmd, g)
		}
		req.Allocation = first
		return err
	})
}

func onlyPool(cmd *cobra.Command, g *cli.Globals) (string, error) {
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return "", err
	}
	defer c.Close()
	policy, err := c.Request.Policy(cmd.Context(), &pb.RequestPolicyRequest{})
	if err != nil {
		return "", err
	}
	if len(policy.Offered) != 1 {
		return "", cli.Usage("%s has %d pools: name the account with --from", policy.Pools, len(policy.Offered))
	}
	return policy.Offered[0].Account, nil
}

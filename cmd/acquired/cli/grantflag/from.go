// Package grantflag has the flags of verbs that grant allocations, payers and memberships: --from, which finds
// the funding account if it is left out, and --end, whose last day is included.
package grantflag

import (
	"context"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// FromHelp describes --from.
const FromHelp = "the account that funds the allocation, or the name of a pool (default: the only pool)"

// FindPool resolves the value of --from to an account. A pool is an account that is offered for funding allocations. A
// path is used as given. A bare name selects the pool with that name, or else /account/NAME. An empty name selects the
// only pool.
func FindPool(ctx context.Context, c *client.Client, name string) (string, error) {
	if strings.HasPrefix(name, "/") || strings.HasPrefix(name, "am://") {
		return cli.ParsePath(name)
	}
	policy, err := c.Request.Policy(ctx, &pb.RequestPolicyRequest{})
	if err != nil {
		return "", cli.WithHint(err, "name the account with --from /account/...")
	}
	var all, matching []string
	for _, offered := range policy.Offered {
		all = append(all, offered.Account)
		if name == "" || path.Base(offered.Account) == name {
			matching = append(matching, offered.Account)
		}
	}
	if name == "" && len(all) == 0 {
		return "", cli.WithHint(noPool(), "to create a resource with a price and a pool: acquired slurm init NAME, or New resource in the console")
	}
	if len(matching) > 0 {
		return onlyPool(name, matching, all)
	}
	if account := "/account/" + name; cli.IsAccount(ctx, c, account) {
		return account, nil
	}
	_, err = onlyPool(name, nil, all)
	return "", cli.HintAccounts(ctx, c, name, err)
}

// onlyPool returns the one matching pool, or an error that lists all pools.
func onlyPool(name string, matching, all []string) (string, error) {
	switch {
	case len(matching) == 1:
		return matching[0], nil
	case len(all) == 0:
		return "", noPool()
	case name == "":
		return "", cli.Usage("--from is required: the pools are %s", strings.Join(all, ", "))
	}
	return "", cli.Usage("%q does not match exactly one pool: the pools are %s", name, strings.Join(all, ", "))
}

func noPool() error {
	return cli.Usage("there is no pool to fund the allocation: name an account with --from /account/...")
}

// ResolveFrom makes a command look up its --from before it runs.
func ResolveFrom(g *cli.Globals, cmd *cobra.Command) {
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) error {
		name := cmd.Flag("from").Value.String()
		if strings.HasPrefix(name, "/") {
			return nil
		}
		c, err := g.Connect(cmd.Context())
		if err != nil {
			return err
		}
		defer c.Close()
		account, err := FindPool(cmd.Context(), c, name)
		if err != nil {
			return err
		}
		return cmd.Flags().Set("from", account)
	})
}

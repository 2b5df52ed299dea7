package invoice

import (
	"context"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/account"
	pb "acquired/proto/acquired/v1"
)

// callerAccounts lists the accounts in one asset that the caller may read, except closed ones.
type callerAccounts struct {
	principal string
	readable  []string
	// personal lists the accounts whose owner is the caller and whose owner role the caller holds. Both are
	// required: the owner field is only a label, and the role can be shared.
	personal []string
}

// findCallerAccounts returns the caller's readable and personal accounts in an asset.
func findCallerAccounts(ctx context.Context, g *cli.Globals, asset string) (*callerAccounts, error) {
	c, err := g.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	me, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
	if err != nil {
		return nil, err
	}
	accounts, _, err := cli.Gather(&cli.ListFlags{}, func(cursor string, limit uint32) ([]*pb.AccountResponse, string, error) {
		page, err := c.Ledger.Accounts(ctx, &pb.AccountsRequest{Cursor: cursor, Limit: limit})
		return page.GetAccounts(), page.GetCursor(), err
	})
	if err != nil {
		return nil, err
	}
	found := &callerAccounts{principal: me.Principal}
	for _, listed := range accounts {
		if listed.Asset != asset || listed.State == "closed" {
			continue
		}
		found.readable = append(found.readable, listed.Path)
		if listed.Owner != me.Principal {
			continue
		}
		_, isHeld, err := account.OwnerRole(ctx, c, listed.Path)
		if err != nil {
			return nil, err
		}
		if isHeld {
			found.personal = append(found.personal, listed.Path)
		}
	}
	return found, nil
}

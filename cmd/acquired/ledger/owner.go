package ledger

import (
	"context"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// OwnerRole returns the role of a personal account, or "" for other accounts, and whether the caller holds it.
func OwnerRole(ctx context.Context, c *client.Client, account string) (role string, isHeld bool, err error) {
	explained, err := c.Acl.Explain(ctx, &pb.ExplainRequest{Operation: "Spend", Path: account})
	for _, clause := range explained.GetClauses() {
		for _, set := range clause.Sets {
			at := slices.IndexFunc(set.Roles, isOwnerRole)
			if at >= 0 && clause.At == account {
				return set.Roles[at].Path, slices.ContainsFunc(set.Held, isOwnerRole), nil
			}
		}
	}
	return "", false, err
}

func isOwnerRole(role *pb.RoleName) bool { return strings.HasPrefix(role.Path, "/role/account-owner/") }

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
	for _, account := range accounts {
		if account.Asset != asset || account.State == "closed" {
			continue
		}
		found.readable = append(found.readable, account.Path)
		if account.Owner != me.Principal {
			continue
		}
		_, isHeld, err := OwnerRole(ctx, c, account.Path)
		if err != nil {
			return nil, err
		}
		if isHeld {
			found.personal = append(found.personal, account.Path)
		}
	}
	return found, nil
}

package ledger

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/client/person"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// personalFlag adds --for, which opens an account for one person.
func personalFlag(g *cli.Globals, cmd *cobra.Command, account *pb.OpenAccountRequest) {
	owner := cmd.Flags().String("for", "", "the user or workload who owns the account, and alone may read it and spend from it (default: none)")
	acceptPersonName(g, cmd, "for")
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) error {
		if !cmd.Flags().Changed("for") {
			return nil
		}
		if cmd.Flags().Changed("owner") {
			return cli.Usage("--for sets the owner, so it cannot be combined with --owner")
		}
		account.Owner, account.Personal = *owner, true
		return nil
	})
}

// acceptPersonName lets a flag that takes a path also take a login, an e-mail address or a full name.
func acceptPersonName(g *cli.Globals, cmd *cobra.Command, flag string) {
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) error {
		value := cmd.Flag(flag).Value
		if value.String() == "" || person.IsPath(value.String()) {
			return nil
		}
		c, err := g.Connect(cmd.Context())
		if err != nil {
			return err
		}
		defer c.Close()
		found, err := cli.FindPerson(cmd.Context(), c, value.String())
		if err != nil {
			return err
		}
		return value.Set(found)
	})
}

// ownerRequest opens or changes an account.
type ownerRequest interface {
	GetPath() string
	GetOwner() string
}

// warnOfOwner returns a warning if a request named an owner who cannot use the account.
func warnOfOwner(ctx context.Context, c *client.Client, request, _ proto.Message) string {
	req := request.(ownerRequest)
	if req.GetOwner() == "" {
		return ""
	}
	check, err := c.Acl.Check(ctx, &pb.CheckRequest{Principal: req.GetOwner(), Operation: "Spend", Path: req.GetPath()})
	if err != nil || check.Allowed {
		return ""
	}
	return fmt.Sprintf("%s may not Spend from %s: --owner changes no permissions. Use acl allow, or open an account with --for", req.GetOwner(), req.GetPath())
}

// ownAccounts returns the caller's accounts in an asset, except closed ones.
func ownAccounts(ctx context.Context, g *cli.Globals, asset string) (paths []string, err error) {
	c, err := g.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	me, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
	if err != nil {
		return nil, err
	}
	readable, _, err := cli.Gather(&cli.ListFlags{}, func(cursor string, limit uint32) ([]*pb.AccountResponse, string, error) {
		page, err := c.Ledger.Accounts(ctx, &pb.AccountsRequest{Cursor: cursor, Limit: limit})
		return page.GetAccounts(), page.GetCursor(), err
	})
	for _, a := range readable {
		if a.Owner == me.Principal && a.Asset == asset && a.State != "closed" {
			paths = append(paths, a.Path)
		}
	}
	return paths, err
}

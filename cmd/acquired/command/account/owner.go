package account

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// addPersonalFlag adds --for, which opens an account for one person.
func addPersonalFlag(g *cli.Globals, cmd *cobra.Command, account *pb.OpenAccountRequest) {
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
		found, err := g.FindPerson(cmd.Context(), value.String())
		if err != nil {
			return err
		}
		return value.Set(found)
	})
}

// ownerRequest is a request that opens or changes an account.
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
	explained, _ := c.Acl.Explain(ctx, &pb.ExplainRequest{Principal: req.GetOwner(), Operation: "Spend", Path: req.GetPath()})
	if explained.GetReason() == "denied" {
		return fmt.Sprintf("%s may not Spend from %s because of a denial: see acquired permission list %[2]s --inherited", req.GetOwner(), req.GetPath())
	}
	if role, _, _ := OwnerRole(ctx, c, req.GetPath()); role != "" {
		return fmt.Sprintf("--owner changes no permissions: to hand over this personal account, grant %s to %s and revoke it from the previous owner", role, req.GetOwner())
	}
	return fmt.Sprintf("%s may not Spend from %s: --owner changes no permissions. Use permission grant, or open an account with --for", req.GetOwner(), req.GetPath())
}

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

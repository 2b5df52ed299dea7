package role

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/command/acl"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/advice"
)

// GrantCommand returns "role grant".
func GrantCommand(g *cli.Globals) *cobra.Command {
	var request cli.RequestFlag
	var times acl.TimesFlag
	cmd := &cobra.Command{
		Use:         "grant ROLE PRINCIPAL",
		Short:       "Grant a role to a principal, or to a directory of principals",
		Annotations: help.Everyday(),
		Example:     "  acquired role grant /role/physics/member /user/alice --end 2027-01-31",
		Args:        cli.Arguments(2, 2, "ROLE PRINCIPAL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			start, end, err := times.Parse(time.Now())
			if err != nil {
				return err
			}
			if err := acl.CheckHolder(args[0], args[1]); err != nil {
				return err
			}
			applied := acl.RoleAnnotation(args[0])
			applied.StartUnixNanos, applied.EndUnixNanos = start, end
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				answer, err := acl.SendChange(&request, ctx, c, acl.ChangesOf(acl.AnnotateChange(args[1], applied, 0)))
				if err != nil {
					return nil, err
				}
				acl.PrintWarnings(cmd, answer)
				cli.Warn(cmd, advice.GlobalRole(ctx, c.Project, args[0], args[1]))
				return cli.Say(acl.AnnotatedBy(answer), "Granted %s to %s%s", args[0], args[1], cli.Expand("[ from {start}][ until {end}]", applied.ProtoReflect())), nil
			})
		},
	}
	argtype.Declare(cmd, argtype.Role, argtype.Principal)
	request.Register(cmd.Flags())
	times.Register(cmd)
	return cmd
}

// RevokeCommand returns "role revoke".
func RevokeCommand(g *cli.Globals) *cobra.Command {
	var request cli.RequestFlag
	var force bool
	cmd := &cobra.Command{
		Use:         "revoke ROLE PRINCIPAL",
		Short:       "Revoke a role from a principal, or from a directory of principals",
		Annotations: help.Everyday(),
		Example:     "  acquired role revoke /role/physics/member /user/alice",
		Args:        cli.Arguments(2, 2, "ROLE PRINCIPAL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			role, err := cli.ParsePath(args[0])
			if err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				answer, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: args[1]})
				if err != nil {
					return nil, cli.HintVisible(err)
				}
				change, err := revocationChange(role, answer)
				if err != nil {
					return nil, err
				}
				change.Force = force
				changed, err := acl.SendChange(&request, ctx, c, change)
				if err != nil {
					return nil, err
				}
				if directory := inheritedFrom(role, answer); directory != "" {
					stillHeld := fault.Conflict.New("removed the direct assignment, but %s still has %s through %s", args[1], role, directory)
					return nil, cli.WithHint(stillHeld, "to revoke it from everybody there: acquired role revoke %s %s", role, directory)
				}
				warning := ""
				if source := changed.Changed[0].GrantedBy; source != "" {
					warning = ". Source " + source + " will grant it again: remove the user from the mapped group too"
				}
				return cli.Say(cli.Written{Index: changed.Index}, "Revoked %s from %s%s", role, args[1], warning), nil
			})
		},
	}
	argtype.Declare(cmd, argtype.Role, argtype.Principal)
	request.Register(cmd.Flags())
	cmd.Flags().BoolVar(&force, "force", false, acl.ForceHelp)
	return cmd
}

// inheritedFrom returns a directory above the described node that has the role, or "".
func inheritedFrom(role string, described *pb.DescribeResponse) string {
	for _, a := range described.Inherited {
		if a.Annotation.GetRole().GetPath() == role {
			return a.At
		}
	}
	return ""
}

// revocationChange returns the change that removes every assignment of a role from the described node. The change fails
// if somebody edits one of the assignments in the meantime.
func revocationChange(role string, described *pb.DescribeResponse) (*pb.ChangeRequest, error) {
	p := described.Node.Path
	change := &pb.ChangeRequest{}
	for _, a := range described.Annotations {
		if a.GetRole().GetPath() == role {
			change.Changes = append(change.Changes, acl.UnannotateChange(p, acl.RoleTag, a.Unique, int64(a.Version)))
		}
	}
	if len(change.Changes) > 0 {
		return change, nil
	}
	err := fault.NotFound.New("role %[2]s is not assigned directly to %[1]s", p, role)
	if directory := inheritedFrom(role, described); directory != "" {
		return nil, cli.WithHint(err, "the role is applied to %s: acquired role revoke %s %s", directory, role, directory)
	}
	if !strings.HasPrefix(role, acl.RolesRoot+"/") {
		return nil, cli.WithHint(err, "the role comes first, the principal second")
	}
	return nil, err
}

package acl

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/cli/preview"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
)

func aclMoveCommand(g *cli.Globals) *cobra.Command {
	var request cli.RequestFlag
	var dryRun preview.Flag
	cmd := &cobra.Command{
		Use:         "mv PATH TO",
		Short:       "Rename a node, or move it to another directory below /data",
		Annotations: help.Everyday(),
		Long: `mv gives a node a new name, or a new full path. Its own rules, grants and denials, and those below it,
move with it. In another directory it inherits other rules, so try --dry-run first. A rename requires
the same permissions as acl rm -r.

Only paths below /data can change their directory. That requires Write on both directories and Admin
on the node. If it brings rules along, you need Admin on the new directory too. Wherever a denial, or a
rule that is not a default, would stop applying, you must be allowed to remove it. A node cannot leave a
two-person rule or a required security level.`,
		Example: `  acquired acl mv /data/physics/lhc atlas
  acquired acl mv /data/chem/set /data/physics/set --dry-run`,
		Args: cli.Arguments(2, 2, "PATH TO"),
		RunE: func(cmd *cobra.Command, args []string) error {
			move, err := parseMove(args[0], args[1])
			if err != nil {
				return err
			}
			change := ChangesOf(&pb.Change{Change: &pb.Change_Move{Move: move}})
			return dryRun.Run(g, cmd, func(ctx context.Context, c *client.Client) (preview.Plan, error) {
				plan := planChange(ctx, c, cmd, &request, change, func(answer *pb.ChangeResponse) preview.Outcome {
					if strings.HasPrefix(args[0], "/user/") || strings.HasPrefix(args[0], "/workload/") {
						cli.Warn(cmd, "certificates and login sessions issued under the name "+args[0]+" no longer work: issue new ones, or log in again")
					}
					return moveOutcome(move, answer)
				})
				if move.Parent == "" {
					plan = plan.WithoutCounts() // a rename changes nobody's access
				}
				return plan.WithHint(func(err error) error { return hintMove(move, err) }), nil
			})
		},
	}
	argtype.Declare(cmd, argtype.Node, argtype.Path)
	request.Register(cmd.Flags())
	dryRun.Register(cmd)
	return cmd
}

// parseMove sets the parent only if it changes.
func parseMove(from, to string) (*pb.MoveNode, error) {
	if !strings.Contains(to, "/") {
		return &pb.MoveNode{Path: from, Name: to}, nil
	}
	if person.IsPath(to) && strings.HasSuffix(to, "/") {
		return nil, cli.Usage("TO must be the node's full new path: to move it into %s, use %s", to, to+path.Base(from))
	}
	if !person.IsPath(to) {
		return nil, cli.Usage("TO %q is neither a name nor the node's new full path", to)
	}
	source, err := cli.ParsePath(from)
	if err != nil {
		return nil, err
	}
	destination, err := cli.ParsePath(to)
	if err != nil {
		return nil, err
	}
	move := &pb.MoveNode{Path: source, Name: path.Base(destination)}
	if path.Dir(destination) != path.Dir(source) {
		move.Parent = path.Dir(destination)
	}
	return move, nil
}

func moveOutcome(move *pb.MoveNode, answer *pb.ChangeResponse) preview.Outcome {
	outcome := preview.Outcome{Data: cli.Written{Index: answer.Index}, Sentence: fmt.Sprintf("Renamed %s to %s", move.Path, move.Name)}
	if move.Parent != "" {
		to := path.Join(move.Parent, move.Name)
		outcome.Sentence = fmt.Sprintf("Moved %s to %s", move.Path, to)
		outcome.Undo = fmt.Sprintf("acquired acl mv %s %s", to, move.Path)
	}
	return outcome
}

// hintMove adds a hint for users who gave an existing directory as TO, expecting a move into it as in a shell.
func hintMove(move *pb.MoveNode, err error) error {
	if f, ok := errors.AsType[*fault.Fault](err); ok && f.Kind == fault.Exists && strings.HasPrefix(f.Details["path"], "/data/") && f.Details["path"] != move.Path {
		return cli.WithHint(err, "TO is the node's new path; to move it into a directory, use %s", path.Join(f.Details["path"], path.Base(move.Path)))
	}
	return err
}

package acl

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/preview"
	fsmacl "acquired/fsm/acl"
	pb "acquired/proto/acquired/v1"
)

// marked is the result of mark-default.
type marked struct {
	cli.Written
	// Clauses names the clauses whose mark changed, as in /data#clause-1.
	Clauses []string `json:"clauses"`
}

func aclMarkDefaultCommand(g *cli.Globals) *cobra.Command {
	var request cli.RequestFlag
	var remove, force bool
	dryRun := preview.Flag{OnStdout: true}
	cmd := &cobra.Command{
		Use:   "mark-default PATH...",
		Short: "Mark all access rules of some paths as defaults, which grants can pass",
		Long: `mark-default marks the access rules (clauses) that are attached to these paths, in one atomic change.
It leaves alone those above and below them, and keeps each rule's number, roles and times. Without
grants, nobody's access changes. Repeating it succeeds. It requires Admin on the paths, and UseRole
on the roles in their rules.

Use it once on a site that is older than grants, to mark its starter rules. To mark a single rule,
use "acquired acl clause --default".`,
		Example: `  acquired acl mark-default /data /user /workload /role /account /queue /resource
  acquired acl mark-default /data --remove --dry-run`,
		Args: cli.Arguments(1, fsmacl.MaxChanges, "PATH..."),
		RunE: func(cmd *cobra.Command, args []string) error {
			return dryRun.Run(g, cmd, func(ctx context.Context, c *client.Client) (preview.Plan, error) {
				change, err := markingChange(ctx, c, cmd, args, !remove)
				if err != nil {
					return preview.Plan{}, err
				}
				if len(change.Changes) == 0 {
					unchanged := marked{cli.Written{Index: c.Index()}, []string{}}
					if remove {
						return preview.Nothing(unchanged, "Nothing changed: no clause on %s is a default", strings.Join(args, ", ")), nil
					}
					return preview.Nothing(unchanged, "Nothing changed: no clause on %s is left to mark", strings.Join(args, ", ")), nil
				}
				change.Force = force
				warnOfGrantsAbove(ctx, c, cmd, change.Changes)
				return planChange(ctx, c, cmd, &request, change, func(answer *pb.ChangeResponse) preview.Outcome {
					return markingOutcome(change, answer, remove)
				}), nil
			})
		},
	}
	argtype.Declare(cmd, argtype.Repeated(argtype.Node))
	request.Register(cmd.Flags())
	cmd.Flags().BoolVar(&remove, "remove", false, "remove the marks, so that the rules also bind those who have a grant")
	forceFlag(cmd, &force)
	dryRun.Register(cmd)
	return cmd
}

// markingChange returns the change that sets or clears the default mark of all clauses on the paths. The change names
// each clause's version, so it fails if somebody edits a clause in the meantime.
func markingChange(ctx context.Context, c *client.Client, cmd *cobra.Command, paths []string, isDefault bool) (*pb.ChangeRequest, error) {
	change := &pb.ChangeRequest{}
	var seen []string
	for _, name := range paths {
		described, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: name})
		if err != nil {
			return nil, cli.HintVisible(err)
		}
		p := described.Node.Path
		if slices.Contains(seen, p) {
			continue
		}
		seen = append(seen, p)
		clauses := ownClauses(described)
		if len(clauses) == 0 {
			cli.Warn(cmd, p+" has no clauses of its own")
		}
		for _, a := range clauses {
			if a.GetClause().GetIsDefault() == isDefault {
				continue
			}
			if err := makeWritable(p, a); err != nil {
				return nil, err
			}
			a.GetClause().IsDefault = &isDefault
			change.Changes = append(change.Changes, AnnotateChange(p, a, int64(a.Version)))
		}
	}
	return change, nil
}

func markingOutcome(change *pb.ChangeRequest, answer *pb.ChangeResponse, removed bool) preview.Outcome {
	data := marked{Written: cli.Written{Index: answer.Index}}
	var paths []string
	for _, one := range change.Changes {
		write := one.GetAnnotate()
		data.Clauses = append(data.Clauses, write.Path+"#"+annotationName(ClauseTag, write.Annotation.Unique))
		paths = append(paths, write.Path)
	}
	clauses := fmt.Sprintf("%s on %s", cli.Count(len(data.Clauses), "clause"), strings.Join(slices.Compact(paths), ", "))
	if removed {
		return preview.Outcome{Data: data, Sentence: "Removed the default mark from " + clauses}
	}
	return preview.Outcome{Data: data, Sentence: "Marked " + clauses + " as default"}
}

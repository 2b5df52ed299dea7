package acl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/preview"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file has "acl allow", which widens the clauses (access rules) of a path so that a role meets them.

const (
	vouchFor    = "VouchFor"
	vouchAdvice = "VouchFor on %s lets a role act as anybody there, including admins. To limit it to one directory, see docs/connect/identity-plugin.md"
	unitAdvice  = "%s on %s covers everything there, including what belongs to admins. To give one unit its own administrator, see docs/manage/units.md"
)

func aclAllowCommand(g *cli.Globals) *cobra.Command {
	var request cli.RequestFlag
	var flags clauseFlags
	var dryRun preview.Flag
	cmd := &cobra.Command{
		Use:   "allow PATH --op OPERATION --to ROLE[,ROLE...]",
		Short: "Widen the access rules of a path, so that a role meets them",
		Long: `To give access, prefer "acquired permission grant", which changes no rule and is easy to revoke.

allow adds the role to the path's access rules for the operation, or creates a rule if none applies.
Nobody loses access, and nobody else gains any. It prints the command that undoes it. Do not remove
the rule instead: that may open the path to others.

It is refused if a rule above the path, or one for View, would still keep the role out. Either allow
the role there, or repeat --to to give the permission only to those who also meet that rule.`,
		Example: `  acquired acl allow /user --op Read --to /role/llm
  acquired acl allow /data/physics --op Read --to /role/biology --to /role/member`,
		Args: cli.Arguments(1, 1, "PATH"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if flags.operation == "" || len(flags.to) == 0 {
				return cli.HintHelp(cmd, cli.Usage("--op and --to are required"))
			}
			wanted, err := flags.annotation(time.Now())
			if err != nil {
				return err
			}
			// This tag asks the cluster to widen the existing clauses, instead of adding the annotation as a further
			// clause.
			wanted.Tag = "allow"
			return dryRun.Run(g, cmd, func(ctx context.Context, c *client.Client) (preview.Plan, error) {
				// If this fails, the change is usually refused too, with a better message.
				before, _ := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: args[0]})
				plan := planChange(ctx, c, cmd, &request, ChangesOf(AnnotateChange(args[0], wanted, 0)), func(answer *pb.ChangeResponse) preview.Outcome {
					return allowOutcome(cmd, args[0], &flags, wanted.GetClause(), before, AnnotatedBy(answer))
				})
				return plan.WithHint(func(err error) error { return hintAllow(err, args[0], wanted.GetClause(), before) }), nil
			})
		},
	}
	argtype.Declare(cmd, argtype.Node)
	dryRun.Register(cmd)
	request.Register(cmd.Flags())
	flags.registerPermission(cmd)
	cmd.Flags().BoolVar(&flags.local, "local", false, "give the permission only on this path, not below it")
	return cmd
}

// siteWideAdvice names a narrower alternative to a permission that gives power over the whole site, or returns "".
func siteWideAdvice(operation, at string) string {
	holdsPrincipals := at == "/user" || at == "/workload"
	switch {
	case operation == vouchFor && (holdsPrincipals || at == "/"):
		return fmt.Sprintf(vouchAdvice, at)
	case operation == "Admin" && at == "/data",
		slices.Contains([]string{"Write", "Admin", "UseRole", "ApplyRole"}, operation) && (holdsPrincipals || at == "/role"):
		return fmt.Sprintf(unitAdvice, operation, at)
	}
	return ""
}

func allowOutcome(cmd *cobra.Command, path string, flags *clauseFlags, allowed *pb.Clause, before *pb.DescribeResponse, saved Annotated) preview.Outcome {
	at, _ := cli.ParsePath(path) // the cluster has accepted it
	if !flags.local {
		cli.Warn(cmd, siteWideAdvice(allowed.Operation, at))
	}
	who := strings.Join(flags.to, " with ")
	if saved.Unique == 0 {
		return preview.Outcome{Data: saved, Sentence: fmt.Sprintf("%s may already %s %s", who, allowed.Operation, path), Unchanged: true}
	}
	undo := undoOfAllow(before, allowed, saved)
	if undo == "" {
		cli.Warn(cmd, "no undo command is available: the request was applied earlier, or the rules were edited at the same time")
	}
	return preview.Outcome{Data: saved, Sentence: fmt.Sprintf("%s may now %s %s", who, allowed.Operation, path), Undo: undo}
}

func hintAllow(err error, path string, allowed *pb.Clause, described *pb.DescribeResponse) error {
	f, ok := errors.AsType[*fault.Fault](err)
	switch {
	case ok && f.Details["at"] != "" && f.Details["operation"] == vouchFor:
		return cli.WithHint(err, vouchAdvice, f.Details["at"])
	case ok && f.Details["at"] != "":
		return cli.WithHint(err, "%s", grantAdvice(path, allowed, f.Details["operation"], described))
	}
	return err
}

// grantAdvice returns the hint for an allow that was refused because of a clause for the operation blocking. It
// recommends a grant instead, unless a clause that is not a default would block the grant too.
func grantAdvice(path string, allowed *pb.Clause, blocking string, described *pb.DescribeResponse) string {
	operations := slices.Compact([]string{blocking, allowed.Operation})
	for _, a := range applicableClauses(described) {
		clause := a.Annotation.GetClause()
		if slices.Contains(operations, clause.Operation) && !clause.GetIsDefault() && !alwaysMeets(allowed.Sets, clause.Sets) {
			return fmt.Sprintf("clause %d on %s is not a default, so a grant would not bypass it either: require its role with another --to, or ask its administrator to mark it (acquired acl clause --default) and use acquired permission grant", a.Annotation.Unique, a.At)
		}
	}
	to := "WHO" // a grant cannot require several roles at once
	if len(allowed.Sets) == 1 {
		to = strings.Join(pathsOf(allowed.Sets[0]), ",")
	}
	return fmt.Sprintf("to give access to this path alone: acquired permission grant %s --op %s --to %s", path, strings.Join(operations, ","), to)
}

// applicableClauses returns the inherited and the own clauses of a described path, which may be nil.
func applicableClauses(described *pb.DescribeResponse) (all []*pb.InheritedAnnotation) {
	if described == nil {
		return nil
	}
	for _, a := range described.Inherited {
		if a.Annotation.GetClause() != nil {
			all = append(all, a)
		}
	}
	for _, a := range ownClauses(described) {
		all = append(all, &pb.InheritedAnnotation{At: described.Node.Path, Annotation: a})
	}
	return all
}

// PrintWarnings prints the cluster's warnings about a change.
func PrintWarnings(cmd *cobra.Command, answer *pb.ChangeResponse) {
	for _, changed := range answer.Changed {
		if changed.Warning != "" {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", changed.Warning)
		}
	}
}

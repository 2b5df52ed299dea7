package acl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/preview"
	fsmacl "acquired/fsm/acl"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file has "acl undo-allow". "acl allow" widens or adds clauses (access rules), and prints an undo command with
// one step for each clause that it wrote. For example, the step 1@2=/role/clinic means: if clause 1 is still at version
// 2, set its roles back to /role/clinic.

// emptySet stands for a set without roles in the text of an undoStep.
const emptySet = "nobody"

// An undoStep reverses what acl allow did to one clause. Its text needs no quotes in a shell.
type undoStep struct {
	// unique and version identify the clause as allow left it.
	unique, version uint64
	// sets are the clause's earlier sets of roles, or nil if allow added the clause. nil is unambiguous, because
	// allow never widens a clause without sets.
	sets []*pb.RoleSet
}

func (s undoStep) String() string {
	text := fmt.Sprintf("%d@%d", s.unique, s.version)
	if s.sets == nil {
		return text
	}
	sets := cli.Described(s.sets, func(set *pb.RoleSet) string { return cmp.Or(strings.Join(pathsOf(set), ","), emptySet) })
	return text + "=" + strings.Join(sets, ":")
}

func parseUndoStep(text string) (step undoStep, err error) {
	clause, sets, hasSets := strings.Cut(text, "=")
	unique, version, _ := strings.Cut(clause, "@")
	var uniqueErr, versionErr error
	step.unique, uniqueErr = strconv.ParseUint(unique, 10, 63)
	step.version, versionErr = strconv.ParseUint(version, 10, 63)
	if uniqueErr != nil || versionErr != nil || step.unique == 0 || step.version == 0 {
		return step, cli.Usage(`%q is not a valid undo step: expected NUMBER@VERSION or NUMBER@VERSION=ROLES, as "acl allow" prints it`, text)
	}
	if !hasSets {
		return step, nil
	}
	for roles := range strings.SplitSeq(sets, ":") {
		set := &pb.RoleSet{}
		if roles != emptySet {
			if set, err = parseRoleSet(roles); err != nil {
				return step, err
			}
		}
		step.sets = append(step.sets, set)
	}
	return step, nil
}

// undoOfAllow returns the command that reverses an allow. before describes the path just before the allow, and last is
// the last clause that the allow wrote. It returns "" if the two are inconsistent, which happens after a retry, or if
// somebody else edited the clauses in between.
func undoOfAllow(before *pb.DescribeResponse, allowed *pb.Clause, last Annotated) string {
	if before == nil {
		return ""
	}
	var steps []undoStep
	for _, a := range ownClauses(before) {
		if clause := a.GetClause(); clause.Operation == allowed.Operation && !alwaysMeets(allowed.Sets, clause.Sets) {
			steps = append(steps, undoStep{a.Unique, a.Version + 1, clause.Sets})
		}
	}
	if len(steps) == 0 && findClause(before, last.Unique) == nil && last.Version > 0 {
		steps = []undoStep{{unique: last.Unique, version: last.Version}}
	}
	if !slices.ContainsFunc(steps, func(s undoStep) bool { return s.unique == last.Unique && s.version == last.Version }) {
		return ""
	}
	return "acquired acl undo-allow " + before.Node.Path + " " + strings.Join(cli.Described(steps, undoStep.String), " ")
}

// alwaysMeets reports whether everybody who holds a role from each set of who also meets a clause with the given sets.
// That is so if each of the clause's sets contains a whole set of who. "acl allow" widens exactly the clauses for which
// this is false.
func alwaysMeets(who, sets []*pb.RoleSet) bool {
	for _, set := range sets {
		required := pathsOf(set)
		isWithin := func(own *pb.RoleSet) bool {
			return !slices.ContainsFunc(own.Roles, func(role *pb.RoleName) bool { return !slices.Contains(required, role.Path) })
		}
		if !slices.ContainsFunc(who, isWithin) {
			return false
		}
	}
	return true
}

func aclUndoAllowCommand(g *cli.Globals) *cobra.Command {
	var request cli.RequestFlag
	var force bool
	dryRun := preview.Flag{OnStdout: true}
	cmd := &cobra.Command{
		Use:   "undo-allow PATH CLAUSE...",
		Short: "Undo an acl allow, with the arguments that it printed",
		Long: `undo-allow restores the access rules that one acl allow changed, in one atomic change. It is refused if
one of them has been edited since, or if somebody would gain access. Repeating it succeeds.

Each CLAUSE is NUMBER@VERSION for a rule to remove, or NUMBER@VERSION=ROLES for a rule whose earlier
roles to restore. Commas separate the roles of a set, and colons separate the sets.`,
		Example: "  acquired acl undo-allow /data/patients 1@2=/role/clinic",
		Args:    cli.Arguments(2, fsmacl.MaxChanges, "PATH CLAUSE..."),
		RunE: func(cmd *cobra.Command, args []string) error {
			var steps []undoStep
			for _, text := range args[1:] {
				step, err := parseUndoStep(text)
				if err != nil {
					return cli.HintHelp(cmd, err)
				}
				steps = append(steps, step)
			}
			return dryRun.Run(g, cmd, func(ctx context.Context, c *client.Client) (preview.Plan, error) {
				described, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: args[0]})
				if err != nil {
					return preview.Plan{}, cli.HintVisible(err)
				}
				change, err := undoChange(described, steps)
				if err != nil {
					return preview.Plan{}, err
				}
				if len(change.Changes) == 0 {
					return preview.Nothing(cli.Written{Index: c.Index()}, "Nothing changed: this is already undone on %s", args[0]), nil
				}
				change.Force = force
				plan := planChange(ctx, c, cmd, &request, change, reporting("Restored the access rules of %s", args[0]))
				// Restoring a rule's earlier roles only narrows it, but removing one can open something.
				if slices.ContainsFunc(change.Changes, func(one *pb.Change) bool { return one.GetUnannotate() != nil }) {
					plan.Check = func(previewed *pb.PreviewPermissionsResponse) error { return refuseGains(args[0], previewed) }
				}
				return plan, nil
			})
		},
	}
	argtype.Declare(cmd, argtype.Node, argtype.Repeated(argtype.Text))
	request.Register(cmd.Flags())
	forceFlag(cmd, &force)
	dryRun.Register(cmd)
	return cmd
}

// undoChange returns the change for those steps that are not done yet. It keeps a clause's times and marks.
func undoChange(described *pb.DescribeResponse, steps []undoStep) (*pb.ChangeRequest, error) {
	p, change := described.Node.Path, &pb.ChangeRequest{}
	for _, step := range steps {
		a := findClause(described, step.unique)
		switch {
		// The step is done already: the added clause is gone, or the earlier roles are back.
		case a == nil && step.sets == nil, a != nil && step.sets != nil && sameSets(a.GetClause().Sets, step.sets):
		case a == nil, a.Version != step.version:
			refusal := fault.Conflict.New(`nothing was undone: clause %d on %s has been changed or removed since "acl allow" wrote it`, step.unique, p)
			return nil, cli.WithHint(refusal, "see acquired acl describe %s, and edit the rule with acquired acl clause --unique %d", p, step.unique)
		case step.sets == nil:
			change.Changes = append(change.Changes, UnannotateChange(p, ClauseTag, step.unique, int64(step.version)))
		default:
			a.GetClause().Sets = step.sets
			change.Changes = append(change.Changes, AnnotateChange(p, a, int64(step.version)))
		}
	}
	return change, nil
}

// refuseGains refuses an undo through which somebody would gain access. That can happen if a later rule relies on the
// clause that allow added.
func refuseGains(path string, previewed *pb.PreviewPermissionsResponse) error {
	if previewed.Gaining == 0 {
		return nil
	}
	refusal := fault.Conflict.New("nothing was undone: with the rules as they are now, %s would gain access", cli.Count(previewed.Gaining, "principal"))
	return cli.WithHint(refusal, "see acquired acl describe %s, and edit the rules with acquired acl clause", path)
}

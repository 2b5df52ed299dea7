package acl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/cli/preview"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// clauseFlags describe a clause: an access rule that requires one role from each of its sets for an operation. A clause
// that is marked as a default does not bind the holder of a grant.
type clauseFlags struct {
	operation        string
	to               []string
	everyone, nobody bool
	local, endWidens bool
	times            TimesFlag
	// unique is the number of the clause to replace, and remove is the number of the clause to remove. 0 means none.
	unique, remove uint64
}

// registerPermission adds --op and --to.
func (f *clauseFlags) registerPermission(cmd *cobra.Command) {
	choices := OperationNames()
	cmd.Flags().Var((*oneOperation)(&f.operation), "op", "the operation: "+strings.Join(choices, ", "))
	_ = cmd.RegisterFlagCompletionFunc("op", func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		return choices, cobra.ShellCompDirectiveNoFileComp
	})
	cmd.Flags().StringArrayVar(&f.to, "to", nil, "comma-separated roles, of which the caller needs one; repeat to require one from each list")
	argtype.DeclareFlag(cmd.Flags(), "to", argtype.RoleList)
}

// annotation returns the clause that the flags describe.
func (f *clauseFlags) annotation(now time.Time) (*pb.Annotation, error) {
	if f.operation == "" {
		return nil, cli.Usage("--op is required, unless you remove a clause with --remove")
	}
	operation, err := ParseOperation(f.operation)
	if err != nil {
		return nil, err
	}
	sets, err := f.sets()
	if err != nil {
		return nil, err
	}
	start, end, err := f.times.Parse(now)
	if err != nil {
		return nil, err
	}
	if end != 0 && !f.endWidens {
		return nil, cli.Usage("--end requires --end-widens, to confirm that more people may get access once the clause expires")
	}
	return &pb.Annotation{
		Tag: ClauseTag, Unique: f.unique, StartUnixNanos: start, EndUnixNanos: end,
		Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: operation, Local: f.local, Sets: sets, EndWidens: f.endWidens}},
	}, nil
}

// sets returns one set of roles for each --to. Everyone meets a clause without sets, and nobody meets an empty set.
func (f *clauseFlags) sets() ([]*pb.RoleSet, error) {
	given := 0
	for _, is := range []bool{len(f.to) > 0, f.everyone, f.nobody} {
		if is {
			given++
		}
	}
	switch {
	case given != 1:
		return nil, cli.Usage("exactly one of --to ROLE, --everyone and --nobody is required")
	case f.everyone:
		return nil, nil
	case f.nobody:
		return []*pb.RoleSet{{}}, nil
	}
	sets := make([]*pb.RoleSet, len(f.to))
	for i, roles := range f.to {
		var err error
		if sets[i], err = parseRoleSet(roles); err != nil {
			return nil, err
		}
	}
	return sets, nil
}

// parseRoleSet parses comma-separated paths.
func parseRoleSet(roles string) (*pb.RoleSet, error) {
	set := &pb.RoleSet{}
	for name := range strings.SplitSeq(roles, ",") {
		p, err := cli.ParsePath(strings.TrimSpace(name))
		if err != nil {
			return nil, err
		}
		set.Roles = append(set.Roles, &pb.RoleName{Path: p})
	}
	return set, nil
}

func aclClauseCommand(g *cli.Globals) *cobra.Command {
	var writer clauseWriter
	var flags clauseFlags
	var isDefault bool
	cmd := &cobra.Command{
		Use:         "clause PATH --op OPERATION --to ROLE[,ROLE...]",
		Short:       "Add an access rule (clause) that requires roles for an operation",
		Annotations: help.Everyday(),
		Long: `clause adds an access rule to a path, unless it already has the same one. To meet the rule, a caller
needs one role from each --to. The rule also applies below the path, unless it is --local. An
operation is allowed if at least one rule applies, and the caller meets all that apply. A further
rule therefore restricts access, and clause warns of that. To give access, use
"acquired permission grant".

A grant does not pass a rule, unless the rule is marked with --default. To change the mark of an
existing rule, repeat the rule with --default or --default=false. Without the flag, a rule that is
replaced keeps its mark. Grants on the directories above pass a default too, and a warning names them.

A rule with --end requires --end-widens, because its expiry may allow more access.`,
		Example: `  acquired acl clause /data/physics --op Read --to /role/physics/member,/role/auditor
  acquired acl clause /data/physics --op Write --to /role/physics/member --to /role/trained
  acquired acl clause /data --op Read --to /role/member --default
  acquired acl clause / --op View --everyone --local
  acquired acl clause /data/physics --remove 2`,
		Args: cli.Arguments(1, 1, "PATH"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("remove") {
				return writer.remove(g, cmd, args[0], flags.remove)
			}
			written, err := flags.annotation(time.Now())
			if err != nil {
				return cli.HintHelp(cmd, err)
			}
			if cmd.Flags().Changed("default") {
				written.GetClause().IsDefault = &isDefault
			}
			if g.Output == cli.FormatTable && written.StartUnixNanos > time.Now().UnixNano() {
				fmt.Fprintln(cmd.ErrOrStderr(), "note: the clause starts later, but gains and losses of access are counted for the present")
			}
			return writer.put(g, cmd, args[0], written)
		},
	}
	argtype.Declare(cmd, argtype.Node)
	writer.request.Register(cmd.Flags())
	flags.registerPermission(cmd)
	cmd.Flags().BoolVar(&flags.everyone, "everyone", false, "everyone meets the clause")
	cmd.Flags().BoolVar(&flags.nobody, "nobody", false, "nobody meets the clause")
	cmd.Flags().BoolVar(&flags.local, "local", false, "apply the clause only to this path, not below it")
	cmd.Flags().BoolVar(&isDefault, "default", false, "mark the clause as a default, which grants pass; --default=false removes the mark")
	cmd.Flags().BoolVar(&flags.endWidens, "end-widens", false, "confirm that access may widen when the clause expires")
	cmd.Flags().Uint64Var(&flags.unique, "unique", 0, "replace the clause with this number")
	cmd.Flags().Uint64Var(&flags.remove, "remove", 0, "remove the clause with this number")
	flags.times.Register(cmd)
	forceFlag(cmd, &writer.force)
	writer.dryRun.Register(cmd)
	return cmd
}

// clauseWriter has the flags that say how a clause is written or removed.
type clauseWriter struct {
	request cli.RequestFlag
	dryRun  preview.Flag
	force   bool
}

func (w *clauseWriter) remove(g *cli.Globals, cmd *cobra.Command, path string, unique uint64) error {
	for _, name := range []string{"op", "to", "everyone", "nobody", "local", "default", "end-widens", "unique", "start", "end"} {
		if cmd.Flags().Changed(name) {
			return cli.Usage("--remove cannot be combined with --%s", name)
		}
	}
	change := ChangesOf(UnannotateChange(path, ClauseTag, unique, 0))
	change.Force = w.force
	return w.dryRun.Run(g, cmd, func(ctx context.Context, c *client.Client) (preview.Plan, error) {
		return planChange(ctx, c, cmd, &w.request, change, reporting("Removed clause %d from %s", unique, path)), nil
	})
}

// put writes a clause, unless the path already has the same one. Replacing a clause fails if somebody else changes it
// after put has read it.
func (w *clauseWriter) put(g *cli.Globals, cmd *cobra.Command, path string, written *pb.Annotation) error {
	return w.dryRun.Run(g, cmd, func(ctx context.Context, c *client.Client) (preview.Plan, error) {
		described, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: path})
		if err != nil {
			return preview.Plan{}, cli.HintVisible(err)
		}
		clause := written.GetClause()
		if same := findSameClause(described, written); same != nil {
			if clause.IsDefault == nil && same.GetClause().GetIsDefault() {
				warnOfKeptMark(cmd, same.Unique)
			}
			if clause.IsDefault == nil || clause.GetIsDefault() == same.GetClause().GetIsDefault() {
				existing := Annotated{cli.Written{Index: c.Index()}, same.Unique, same.Version}
				return preview.Nothing(existing, "%s already has this rule as clause %d", path, same.Unique), nil
			}
			written.Unique = same.Unique // only its mark changes
		}
		replaced := findClause(described, written.Unique)
		keepsMark := clause.IsDefault == nil && replaced.GetClause().GetIsDefault()
		change := ChangesOf(AnnotateChange(path, written, int64(replaced.GetVersion())))
		change.Force = w.force
		warnOfGrantsAbove(ctx, c, cmd, change.Changes)
		return planChange(ctx, c, cmd, &w.request, change, func(answer *pb.ChangeResponse) preview.Outcome {
			saved := AnnotatedBy(answer)
			if answer.Changed[0].Warning != "" && written.Unique == 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "to undo it: acquired acl clause %s --remove %d; to only give a permission: acquired permission grant\n", path, saved.Unique)
			}
			sentence := fmt.Sprintf("Saved clause %d for %s on %s", saved.Unique, clause.Operation, path)
			if clause.GetIsDefault() {
				sentence += " as a default"
			}
			if keepsMark {
				warnOfKeptMark(cmd, saved.Unique)
			}
			return preview.Outcome{Data: saved, Sentence: sentence}
		}), nil
	})
}

func warnOfKeptMark(cmd *cobra.Command, unique uint64) {
	cli.Warn(cmd, fmt.Sprintf("clause %d is a default, so grants bypass it: to make it apply to everybody, add --default=false", unique))
}

// ownClauses returns the clauses that are attached to a described path.
func ownClauses(described *pb.DescribeResponse) (clauses []*pb.Annotation) {
	for _, a := range described.Annotations {
		if a.GetClause() != nil {
			clauses = append(clauses, a)
		}
	}
	return clauses
}

// findClause returns the path's clause with a number, or nil.
func findClause(described *pb.DescribeResponse, unique uint64) *pb.Annotation {
	for _, a := range ownClauses(described) {
		if a.Unique == unique {
			return a
		}
	}
	return nil
}

// findSameClause returns the clause that a new one would repeat, or nil. It prefers one with the same mark.
func findSameClause(described *pb.DescribeResponse, written *pb.Annotation) (same *pb.Annotation) {
	if written.Unique != 0 {
		return nil
	}
	for _, a := range ownClauses(described) {
		if !sameClause(a, written) {
			continue
		}
		if a.GetClause().GetIsDefault() == written.GetClause().GetIsDefault() {
			return a
		}
		same = cmp.Or(same, a)
	}
	return same
}

// makeWritable prepares a described clause for being written back.
func makeWritable(path string, a *pb.Annotation) error {
	for _, set := range a.GetClause().Sets {
		for _, role := range set.Roles {
			if role.Redacted {
				return fault.Denied.New("clause %d on %s names a role that is hidden from you, so you may not change it", a.Unique, path)
			}
			role.Dangling = false
		}
	}
	return nil
}

// sameClause reports whether a is a clause that equals b, apart from its number and its default mark.
func sameClause(a, b *pb.Annotation) bool {
	one, other := a.GetClause(), b.GetClause()
	return one != nil && one.Operation == other.Operation && one.Local == other.Local && one.EndWidens == other.EndWidens &&
		a.StartUnixNanos == b.StartUnixNanos && a.EndUnixNanos == b.EndUnixNanos && sameSets(one.Sets, other.Sets)
}

func sameSets(a, b []*pb.RoleSet) bool {
	return slices.EqualFunc(a, b, func(x, y *pb.RoleSet) bool { return slices.Equal(pathsOf(x), pathsOf(y)) })
}

// pathsOf returns the sorted roles of a set. A hidden role appears as "hidden", which equals no real path.
func pathsOf(set *pb.RoleSet) (paths []string) {
	for _, role := range set.Roles {
		paths = append(paths, cmp.Or(role.Path, "hidden"))
	}
	slices.Sort(paths)
	return paths
}

// oneOperation is the value of --op. It rejects a second operation, because each operation needs its own clause.
type oneOperation string

func (o *oneOperation) String() string { return string(*o) }
func (o *oneOperation) Type() string   { return "string" }

func (o *oneOperation) Set(operation string) error {
	if *o != "" && string(*o) != operation {
		return fmt.Errorf("a clause has only one operation, and %s was already given: add a separate clause for each", *o)
	}
	*o = oneOperation(operation)
	return nil
}

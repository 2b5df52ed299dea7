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
	"acquired/cmd/acquired/internal/help"
	pb "acquired/proto/acquired/v1"
)

// clauseFlags say what a clause is.
type clauseFlags struct {
	operation        string
	to               []string
	everyone, nobody bool
	local, endWidens bool
	times            timesFlag
	// unique is that of the clause to replace, remove of the one to remove; 0 is
	// none.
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
}

// annotation gives the clause to write.
func (f *clauseFlags) annotation(now time.Time) (*pb.Annotation, error) {
	if f.operation == "" {
		return nil, cli.Usage("--op is missing: name the operation, or a clause to --remove")
	}
	operation, err := ParseOperation(f.operation)
	if err != nil {
		return nil, err
	}
	sets, err := f.sets()
	if err != nil {
		return nil, err
	}
	start, end, err := f.times.parse(now)
	if err != nil {
		return nil, err
	}
	if end != 0 && !f.endWidens {
		return nil, cli.Usage("a clause with --end needs --end-widens: once it ends, more may be allowed")
	}
	return &pb.Annotation{
		Tag: ClauseTag, Unique: f.unique, StartUnixNanos: start, EndUnixNanos: end,
		Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: operation, Local: f.local, Sets: sets, EndWidens: f.endWidens}},
	}, nil
}

// sets gives the role sets: each --to is one.
func (f *clauseFlags) sets() ([]*pb.RoleSet, error) {
	given := 0
	for _, is := range []bool{len(f.to) > 0, f.everyone, f.nobody} {
		if is {
			given++
		}
	}
	switch {
	case given != 1:
		return nil, cli.Usage("say who meets the clause with one of --to ROLE, --everyone and --nobody")
	case f.everyone:
		return nil, nil
	case f.nobody:
		return []*pb.RoleSet{{}}, nil
	}
	sets := make([]*pb.RoleSet, len(f.to))
	for i, roles := range f.to {
		sets[i] = &pb.RoleSet{}
		for name := range strings.SplitSeq(roles, ",") {
			p, err := cli.ParsePath(strings.TrimSpace(name))
			if err != nil {
				return nil, err
			}
			sets[i].Roles = append(sets[i].Roles, &pb.RoleName{Path: p})
		}
	}
	return sets, nil
}

func aclClauseCommand(g *cli.Globals) *cobra.Command {
	var request cli.RequestFlag
	var flags clauseFlags
	var force bool
	cmd := &cobra.Command{
		Use:         "clause PATH --op OPERATION --to ROLE[,ROLE...]",
		Short:       "Add an access rule (clause) that requires roles for an operation",
		Annotations: help.Everyday(),
		Long: `clause adds an access rule to a path, unless it already has the same one. To meet the rule, a caller
needs one role from each --to. The rule also applies below the path, unless it is --local. An
operation is allowed if at least one rule applies, and the caller meets all that apply. A further
rule therefore restricts access, and clause warns of that. To give a permission, use "acquired acl allow".

A rule with --end requires --end-widens, because its expiry may allow more access.`,
		Example: `  acquired acl clause /data/physics --op Read --to /role/physics/member,/role/auditor
  acquired acl clause /data/physics --op Write --to /role/physics/member --to /role/trained
  acquired acl clause / --op View --everyone --local
  acquired acl clause /data/physics --remove 2`,
		Args: cli.Arguments(1, 1, "PATH"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("remove") {
				return removeClause(g, cmd, &request, args[0], &flags, force)
			}
			written, err := flags.annotation(time.Now())
			if err != nil {
				return cli.HintHelp(cmd, err)
			}
			return putClause(g, cmd, &request, args[0], written, force)
		},
	}
	request.Register(cmd.Flags())
	flags.registerPermission(cmd)
	cmd.Flags().BoolVar(&flags.everyone, "everyone", false, "everyone meets the clause")
	cmd.Flags().BoolVar(&flags.nobody, "nobody", false, "nobody meets the clause")
	cmd.Flags().BoolVar(&flags.local, "local", false, "apply the clause only to this path, not below it")
	cmd.Flags().BoolVar(&flags.endWidens, "end-widens", false, "confirm that access may widen when the clause expires")
	cmd.Flags().Uint64Var(&flags.unique, "unique", 0, "replace the clause with this number")
	cmd.Flags().Uint64Var(&flags.remove, "remove", 0, "remove the clause with this number")
	flags.times.register(cmd.Flags())
	forceFlag(cmd, &force)
	return cmd
}

func removeClause(g *cli.Globals, cmd *cobra.Command, request *cli.RequestFlag, path string, flags *clauseFlags, force bool) error {
	for _, name := range []string{"op", "to", "everyone", "nobody", "local", "end-widens", "unique", "start", "end"} {
		if cmd.Flags().Changed(name) {
			return cli.Usage("--remove and --%s do not go together", name)
		}
	}
	change := ChangesOf(UnannotateChange(path, ClauseTag, flags.remove, 0))
	change.Force = force
	return changeTree(g, cmd, request, change, saying("Removed clause %d from %s", flags.remove, path))
}

// putClause writes the clause. One that is replaced must still be what it was
// when it was looked at.
func putClause(g *cli.Globals, cmd *cobra.Command, request *cli.RequestFlag, path string, written *pb.Annotation, force bool) error {
	return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
		there, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: path})
		if err != nil {
			return nil, cli.HintVisible(err)
		}
		same := slices.IndexFunc(there.Annotations, func(a *pb.Annotation) bool { return written.Unique == 0 && sameClause(a, written) })
		if same >= 0 {
			existing := annotated{cli.Written{Index: c.Index()}, there.Annotations[same].Unique, there.Annotations[same].Version}
			return cli.Say(existing, "%s already has this rule as clause %d", path, existing.Unique), nil
		}
		ifVersion := versionOf(there.Annotations, ClauseTag, written.Unique)
		change := ChangesOf(AnnotateChange(path, written, ifVersion))
		change.Force = force
		answer, err := SendChange(request, ctx, c, change)
		if err != nil {
			return nil, err
		}
		saved := annotatedBy(answer)
		if printWarnings(cmd, answer) && written.Unique == 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "to undo it: acquired acl clause %s --remove %d; to only give a permission: acquired acl allow\n", path, saved.Unique)
		}
		return cli.Say(saved, "Saved clause %d for %s on %s", saved.Unique, written.GetClause().Operation, path), nil
	})
}

// sameClause says whether an annotation is a clause that asks for the same.
func sameClause(a, b *pb.Annotation) bool {
	one, other := a.GetClause(), b.GetClause()
	return one != nil && one.Operation == other.Operation && one.Local == other.Local && one.EndWidens == other.EndWidens &&
		a.StartUnixNanos == b.StartUnixNanos && a.EndUnixNanos == b.EndUnixNanos &&
		slices.EqualFunc(one.Sets, other.Sets, func(x, y *pb.RoleSet) bool { return slices.Equal(pathsOf(x), pathsOf(y)) })
}

// pathsOf gives the roles of a set in order. One that is hidden is like no other.
func pathsOf(set *pb.RoleSet) (paths []string) {
	for _, role := range set.Roles {
		paths = append(paths, cmp.Or(role.Path, "hidden"))
	}
	slices.Sort(paths)
	return paths
}

// versionOf gives the version of an annotation; 0 when there is none.
func versionOf(all []*pb.Annotation, tag string, unique uint64) int64 {
	for _, a := range all {
		if a.Tag == tag && a.Unique == unique {
			return int64(a.Version)
		}
	}
	return 0
}

// oneOperation is the flag --op. Somebody who gives two wants two clauses.
type oneOperation string

func (o *oneOperation) String() string { return string(*o) }
func (o *oneOperation) Type() string   { return "string" }

func (o *oneOperation) Set(operation string) error {
	if *o != "" && string(*o) != operation {
		return fmt.Errorf("a clause is for one operation, and %s was given before: add a clause for each", *o)
	}
	*o = oneOperation(operation)
	return nil
}

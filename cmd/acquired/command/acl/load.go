package acl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	fsmacl "acquired/fsm/acl"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server/shared/accessfile"
)

// largeFile is the size in bytes from which a load spends CPU time to save memory.
const largeFile = 16 << 20

// This file has "acl load", which applies a universe (an access tree in a file) to the cluster. The starter tree is the
// access tree of a new cluster. Access Manager is another service, whose files can be loaded too.

// universeFlags select the format of an access file, and how to combine the file with the existing tree.
type universeFlags struct {
	format         string
	merge, replace bool
	// isWhole is set by read if the file describes a complete tree, as the sample and imported Access Manager files do.
	isWhole bool
	// sample selects the built-in file.
	sample bool
	// replacesStarter is set by plan if --replace puts a whole tree in place of an unused starter tree.
	replacesStarter bool
}

// The values of --format.
const (
	ownUniverse = "acquired"
	oldUniverse = "access-manager"
)

func (f *universeFlags) register(flags *pflag.FlagSet) {
	f.registerFormat(flags)
	flags.BoolVar(&f.merge, "merge", false, "add missing items and leave existing ones unchanged (default: fail if a node exists)")
	flags.BoolVar(&f.replace, "replace", false, "make the file's nodes and their descendants match the file: REMOVES everything that is not in it")
}

func (f *universeFlags) registerFormat(flags *pflag.FlagSet) {
	flags.Var(&cli.Choice[string]{Value: &f.format, Allowed: []string{ownUniverse, oldUniverse}}, "format", "format of the access tree file: acquired or access-manager (default: detected)")
}

func (f *universeFlags) mode() (accessfile.Mode, error) {
	switch {
	case f.merge && f.replace:
		return 0, cli.Usage("--merge cannot be combined with --replace")
	case f.merge:
		return accessfile.Merge, nil
	case f.replace:
		return accessfile.Replace, nil
	}
	return accessfile.Add, nil
}

// read reads the file of a universe; "-" is standard input.
func (f *universeFlags) read(in io.Reader, name string) (accessfile.Universe, []accessfile.Note, error) {
	if f.sample {
		if f.merge || f.format != "" {
			return accessfile.Universe{}, nil, cli.Usage("--sample cannot be combined with --merge or --format")
		}
		f.isWhole = true
		u, err := accessfile.Parse(sampleUniverse, "sample")
		return u, nil, err
	}
	content, err := cli.ReadText(in, name, accessfile.MaxSize)
	if err != nil {
		return accessfile.Universe{}, nil, err
	}
	if len(content) > largeFile {
		// Most of the heap is then the tree, which stays. By default, garbage could take as much again.
		debug.SetGCPercent(25)
	}
	isBoot, isDump := detectAccessManager(content)
	// An Access Manager boot file is imported as a whole tree unless --format says "acquired". A dump is imported as a
	// whole tree only without --format.
	f.isWhole = isBoot && f.format != ownUniverse || isDump && f.format == ""
	var u accessfile.Universe
	var notes []accessfile.Note
	if f.isWhole || f.format == oldUniverse {
		if u, notes, err = f.parseAccessManager(content); err != nil {
			err = fmt.Errorf("%s: %w", name, err)
		}
	} else {
		u, err = accessfile.Parse(content, name)
	}
	if err != nil {
		return accessfile.Universe{}, nil, &cli.UsageError{Err: err}
	}
	return u, notes, nil
}

// plan returns the changes that load the universe. It also counts the cluster's existing principals, apart from an
// unused first user, so that the caller can tell whether the cluster is in use.
func (f *universeFlags) plan(ctx context.Context, c *client.Client, u accessfile.Universe) (plan accessfile.Plan, principals int, err error) {
	mode, err := f.mode()
	if err != nil {
		return plan, 0, err
	}
	cluster, err := readCluster(ctx, c, mode == accessfile.Replace || u.HasPermissions())
	if err != nil {
		return plan, 0, err
	}
	if cluster.Caller, err = deniedCaller(ctx, c, u); err != nil {
		return plan, 0, err
	}
	existing := cluster.Nodes
	for _, n := range existing {
		if n.Node.Kind == "leaf" && identity.IsPrincipalPath(path.Path(n.Node.Path)) && !isUnusedFirstUser(n) {
			principals++
		}
	}
	if f.isWhole {
		plan, err = f.planWholeTree(ctx, c, u, cluster, mode)
		return plan, principals, err
	}
	var notes []accessfile.Note
	if f.format == oldUniverse {
		notes = markNewPrincipals(u.Nodes, existing)
	}
	cluster.Nodes = withoutUnrelatedAnnotations(existing, u, mode)
	plan, err = u.PlanFor(cluster, mode)
	if mode == accessfile.Merge {
		notes = append(notes, keptClauseNotes(plan.Changes, existing)...)
	}
	plan.Notes = append(plan.Notes, notes...)
	if errors.Is(err, fault.Exists) {
		err = cli.WithHint(err, "--merge adds what is missing, --replace makes the tree match the file; --dry-run shows what would change")
	}
	return plan, principals, err
}

// isUnusedFirstUser reports whether the node is the first user of a new cluster, and has no annotations except roles.
func isUnusedFirstUser(n *pb.ExportedNode) bool {
	return path.Path(n.Node.Path) == accessfile.FirstUser && !slices.ContainsFunc(n.Annotations, func(a *pb.Annotation) bool { return a.GetRole() == nil })
}

// confirmLoad asks for confirmation before a load replaces the tree of a cluster that is in use, or turns on demo mode
// there. With yes, it only prints the warning.
func confirmLoad(cmd *cobra.Command, at cli.ContextFile, principals int, plan accessfile.Plan, replace, demo, yes bool) error {
	if principals == 0 || !replace && !demo {
		return nil
	}
	notes := cmd.ErrOrStderr()
	fmt.Fprintf(notes, "Cluster %s at %s is in use. Principals: %d.\n", at.Cluster, strings.Join(at.Addresses, ", "), principals)
	if replace {
		removed := 0
		for _, d := range plan.Differences {
			if !d.Added && d.What == "" {
				removed++
			}
		}
		fmt.Fprintf(notes, "This makes its tree match the file. Nodes to be removed: %d.\n", removed)
	}
	if demo {
		fmt.Fprintln(notes, "With this tree, anybody can call as a principal that has no key and nobody to vouch for it.")
	}
	if yes {
		return nil
	}
	return cli.Confirm(cmd.Context(), cmd.InOrStdin(), notes, "nothing was loaded")
}

// loaded is the output of "acl load".
type loaded struct {
	// Index is 0 when nothing was changed.
	Index   uint64   `json:"index"`
	DryRun  bool     `json:"dry_run"`
	Changes int      `json:"changes"`
	Notes   []string `json:"notes"`
	// Differences are set only in a dry run.
	Differences []universeDifference `json:"differences,omitempty"`
}

// universeDifference is a node or an annotation that a load adds or removes.
type universeDifference struct {
	Added bool   `json:"added"`
	Path  string `json:"path"`
	// What is the annotation; empty for the node itself.
	What string `json:"what"`
}

func describePlan(plan accessfile.Plan, notes []accessfile.Note, dryRun bool) loaded {
	l := loaded{DryRun: dryRun, Changes: len(plan.Changes), Notes: []string{}}
	for _, note := range append(notes, plan.Notes...) {
		l.Notes = append(l.Notes, note.String())
	}
	if dryRun {
		for _, d := range plan.Differences {
			l.Differences = append(l.Differences, universeDifference{d.Added, string(d.Path), d.What})
		}
	}
	return l
}

func (l loaded) Table(w io.Writer) {
	for _, d := range l.Differences {
		fmt.Fprintln(w, accessfile.Difference{Added: d.Added, Path: path.Path(d.Path), What: cli.OneLine(d.What)})
	}
	for _, note := range l.Notes {
		fmt.Fprintf(w, "note: %s\n", cli.Printable(note))
	}
	switch {
	case l.DryRun:
		fmt.Fprintf(w, "Would apply %s\n", cli.Count(l.Changes, "change"))
	case l.Index == 0:
		fmt.Fprintln(w, "Nothing to change")
	default:
		fmt.Fprintf(w, "Applied %s\n", cli.Count(l.Changes, "change"))
	}
}

// loadOptions are the flags of "acl load".
type loadOptions struct {
	request                  cli.RequestFlag
	flags                    universeFlags
	dryRun, demo, force, yes bool
}

func aclLoadCommand(g *cli.Globals) *cobra.Command {
	var o loadOptions
	cmd := &cobra.Command{
		Use:         "load FILE | --sample",
		Short:       "Load nodes, roles and clauses from a file",
		Annotations: help.Everyday(),
		Long: `load creates the nodes, roles, clauses, grants, denials and annotations in a file; see
docs/reference/access-file.md. It fails if a node already exists, unless you give --merge or --replace.
Use --dry-run to preview the changes. It never changes what an identity source manages.

It also reads Access Manager's files. --sample loads a built-in tree with two companies and an identity
plugin. Both describe a whole tree, so load them with --replace.

Up to 50,000 changes are applied atomically, and larger files in batches. Without Admin on /, the
batches may be smaller. If such a load is interrupted, run it again with --merge or --replace.

--demo turns on demo mode, in which anyone can act as a principal that has no credentials (--as).
Never use it in production. --demo=false turns it off.`,
		Example: `  acquired acl load universe.yaml --dry-run
  acquired acl load universe.yaml --merge
  acquired acl load --sample --replace --demo`,
		Args: func(cmd *cobra.Command, args []string) error {
			if o.flags.sample {
				return cli.Arguments(0, 0, "no FILE with --sample")(cmd, args)
			}
			return cli.Arguments(1, 1, "FILE")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			u, notes, err := o.flags.read(cmd.InOrStdin(), cli.Optional(args, 0))
			if err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				return o.load(ctx, g, cmd, c, u, notes)
			})
		},
	}
	o.request.Register(cmd.Flags())
	o.flags.register(cmd.Flags())
	cmd.Flags().BoolVar(&o.flags.sample, "sample", false, "load the built-in sample instead of a file")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "print the changes without applying them")
	cmd.Flags().BoolVar(&o.demo, "demo", false, "turn on demo mode, in which principals without credentials need no login; requires Admin on /")
	cmd.Flags().BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	forceFlag(cmd, &o.force)
	return cmd
}

// load plans the changes, and applies them unless this is a dry run.
func (o *loadOptions) load(ctx context.Context, g *cli.Globals, cmd *cobra.Command, c *client.Client, u accessfile.Universe, notes []accessfile.Note) (cli.Shape, error) {
	plan, principals, err := o.flags.plan(ctx, c, u)
	if err != nil {
		return nil, err
	}
	if o.flags.replacesStarter {
		o.force = true // there is nobody to lock out
	}
	printPlanWarnings(cmd.ErrOrStderr(), plan.Warnings)
	warnOfGrantsAbove(ctx, c, cmd, plan.Changes)
	if principals > 0 {
		warnOfLosses(ctx, c, cmd.ErrOrStderr(), plan, o.force)
	}
	if o.dryRun && len(plan.Changes) > 0 {
		warnOfConflict(ctx, c, cmd.ErrOrStderr(), plan, o.force)
	}
	done := describePlan(plan, notes, o.dryRun)
	if o.dryRun || len(plan.Changes) == 0 && !cmd.Flags().Changed("demo") {
		return done, nil
	}
	if plan.Force && !o.force {
		return nil, cli.WithHint(fault.Conflict.New("the file names roles that do not exist"), "--dry-run lists them; an operator can load the file anyway with --force")
	}
	at, err := g.LoadContext()
	if err != nil {
		return nil, err
	}
	if err := confirmLoad(cmd, at, principals, plan, o.flags.replace, o.demo, o.yes); err != nil {
		return nil, err
	}
	last := &pb.ChangeRequest{Force: o.force}
	if cmd.Flags().Changed("demo") {
		last.Demo = &o.demo
	}
	done.Index, err = sendPlan(ctx, c, &o.request, cmd.ErrOrStderr(), plan, last)
	return done, err
}

// maxPartBytes limits the changes in one request. It leaves 1 MiB of the largest message for everything else.
const maxPartBytes = api.MaxMessage - 1<<20

// sendPlan sends the changes in as few requests as possible. If the cluster refuses a part for exceeding the work limit
// of one request, sendPlan continues from that part, with parts of a quarter of its size.
func sendPlan(ctx context.Context, c *client.Client, request *cli.RequestFlag, notes io.Writer, plan accessfile.Plan, last *pb.ChangeRequest) (uint64, error) {
	done := 0
	for most := fsmacl.MaxChanges; ; {
		parts := withoutFirst(plan.Parts(most, maxPartBytes), done)
		index, sent, err := sendParts(ctx, c, request, notes, parts, last)
		refusal, _ := errors.AsType[*fault.Fault](err)
		if refusal == nil || refusal.Details["limit"] != "work" || most == 1 {
			return index, err
		}
		for _, part := range parts[:sent] {
			done += len(part)
		}
		most = max(1, min(most, len(parts[sent]))/4)
		request = &cli.RequestFlag{} // the refusal is stored under the earlier id
		fmt.Fprintf(notes, "The changes exceed the work limit of one request: sending them in batches of %d.\n", most)
	}
}

// withoutFirst removes the first n changes from parts.
func withoutFirst(parts [][]*pb.Change, n int) [][]*pb.Change {
	for n > 0 && n >= len(parts[0]) {
		n, parts = n-len(parts[0]), parts[1:]
	}
	if n > 0 {
		parts[0] = parts[0][n:]
	}
	return parts
}

// sendParts sends one request for each part. The final part is sent in last, which carries the other options, such as
// demo mode. It returns the log index of the last applied part, and the number of parts that were applied.
func sendParts(
	ctx context.Context, c *client.Client, request *cli.RequestFlag, notes io.Writer, parts [][]*pb.Change, last *pb.ChangeRequest,
) (index uint64, sent int, err error) {
	if err := cli.CheckOneWrite(ctx, len(parts), "split the file, and request each part separately"); err != nil {
		return 0, 0, err
	}
	progress := cli.NewProgress(notes, "parts", len(parts))
	defer progress.End()
	for n := 0; n < len(parts)-1; n++ {
		progress.Show(n)
		answer, err := SendChange(&cli.RequestFlag{}, ctx, c, &pb.ChangeRequest{Changes: parts[n], Force: last.Force})
		if err != nil {
			return index, n, hintPartialLoad(err, n, len(parts))
		}
		index = answer.Index
	}
	if len(parts) > 0 {
		last.Changes = parts[len(parts)-1]
	}
	answer, err := SendChange(request, ctx, c, last)
	if err != nil {
		return index, len(parts) - 1, hintPartialLoad(err, len(parts)-1, len(parts))
	}
	return answer.Index, len(parts), nil
}

// hintPartialLoad adds the number of the failed part to an error, and a hint on how to resume the load.
func hintPartialLoad(err error, made, parts int) error {
	if parts < 2 {
		return err
	}
	return cli.WithHint(fmt.Errorf("part %d of %d: %w", made+1, parts, err), "to continue, load it again with --merge or --replace")
}

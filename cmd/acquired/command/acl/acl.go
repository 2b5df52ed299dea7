package acl

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/preview"
	"acquired/cmd/acquired/command/acl/past"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The tags of annotations that are not free text.
const (
	ClauseTag = "clause"
	RoleTag   = "applied-role"
	SSHKeyTag = "ssh-pubkey"
)

// Command is the noun "acl".
func Command(g *cli.Globals) *cobra.Command {
	return cli.Noun("acl", "Check and explain access, and edit the access tree and its rules",
		aclMkdirCommand(g),
		aclCreateCommand(g),
		aclRemoveCommand(g),
		aclMoveCommand(g),
		aclListCommand(g),
		aclDescribeCommand(g),
		aclAllowCommand(g),
		aclUndoAllowCommand(g),
		aclClauseCommand(g),
		aclMarkDefaultCommand(g),
		aclAnnotateCommand(g),
		aclSetCommand(g),
		aclCheckCommand(g),
		aclExplainCommand(g),
		capabilities.Command(g),
		aclWhoCanCommand(g),
		aclWhatCanCommand(g),
		past.RolesCommand(g),
		past.ReviewCommand(g),
		past.HistoryCommand(g),
		aclSimulateCommand(g),
		aclWatchCommand(g),
		aclLoadCommand(g),
		aclDumpCommand(g),
		aclTestCommand(g),
	)
}

// changeTree applies changes to the tree atomically, and prints the result of show.
func changeTree(g *cli.Globals, cmd *cobra.Command, request *cli.RequestFlag, change *pb.ChangeRequest, show func(*pb.ChangeResponse) cli.Shape) error {
	return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
		answer, err := SendChange(request, ctx, c, change)
		if err != nil {
			return nil, err
		}
		PrintWarnings(cmd, answer)
		return show(answer), nil
	})
}

// planChange returns a plan for a change that affects access, so that the change can be previewed. When the plan is
// applied, describe turns the response into an outcome, and planChange fills in its log index.
func planChange(ctx context.Context, c *client.Client, cmd *cobra.Command, request *cli.RequestFlag, change *pb.ChangeRequest,
	describe func(*pb.ChangeResponse) preview.Outcome,
) preview.Plan {
	return preview.Plan{Change: change, Apply: func() (preview.Outcome, error) {
		answer, err := SendChange(request, ctx, c, change)
		if err != nil {
			return preview.Outcome{}, err
		}
		PrintWarnings(cmd, answer)
		outcome := describe(answer)
		outcome.Index = answer.Index
		return outcome, nil
	}}
}

// reporting returns a describe function for planChange, whose outcome is a fixed sentence and the log index.
func reporting(format string, args ...any) func(*pb.ChangeResponse) preview.Outcome {
	return func(answer *pb.ChangeResponse) preview.Outcome {
		return preview.Outcome{Data: cli.Written{Index: answer.Index}, Sentence: fmt.Sprintf(format, args...)}
	}
}

// SendChange applies a change to the tree under the flag's request id, and adds hints to a refusal.
func SendChange(r *cli.RequestFlag, ctx context.Context, c *client.Client, change *pb.ChangeRequest) (*pb.ChangeResponse, error) {
	answer, err := c.Acl.Change(client.WithRequestID(ctx, r.Resolve()), change)
	if err != nil {
		return nil, cli.HintVisible(hintParents(change, r.Explain(err)))
	}
	return answer, nil
}

// saying returns a show function for changeTree. It prints a fixed sentence, or the log index in formats such as JSON.
func saying(format string, args ...any) func(*pb.ChangeResponse) cli.Shape {
	return func(answer *pb.ChangeResponse) cli.Shape {
		return cli.Say(cli.Written{Index: answer.Index}, format, args...)
	}
}

// Annotated is the result of writing one annotation.
type Annotated struct {
	cli.Written
	// Unique is the annotation's number among the node's annotations with the same tag.
	Unique  uint64 `json:"unique"`
	Version uint64 `json:"version"`
}

// AnnotatedBy returns the result of a change that ends with an annotation.
func AnnotatedBy(answer *pb.ChangeResponse) Annotated {
	last := &pb.Changed{}
	if n := len(answer.Changed); n > 0 {
		last = answer.Changed[n-1]
	}
	return Annotated{cli.Written{Index: answer.Index}, last.Unique, last.Version}
}

// CreateChange returns the change that creates a node.
func CreateChange(path string, directory, parents bool) *pb.Change {
	return &pb.Change{Change: &pb.Change_Create{
		Create: &pb.CreateNode{Path: path, Directory: directory, Parents: parents},
	}}
}

// AnnotateChange returns the change that adds or replaces an annotation.
func AnnotateChange(path string, a *pb.Annotation, ifVersion int64) *pb.Change {
	return &pb.Change{Change: &pb.Change_Annotate{
		Annotate: &pb.Annotate{Path: path, Annotation: a, IfVersion: ifVersion},
	}}
}

// UnannotateChange returns the change that removes an annotation.
func UnannotateChange(path, tag string, unique uint64, ifVersion int64) *pb.Change {
	return &pb.Change{Change: &pb.Change_Unannotate{
		Unannotate: &pb.Unannotate{Path: path, Tag: tag, Unique: unique, IfVersion: ifVersion},
	}}
}

// ChangesOf returns a request that applies the changes atomically.
func ChangesOf(changes ...*pb.Change) *pb.ChangeRequest { return &pb.ChangeRequest{Changes: changes} }

// ParseOperation returns the canonical spelling of an operation, or a usage error.
func ParseOperation(s string) (string, error) {
	o, err := command.ParseOperation(s)
	if err != nil {
		return "", &cli.UsageError{Err: err}
	}
	return o.String(), nil
}

// OperationNames returns the names of all operations.
func OperationNames() []string {
	var names []string
	for _, o := range command.Operations() {
		names = append(names, o.String())
	}
	return names
}

// completeOperation is for commands whose first argument is an operation.
func completeOperation(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return OperationNames(), cobra.ShellCompDirectiveNoFileComp
}

// TimesFlag holds --start and --end, which limit the period in which an annotation is valid. Without Register,
// neither is set.
type TimesFlag struct{ cmd *cobra.Command }

// Register adds the flags.
func (t *TimesFlag) Register(cmd *cobra.Command) {
	t.cmd = cmd
	flags := cmd.Flags()
	flags.String("start", "", "when it takes effect: "+cli.InstantForm+argtype.StartHelp+" (default: now)")
	argtype.DeclareFlag(flags, "start", argtype.Time)
	flags.String("end", "", "when it expires"+argtype.EndOfDayHelp+" (default: never)")
	argtype.DeclareFlag(flags, "end", argtype.InclusiveEnd)
}

// Parse returns the start and end in Unix nanoseconds, or 0 for one that is not set.
func (t *TimesFlag) Parse(now time.Time) (start, end int64, err error) {
	if t.cmd == nil {
		return 0, 0, nil
	}
	if start, err = cli.ParseTimeFlag(t.cmd, "start", now); err != nil {
		return 0, 0, err
	}
	end, err = cli.ParseTimeFlag(t.cmd, "end", now)
	return start, end, err
}

// hintParents suggests --parents if a node could not be created because a directory above it is missing.
func hintParents(change *pb.ChangeRequest, err error) error {
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok || f.Kind != fault.NotFound || len(change.Changes) == 0 {
		return err
	}
	create := change.Changes[0].GetCreate()
	if missing := f.Details["path"]; create == nil || create.Parents || missing == "" || !strings.HasPrefix(create.Path, missing+"/") {
		return err
	}
	return cli.WithHint(err, "--parents creates the missing directories")
}

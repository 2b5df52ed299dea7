package request

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

var ask = cli.Verb{
	Method:   pb.Request_Make_FullMethodName,
	Use:      "make",
	Short:    "Ask someone with the required permissions to approve a command",
	Everyday: true,
	Says:     "Created request {id}\nIt expires at {until} unless someone approves it.[\nWarning: {warnings}]",
	Long: `make stores the command after -- until someone else approves it. The command then runs once, in
the approver's name and with the approver's permissions. You need no permissions to ask.

The command is tried first, and refused if nobody could approve it. Lack of funds does not refuse it.

A request does exactly what you asked for, or nothing. It becomes outdated if something that it
names is removed, renamed or replaced, or if files that it would destroy have new content. It ends if
you are revoked.

The command must make exactly one write. Commands that carry a secret, approve a login, or manage
the nodes of the cluster cannot be asked for.`,
	Example: `  acquired request make --reason 'beam time in May' -- project member add /project/physics /user/u7
  acquired request make --until +7d -- ledger transfer /account/grant /account/shop 12.50`,
	Flags: map[string]string{
		"reason": "why you ask, for the approver; at most 8192 bytes",
		"until":  "when the request expires, at most 366 days from now" + argtype.EndHelp + " (default: +30d)",
	},

	FlagTypes: argtype.Flags{"until": argtype.ExclusiveEnd},
}

func makeCommand(g *cli.Globals) *cobra.Command {
	req := &pb.MakeRequestRequest{}
	cmd := ask.With(g, req)
	cmd.Use = "make [flags] -- COMMAND..."
	cmd.Args = cli.Arguments(1, 1000, "COMMAND")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return run(cmd, nil) }
	cli.Check(cmd, func(cmd *cobra.Command, args []string) (err error) {
		req.Command, err = writeOf(cmd, args)
		return err
	})
	return cmd
}

// errAsked aborts the requested command at its first write, which is captured instead of sent.
var errAsked = errors.New("the command is asked for")

// resultFlags are the flags that act on the result of a write. They cannot be part of a request for approval, because
// the requester never receives that result.
var resultFlags = []string{"save", "wait"}

// writeOf returns the API request that the command line in args would send. It runs the command with a context that
// intercepts writes, so the command can read from the cluster but changes nothing.
func writeOf(cmd *cobra.Command, args []string) (*anypb.Any, error) {
	// Accept a pasted command line that still begins with "acquired".
	if args[0] == cmd.Root().Name() {
		args = args[1:]
	}
	wanted, rest, err := cmd.Root().Find(args)
	if err != nil {
		return nil, err
	}
	if !cli.IsAskable(wanted) || wanted.Parent() == cmd.Parent() {
		return nil, cli.HintHelp(cmd, cli.Usage("%q cannot be requested for approval: it must be a command that makes a single change", strings.Join(args, " ")))
	}
	if err := wanted.ParseFlags(rest); err != nil {
		return nil, cli.HintHelp(wanted, cli.Usage("%w", err))
	}
	if err := cli.RefuseRepeatedFlag(wanted, rest); err != nil {
		return nil, err
	}
	for _, name := range resultFlags {
		if wanted.Flags().Changed(name) {
			return nil, cli.Usage("--%s cannot be part of a request for approval: the command runs later, when it is approved", name)
		}
	}
	var asked proto.Message
	wanted.SetContext(client.WithWrites(cli.WithAsking(cmd.Context()), func(request any) error {
		asked = request.(proto.Message)
		return errAsked
	}))
	args = wanted.Flags().Args()
	if err := wanted.ValidateArgs(args); err != nil {
		return nil, err
	}
	cli.ExpandShortNames(wanted, args)
	for _, run := range []func(*cobra.Command, []string) error{wanted.PreRunE, wanted.RunE} {
		if run == nil {
			continue
		}
		if err := run(wanted, args); err != nil && asked == nil {
			return nil, err
		}
	}
	if asked == nil {
		return nil, cli.Usage("%s makes no change that can be requested for approval", wanted.CommandPath())
	}
	return anypb.New(asked)
}

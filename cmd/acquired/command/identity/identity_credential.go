package identity

import (
	"context"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/command/acl"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// issuedToken is the printed form of a new credential. Anyone who has the token can act as its subject.
type issuedToken struct {
	Token   string `json:"token"`
	Subject string `json:"subject"`
	Session string `json:"session"`
	Expires string `json:"expires"`
	// Context is the name or file of the context in which the credential was saved, if any.
	Context string `json:"context,omitempty"`
}

// Table prints the bare token for scripts, unless it was put into a context.
func (t issuedToken) Table(w io.Writer) {
	if t.Context == "" {
		cli.Row(w, t.Token)
		return
	}
	cli.Row(w, "Saved a credential for "+t.Subject+" in the context "+t.Context+", valid until "+t.Expires)
}

// destination is where a new credential is written: a new file (--context-file), a named context (--save), or else
// standard output.
type destination struct {
	file, name string
	// switcher, if set, saves the credential as the current context unless file is set.
	switcher *contextSwitcher
}

func (d *destination) register(flags *pflag.FlagSet) {
	flags.StringVar(&d.file, "context-file", "", "write a context with the credential to this new file")
	flags.StringVar(&d.name, "save", "", "save a context with the credential under this name; replaces a context that has a token")
}

// check returns an error if the credential could not be saved, or would replace a certificate. Call it before
// requesting the credential.
func (d *destination) check() error {
	switch {
	case d.file != "" && d.name != "":
		return cli.Usage("--context-file cannot be combined with --save")
	case d.file != "" && cli.FileExists(d.file):
		return fault.Exists.New("%s already exists", d.file)
	case d.name == "":
		return nil
	}
	if err := cli.CheckContextName(d.name); err != nil {
		return err
	}
	contexts, err := cli.OpenContexts()
	if err != nil || !contexts.Exists(d.name) {
		return err
	}
	existing, err := cli.ReadContextFile(contexts.Path(d.name))
	if err == nil && existing.Certificate != "" {
		return fault.Exists.New("context %q already exists, and overwriting it would lose its key", d.name)
	}
	return err
}

// save stores the credential in a copy of the base context, if a destination is set, and returns the result to
// print.
func (d *destination) save(base cli.ContextFile, credential *pb.Credential) (cli.Shape, error) {
	issued := issuedToken{
		Token:   credential.Token,
		Subject: credential.Subject,
		Session: credential.Session,
		Expires: cli.FormatUnix(credential.ExpiresUnix),
	}
	withToken := base.Stranger()
	withToken.Token = credential.Token
	switch {
	case d.switcher != nil && d.file == "":
		name, err := d.switcher.save(d.name, withToken)
		issued.Context = name
		return issued, err
	case d.name != "":
		issued.Context = d.name
		contexts, err := cli.OpenContexts()
		if err != nil {
			return nil, err
		}
		return issued, contexts.Save(d.name, withToken)
	case d.file != "":
		issued.Context = d.file
		content, err := withToken.Encode()
		if err != nil {
			return nil, err
		}
		return issued, cli.WriteSecret(d.file, content)
	}
	return issued, nil
}

// lifetimeFlag is --lifetime, the time for which a new credential is valid.
type lifetimeFlag struct{ value, longest time.Duration }

// register adds the flag for credentials that are derived from the caller's own, as in vouch and delegate.
func (l *lifetimeFlag) register(flags *pflag.FlagSet) {
	l.longest = 30 * time.Minute
	cli.DurationVar(flags, &l.value, "lifetime", l.longest, "how long the credential is valid, up to 30m; it never outlives your own")
}

// seconds validates the lifetime and returns it in seconds.
func (l *lifetimeFlag) seconds() (int64, error) {
	if l.value < time.Second || l.value > l.longest || l.value%time.Second != 0 {
		return 0, cli.Usage("--lifetime must be whole seconds from 1s to %[2]s, not %[1]s", l.value, l.longest)
	}
	return int64(l.value / time.Second), nil
}

func identityVouchCommand(g *cli.Globals) *cobra.Command {
	var lifetime lifetimeFlag
	var dest destination
	cmd := &cobra.Command{
		Use:         "vouch PRINCIPAL",
		Short:       "Get a short-lived credential to act as another principal",
		Annotations: help.Everyday(),
		Long: `vouch prints a credential that acts as the principal for up to 30 minutes. It requires VouchFor
on the principal. The credential expires, and is revoked, together with your own.

To use it, put it in $ACQUIRED_AUTH_TOKEN, or save it in a context.`,
		Example: "  acquired identity vouch /workload/scheduler --context-file scheduler.context",
		Args:    cli.Arguments(1, 1, "PRINCIPAL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			seconds, err := lifetime.seconds()
			if err != nil {
				return err
			}
			if err := dest.check(); err != nil {
				return err
			}
			base, err := g.LoadContext()
			if err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				credential, err := c.Identity.Vouch(ctx, &pb.VouchRequest{Subject: args[0], LifetimeSeconds: seconds})
				if err != nil {
					return nil, cli.HintVisible(err)
				}
				return dest.save(base, credential)
			})
		},
	}
	argtype.Declare(cmd, argtype.Principal)
	lifetime.register(cmd.Flags())
	dest.register(cmd.Flags())
	return cmd
}

// printDelegation prints the bare token for scripts.
func printDelegation(w io.Writer, answer proto.Message) {
	delegation := answer.(*pb.DelegateResponse)
	if delegation.Token != "" {
		cli.Row(w, delegation.Token)
		return
	}
	cli.Row(w, "provider", cli.OneLine(delegation.Provider))
}

func identityDelegateCommand(g *cli.Globals) *cobra.Command {
	var operations []string
	var lifetime lifetimeFlag
	cmd := &cobra.Command{
		Use:         "delegate PATH",
		Short:       "Get a token that proves your roles to a data service",
		Annotations: help.Everyday(),
		Long: `delegate prints a token that shows which of the roles in the path's data-info annotation you hold.
The token cannot be used to act as you. If the annotation lists no roles, delegate prints the nearest
data-credential-provider annotation at or above the path instead.`,
		Example: "  acquired identity delegate /data/physics/run-7 --operation Read",
		Args:    cli.Arguments(1, 1, "PATH"),
		RunE: func(cmd *cobra.Command, args []string) error {
			request := &pb.DelegateRequest{Path: args[0]}
			for _, name := range operations {
				operation, err := acl.ParseOperation(name)
				if err != nil {
					return err
				}
				request.Operations = append(request.Operations, operation)
			}
			var err error
			if request.LifetimeSeconds, err = lifetime.seconds(); err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				answer, err := c.Identity.Delegate(ctx, request)
				if err != nil {
					return nil, cli.HintVisible(err)
				}
				return cli.Answer{Message: answer.ProtoReflect(), Print: printDelegation}, nil
			})
		},
	}
	argtype.Declare(cmd, argtype.Dataset)
	cmd.Flags().StringArrayVar(&operations, "operation", []string{"Read"}, "operation that the service may perform for you: "+strings.Join(acl.OperationNames(), ", ")+"; may be repeated")
	lifetime.register(cmd.Flags())
	return cmd
}

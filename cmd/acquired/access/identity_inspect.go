package access

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func printToken(w io.Writer, answer proto.Message) {
	t := answer.(*pb.InspectResponse)
	cli.Row(w, "valid", cli.YesNo(t.Valid))
	if t.Reason != "" {
		cli.Row(w, "reason", cli.OneLine(t.Reason))
	}
	cli.Row(w, "subject", cli.OrDash(cli.OneLine(t.Subject)))
	cli.Row(w, "session", cli.OrDash(cli.OneLine(t.Session)))
	cli.Row(w, "audience", cli.OrDash(cli.OneLine(t.Audience)))
	cli.Row(w, "issued", cli.OrDash(cli.FormatUnix(t.IssuedUnix)))
	cli.Row(w, "expires", cli.OrDash(cli.FormatUnix(t.ExpiresUnix)))
	cli.Row(w, "method", cli.OrDash(t.Method))
	if t.ReadOnly {
		cli.Row(w, "read-only", "yes")
	}
	if len(t.Actors) > 0 {
		cli.Row(w, "actors", strings.Join(t.Actors, " "))
	}
	if t.Delegated {
		cli.Row(w, "delegated", "for "+t.Path)
		cli.Row(w, "roles", cli.OrDash(strings.Join(t.Roles, " ")))
	}
}

func identityInspectCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "inspect [TOKEN|-]",
		Short: "Show a token's claims, and whether it is valid",
		Long: `inspect shows the claims of TOKEN, or by default of the token in the current context. "-" reads the
token from standard input, which is safer because other users of this machine can see arguments.
It exits with status 1 if the cluster refuses the token.`,
		Example: "  acquired identity inspect - < token",
		Args:    cli.Arguments(0, 1, "at most TOKEN or -"),
		RunE: func(cmd *cobra.Command, args []string) error {
			token, err := tokenToInspect(g, cmd, args)
			if err != nil {
				return err
			}
			var inspected *pb.InspectResponse
			err = g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				inspected, err = c.Identity.Inspect(ctx, &pb.InspectRequest{Token: token})
				return cli.Answer{Message: inspected.ProtoReflect(), Print: printToken}, err
			})
			if err == nil && !inspected.Valid {
				err = fault.Unauthenticated.New("the token is not valid: %s", inspected.Reason)
				return cli.WithHint(err, "acquired identity login PRINCIPAL, or acquired identity vouch PRINCIPAL")
			}
			return err
		},
	}
}

// tokenToInspect gives the token of the arguments, of standard input or of the
// context.
func tokenToInspect(g *cli.Globals, cmd *cobra.Command, args []string) (string, error) {
	if slices.Equal(args, []string{"-"}) {
		content, err := cli.ReadInput(cmd.InOrStdin(), "-")
		return strings.TrimSpace(string(content)), err
	}
	if len(args) > 0 {
		return args[0], nil
	}
	with, err := g.LoadContext()
	if err != nil {
		return "", err
	}
	if with.Token == "" {
		return "", cli.Usage("the context has no token: name one, or - for standard input")
	}
	return with.Token, nil
}

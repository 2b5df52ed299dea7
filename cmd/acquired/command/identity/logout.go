package identity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"acquired/client/contextfile"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// LogoutCommand returns the "logout" command.
func LogoutCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:         "logout",
		Short:       "Revoke this login, and remove it from its context",
		Annotations: help.Everyday(),
		Long: `logout revokes the login of the context in use. The context keeps the cluster's addresses, so that
you can log in again. Your other logins, access keys and certificates keep working: to revoke
them all, use "acquired identity revoke".

If the cluster cannot be reached, logout fails and keeps the login, so that you can try again.`,
		Example: "  acquired logout",
		Args:    cli.Arguments(0, 0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			result, err := logout(cmd.Context(), g)
			if err != nil {
				return err
			}
			return g.Output.Show(cmd.OutOrStdout(), result)
		},
	}
}

// logout revokes the session of the context's token, and removes the token from the context's file.
func logout(ctx context.Context, g *cli.Globals) (cli.Shape, error) {
	if g.As != "" {
		return nil, cli.Usage("logout cannot be combined with --as, which uses no login")
	}
	current, file, err := g.AwaitContextFile(ctx)
	if err != nil {
		return nil, err
	}
	if cmp.Or(current.Certificate, current.Token) == "" {
		return cli.Say(cli.Written{}, "You are not logged in"), nil
	}
	subject := tokenSubject(current.Token)
	if subject == "" {
		err := cli.Usage("cannot log out: the context holds a certificate or an access key, not a login")
		return nil, cli.WithHint(err, "to switch to another context: acquired context use NAME")
	}
	index, err := revokeOwnSession(ctx, g, current)
	if err != nil && !errors.Is(err, fault.Unauthenticated) { // an expired or revoked login only needs removing
		return nil, err
	}
	if os.Getenv(contextfile.TokenVariable) != "" { // the file holds another credential
		return cli.Say(cli.Written{Index: index}, "Logged out %s. Now run: unset %s", cli.OneLine(subject), contextfile.TokenVariable), nil
	}
	content, err := current.Stranger().Encode()
	if err != nil {
		return nil, err
	}
	if err := cli.ReplaceFile(file, content); err != nil {
		return nil, fmt.Errorf("the login is no longer valid, but could not be removed: %w", err)
	}
	return cli.Say(cli.Written{Index: index}, "Logged out %s", cli.OneLine(subject)), nil
}

func revokeOwnSession(ctx context.Context, g *cli.Globals, current cli.ContextFile) (index uint64, err error) {
	c, err := g.Dial(ctx, current)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	me, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
	if err != nil {
		return 0, err
	}
	if me.Session == "" { // an empty session would revoke all credentials
		return 0, cli.Usage("cannot log out: the context holds the token of an external issuer, which has no session to revoke")
	}
	revoked, err := c.Identity.Revoke(ctx, &pb.RevokeRequest{Principal: me.Principal, Session: me.Session})
	return revoked.GetIndex(), err
}

package job

import (
	"context"
	"log/slog"

	"github.com/spf13/pflag"
	"golang.org/x/crypto/ssh"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// loginFlags let a worker log in by itself, again and again.
type loginFlags struct{ key, principal string }

func (l *loginFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&l.key, "key", "", "private SSH key with which the worker logs in, and renews its login (default: the context's credential)")
	flags.StringVar(&l.principal, "principal", "", "the principal that --key belongs to")
}

// connect returns a client whose credential is renewed for as long as possible: by logging in with
// the key, or else by reading the context again. It also returns the files that hold its secrets.
func (l loginFlags) connect(ctx context.Context, g *cli.Globals, log *slog.Logger) (c *client.Client, secrets []string, err error) {
	if (l.key == "") != (l.principal == "") || l.key != "" && g.As != "" {
		return nil, nil, cli.Usage("--key and --principal go together, and not with --as")
	}
	file, path, err := g.AwaitContextFile(ctx)
	if err != nil {
		return nil, nil, err
	}
	if file.Key+file.Token != "" {
		secrets = append(secrets, path)
	}
	switch {
	case l.key != "":
		c, err = l.dialWithKey(ctx, g, file)
		return c, append(secrets, l.key), err
	case g.As != "" || len(secrets) == 0:
		c, err = g.Dial(ctx, file)
		return c, secrets, err
	}
	rereading, err := client.LoadContext(g.Context)
	if err != nil {
		return nil, nil, err
	}
	c, err = g.DialWith(ctx, file, func(config *client.Config) {
		*config = config.Stranger()
		config.GetCertificate, config.Renew = rereading.GetCertificate, rereading.Renew
	})
	if err == nil && file.Token != "" {
		me, _ := c.Identity.Whoami(ctx, &pb.WhoamiRequest{}) // joining reports any error
		log.WarnContext(ctx, "the worker cannot renew this login, and will stop its jobs and exit when it expires: "+
			"use --key and --principal, or a certificate, or keep a fresh token in the context file", "expires", cli.FormatUnix(me.GetExpiresUnix()))
	}
	return c, secrets, err
}

func (l loginFlags) dialWithKey(ctx context.Context, g *cli.Globals, file cli.ContextFile) (*client.Client, error) {
	principal, err := cli.ParsePath(l.principal)
	if err != nil {
		return nil, err
	}
	content, err := cli.ReadSecret(l.key)
	if err != nil {
		return nil, err
	}
	key, err := ssh.ParsePrivateKey(content)
	if err != nil {
		return nil, cli.Usage("--key %s must be a private SSH key without a passphrase: %w", l.key, err)
	}
	return g.DialWith(ctx, file.Stranger(), func(config *client.Config) { config.SSHKey, config.Principal = key, principal })
}

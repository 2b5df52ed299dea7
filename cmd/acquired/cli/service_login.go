package cli

import (
	"context"
	"log/slog"

	"github.com/spf13/pflag"
	"golang.org/x/crypto/ssh"

	"acquired/client"
	"acquired/client/contextfile"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

// ServiceLogin holds the flags with which a long-running command logs in, and renews its login, unattended.
type ServiceLogin struct{ key, principal, prefix string }

// Register adds the flags to the command of a service, such as "worker".
func (l *ServiceLogin) Register(flags *pflag.FlagSet, service string) {
	flags.StringVar(&l.key, "key", "", "private SSH key with which the "+service+" logs in, and renews its login (default: the context's credential)")
	flags.StringVar(&l.principal, "principal", "", "the principal that --key belongs to")
	argtype.DeclareFlag(flags, "principal", argtype.Path)
}

// RegisterPartner adds the flags for the login at a partner cluster.
func (l *ServiceLogin) RegisterPartner(flags *pflag.FlagSet) {
	l.prefix = "partner-"
	flags.StringVar(&l.key, "partner-key", "", "private SSH key for the login at the partner (default: the credential of the partner's context)")
	flags.StringVar(&l.principal, "partner-principal", "", "the principal that --partner-key belongs to")
}

// flagNames returns the names of the two flags, for use in messages.
func (l *ServiceLogin) flagNames() string {
	return "--" + l.prefix + "key and --" + l.prefix + "principal"
}

// Connect returns a client that keeps its credential valid for as long as possible: it logs in again with the key,
// has its certificate renewed, or rereads the context file. Connect also returns the paths of the files that hold
// the client's secrets.
func (l *ServiceLogin) Connect(ctx context.Context, g *Globals, log *slog.Logger) (c *client.Client, secrets []string, err error) {
	hasKey, hasPrincipal := l.key != "", l.principal != ""
	if hasKey != hasPrincipal || (hasKey && g.As != "") {
		return nil, nil, Usage("%s must be given together, and cannot be combined with --as", l.flagNames())
	}
	g.RunAsService(log)
	g.isPartner = l.prefix != ""
	file, path, err := g.AwaitContextFile(ctx)
	if err != nil {
		return nil, nil, err
	}
	stored, err := ReadContextFile(path) // without the environment's token
	if err != nil {
		return nil, nil, err
	}
	if stored.Key != "" || stored.Token != "" {
		secrets = append(secrets, path)
	}
	switch {
	case hasKey:
		c, err = l.dialWithKey(ctx, g, file)
		return c, append(secrets, l.key), err
	case g.usesTokenVariable():
		log.WarnContext(ctx, "this process cannot renew the token in "+contextfile.TokenVariable+", and will stop working if it expires: use "+l.flagNames())
		fallthrough
	case g.As != "" || len(secrets) == 0:
		c, err = g.Dial(ctx, file)
		return c, secrets, err
	}
	// Take the credential from a configuration that rereads the context file.
	reloading, err := client.LoadContext(g.Context)
	if err != nil {
		return nil, nil, err
	}
	c, err = g.DialWith(ctx, file, func(config *client.Config) {
		*config = config.Stranger()
		config.GetCertificate, config.Renew = reloading.GetCertificate, reloading.Renew
	})
	if err == nil && file.Token != "" {
		me, _ := c.Identity.Whoami(ctx, &pb.WhoamiRequest{}) // joining reports any error
		log.WarnContext(ctx, "this process cannot renew this login, and will stop working when it expires: "+
			"use "+l.flagNames()+", or a certificate, or keep a fresh token in the context file", "expires", FormatUnix(me.GetExpiresUnix()))
	}
	return c, secrets, err
}

// dialWithKey connects by logging in with the SSH key, and ignores the context's own credential.
func (l *ServiceLogin) dialWithKey(ctx context.Context, g *Globals, file ContextFile) (*client.Client, error) {
	principal, err := ParsePath(l.principal)
	if err != nil {
		return nil, err
	}
	content, err := ReadSecret(l.key)
	if err != nil {
		return nil, err
	}
	key, err := ssh.ParsePrivateKey(content)
	if err != nil {
		return nil, Usage("--%skey %s must be a private SSH key without a passphrase: %w", l.prefix, l.key, err)
	}
	return g.DialWith(ctx, file.Stranger(), func(config *client.Config) { config.SSHKey, config.Principal = key, principal })
}

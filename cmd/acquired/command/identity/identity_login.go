package identity

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
	"golang.org/x/term"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/command/user"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxAgentKeys is the most keys that an ssh agent may have for login to try them all.
const maxAgentKeys = 16

func identityLoginCommand(g *cli.Globals) *cobra.Command {
	var options loginOptions
	cmd := &cobra.Command{
		Use:         "login PRINCIPAL | --web [URL]",
		Short:       "Get a token for a script, or save a login under a name",
		Annotations: help.Everyday(),
		Long: `login prints a credential, or saves it in a context. There are three ways to log in:

  ssh key     The default. login tries the keys in your ssh agent, or the one in --key.
  --password  login prompts for your password, and for a two-factor code if needed. Without a
              terminal, it reads the password from standard input, and the code from --code.
  --web       Device login: login prints an address and a code, and you approve it in a browser
              on another machine. You type no password here.

To use a printed credential, put it in $ACQUIRED_AUTH_TOKEN.

login uses only the cluster id, the addresses and the CA of the current context. With --web and the
URL of the console it needs no context, and saves a new one named after the console's host.`,
		Example: `  acquired identity login /user/alice --save alice
  acquired identity login /user/alice --key ~/.ssh/id_ed25519
  acquired identity login /user/alice --key ~/.ssh/id_ed25519.pub
  acquired identity login /user/alice --password --code 123456 --save alice
  acquired identity login --web --save me
  acquired identity login --web https://acquired.example.org`,
		Args: cli.Arguments(0, 1, "PRINCIPAL, or --web"),
		RunE: func(cmd *cobra.Command, args []string) error { return options.run(g, cmd, args) },
	}
	argtype.Declare(cmd, argtype.Path)
	options.register(cmd)
	return cmd
}

// loginOptions are the flags of "login" and "identity login".
type loginOptions struct {
	keyFile, code string
	web, password bool
	dest          destination
	lifetime      lifetimeFlag
}

func (o *loginOptions) register(cmd *cobra.Command) {
	o.lifetime.longest = 12 * time.Hour
	cmd.Flags().BoolVar(&o.web, "web", false, "approve the login in a browser")
	cmd.Flags().BoolVar(&o.password, "password", false, "log in with your password")
	cmd.Flags().StringVar(&o.code, "code", "", "two-factor code or recovery code, for --password (default: ask at a terminal)")
	cmd.Flags().StringVar(&o.keyFile, "key", "", "private ssh key file, or the public key of one in the ssh agent (default: try all keys in the agent)")
	cli.DurationVar(cmd.Flags(), &o.lifetime.value, "lifetime", time.Hour, "how long a login with a key or password is valid, up to 12h")
	o.dest.register(cmd.Flags())
}

// checkMethod rejects arguments and flags that do not select exactly one login method.
func (o *loginOptions) checkMethod(cmd *cobra.Command, args []string) error {
	lacksPrincipal := !o.web && len(args) == 0
	hasPrincipalPath := len(args) == 1 && strings.HasPrefix(args[0], "/")
	hasPrincipalFlags := o.password || o.keyFile != "" || cmd.Flags().Changed("lifetime")
	if lacksPrincipal || (o.web && (hasPrincipalPath || hasPrincipalFlags)) {
		return cli.Usage("give either PRINCIPAL or --web, not both; --key, --password and --lifetime require PRINCIPAL")
	}
	if (o.password && o.keyFile != "") || (!o.password && o.code != "") {
		return cli.Usage("--password cannot be combined with --key, and --code requires --password")
	}
	return nil
}

// run logs in with a browser, a password or an ssh key, as the flags select.
func (o *loginOptions) run(g *cli.Globals, cmd *cobra.Command, args []string) error {
	if err := o.checkMethod(cmd, args); err != nil {
		return err
	}
	if err := o.dest.check(); err != nil {
		return err
	}
	if o.web && len(args) == 1 {
		return loginAtConsole(g, cmd, o.dest, args[0])
	}
	if o.web {
		return loginAndSave(g, cmd, o.dest, func(c *client.Client, _ string) (*pb.Credential, error) {
			return deviceLogin(cmd.Context(), cmd.ErrOrStderr(), c)
		})
	}
	name := args[0]
	if !strings.HasPrefix(name, "/") && !strings.HasPrefix(name, "am://") {
		name = "/user/" + name
	}
	principal, err := cli.ParsePath(name)
	if err != nil && o.password && strings.ContainsAny(name, `@\`) { // an LDAP user name with its domain is not a path
		principal, err = name, nil
	}
	if err != nil {
		return err
	}
	var seconds int64 // 0 selects the node's default
	if cmd.Flags().Changed("lifetime") {
		if seconds, err = o.lifetime.seconds(); err != nil {
			return err
		}
	}
	if o.password {
		req := &pb.LoginPasswordRequest{Principal: principal, Code: o.code, LifetimeSeconds: int64(o.lifetime.value / time.Second)}
		return loginAndSave(g, cmd, o.dest, func(c *client.Client, cluster string) (*pb.Credential, error) {
			return loginWithPassword(cmd, c, cluster, req)
		})
	}
	signers, done, err := openSigners(cmd, o.keyFile)
	if err != nil {
		return err
	}
	defer done()
	return loginAndSave(g, cmd, o.dest, func(c *client.Client, cluster string) (*pb.Credential, error) {
		return loginWithKeys(cmd.Context(), c, cluster, principal, signers, seconds)
	})
}

// loginAndSave connects without a credential, logs in, and saves or prints the new credential.
func loginAndSave(g *cli.Globals, cmd *cobra.Command, dest destination, logIn func(c *client.Client, cluster string) (*pb.Credential, error)) error {
	base, err := g.LoadStoredContext()
	if err != nil {
		return err
	}
	c, err := g.DialAs(cmd.Context(), base.Stranger(), "")
	if err != nil {
		return err
	}
	defer c.Close()
	credential, err := logIn(c, base.Cluster)
	if err != nil {
		return err
	}
	if err := askForTerms(g, cmd, base, credential); err != nil {
		return err
	}
	result, err := dest.save(base, credential)
	if err != nil {
		return err
	}
	return g.Output.Show(cmd.OutOrStdout(), result)
}

// askForTerms asks the user of a new credential to accept the terms of use, if necessary. It runs before the
// credential is saved.
func askForTerms(g *cli.Globals, cmd *cobra.Command, base cli.ContextFile, credential *pb.Credential) error {
	base = base.Stranger()
	base.Token = credential.Token
	c, err := g.DialAs(cmd.Context(), base, "")
	if err != nil {
		return err
	}
	defer c.Close()
	return user.AskAtLogin(cmd, c)
}

// loginWithKeys tries each ssh key in turn, until the cluster accepts one.
func loginWithKeys(ctx context.Context, c *client.Client, cluster, principal string, signers []ssh.Signer, seconds int64) (*pb.Credential, error) {
	var refused error
	for _, signer := range signers {
		request, err := client.SignLogin(cluster, principal, signer)
		if err != nil {
			return nil, err
		}
		request.LifetimeSeconds = seconds
		credential, err := c.Identity.Login(ctx, request)
		if err == nil {
			return credential, nil
		}
		if !errors.Is(err, fault.Unauthenticated) {
			return nil, err
		}
		refused = err
	}
	return nil, cli.WithHint(refused, "check that the principal has one of your keys: acquired identity ssh-key list %s", principal)
}

// openSigners returns the keys to try: the private key in keyFile, the agent's key if keyFile is a public key, or
// all the agent's keys if keyFile is empty. The caller must call done when it has finished signing.
func openSigners(cmd *cobra.Command, keyFile string) (signers []ssh.Signer, done func(), err error) {
	if keyFile == "" {
		return agentSigners(cmd.Context(), nil)
	}
	content, err := cli.ReadInput(nil, keyFile)
	if err != nil {
		return nil, nil, err
	}
	if public, _, _, _, err := ssh.ParseAuthorizedKey(content); err == nil {
		return agentSigners(cmd.Context(), public)
	}
	signer, err := readSigner(cmd, keyFile)
	return []ssh.Signer{signer}, func() {}, err
}

// agentSigners returns the keys of the ssh agent, or only the chosen one if that is not nil.
func agentSigners(ctx context.Context, chosen ssh.PublicKey) (signers []ssh.Signer, done func(), err error) {
	socket := os.Getenv("SSH_AUTH_SOCK")
	if socket == "" {
		return nil, nil, cli.WithHint(cli.Usage("no ssh agent found: SSH_AUTH_SOCK is not set"), "to use a private key file, add --key FILE")
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return nil, nil, cli.WithHint(cli.Usage("ssh agent: %w", err), "to use a private key file, add --key FILE")
	}
	// The agent may block while it prompts its user, so close the connection when ctx is canceled.
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	done = func() {
		stop()
		_ = conn.Close()
	}
	signers, err = agent.NewClient(conn).Signers()
	if chosen != nil {
		signers = slices.DeleteFunc(signers, func(s ssh.Signer) bool { return !bytes.Equal(s.PublicKey().Marshal(), chosen.Marshal()) })
	}
	switch {
	case err != nil:
		err = fmt.Errorf("ssh agent: %w", err)
	case chosen != nil && len(signers) == 0:
		err = cli.WithHint(cli.Usage("the ssh agent does not have the key %s", ssh.FingerprintSHA256(chosen)), "list the agent's keys with ssh-add -l, or give a private key with --key FILE")
	case len(signers) == 0:
		err = cli.WithHint(cli.Usage("the ssh agent has no key"), "add a key with ssh-add FILE, or give a private key with --key FILE")
	case len(signers) > maxAgentKeys:
		err = cli.WithHint(cli.Usage("too many keys in the ssh agent: it has %d, and the limit is %d", len(signers), maxAgentKeys), "choose one with --key FILE")
	}
	if err != nil {
		done()
		return nil, nil, err
	}
	return signers, done, nil
}

// readSigner reads a private key, and asks for its passphrase if it has one.
func readSigner(cmd *cobra.Command, path string) (ssh.Signer, error) {
	content, err := cli.ReadSecret(path)
	if err != nil {
		return nil, err
	}
	signer, err := ssh.ParsePrivateKey(content)
	if _, ok := errors.AsType[*ssh.PassphraseMissingError](err); ok {
		var passphrase []byte
		if passphrase, err = askPassphrase(cmd, path); err != nil {
			return nil, err
		}
		signer, err = ssh.ParsePrivateKeyWithPassphrase(content, passphrase)
	}
	if err != nil {
		return nil, cli.Usage("%s: %w", path, err)
	}
	return signer, nil
}

func askPassphrase(cmd *cobra.Command, path string) ([]byte, error) {
	terminal, ok := cmd.InOrStdin().(*os.File)
	if !ok || !term.IsTerminal(int(terminal.Fd())) {
		return nil, cli.WithHint(cli.Usage("cannot ask for the passphrase of %s: standard input is not a terminal", path), "ssh-add %s, and leave --key out", path)
	}
	return cli.AskSecret(cmd.Context(), terminal, cmd.ErrOrStderr(), "Passphrase of "+path)
}

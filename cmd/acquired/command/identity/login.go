package identity

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	"acquired/proto/fault"
)

// WhoamiCommand returns the "whoami" command.
func WhoamiCommand(g *cli.Globals) *cobra.Command { return whoami.Command(g) }

// LoginCommand returns the "login" command. Unlike "identity login", which prints a token for scripts, it chooses
// a login method itself, and saves the credential for later commands.
func LoginCommand(g *cli.Globals) *cobra.Command {
	var options loginOptions
	cmd := &cobra.Command{
		Use:         "login [URL | NAME]",
		Short:       "Log in to a cluster",
		Annotations: help.Everyday(),
		Long: `The first time, give login the URL of your centre's console, and approve the login in a browser.
After that, "acquired login" is enough.

With your user name, login tries the keys in your ssh agent, and then asks for your password. This
requires a context: from an earlier login, or a file from your administrator.

login saves the credential in a context, and makes that context current. It renews the context in
use if that holds your login, or if you select it with --context and it holds no credential.
Otherwise it uses a context with your name.
To print a token for a script instead, use "acquired identity login".`,
		Example: `  acquired login https://acquired.example.org
  acquired login
  acquired login alice --context cluster.context
  acquired login alice --password --code 123456`,
		Args: cli.Arguments(0, 1, "a URL or a user name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			options.dest.switcher = &contextSwitcher{inUse: g.Context, notes: cmd.ErrOrStderr()}
			if len(args) == 1 && !options.web && !isConsoleURL(args[0]) {
				return options.runAsUser(g, cmd, args[0])
			}
			for _, flag := range []string{"password", "code", "key", "lifetime"} {
				if cmd.Flags().Changed(flag) {
					return cli.HintHelp(cmd, cli.Usage("--%s requires a user name, and does not apply to a login in a browser", flag))
				}
			}
			options.web = true
			return options.run(g, cmd, args)
		},
	}
	options.register(cmd)
	return cmd
}

func isConsoleURL(arg string) bool {
	return strings.HasPrefix(arg, "https://") || strings.HasPrefix(arg, "http://")
}

// runAsUser logs in with a user name. Unless the flags select a method, it tries the ssh agent and then a
// password.
func (o *loginOptions) runAsUser(g *cli.Globals, cmd *cobra.Command, name string) error {
	if _, err := g.LoadStoredContext(); err != nil {
		return err
	}
	args := []string{name}
	if o.password || o.keyFile != "" {
		return o.run(g, cmd, args)
	}
	hasDomain := strings.ContainsAny(name, `@\`) // only a password login looks up such a name
	if o.code == "" && !hasDomain && agentHasKeys(cmd) {
		err := o.run(g, cmd, args)
		if !errors.Is(err, fault.Unauthenticated) {
			return err
		}
		if g.Output == cli.FormatTable {
			fmt.Fprintln(cmd.ErrOrStderr(), "No key in your ssh agent was accepted. Trying a password.")
		}
	}
	o.password = true
	return o.run(g, cmd, args)
}

func agentHasKeys(cmd *cobra.Command) bool {
	_, done, err := agentSigners(cmd.Context(), nil)
	if err != nil {
		return false
	}
	done()
	return true
}

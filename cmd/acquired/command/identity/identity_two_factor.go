package identity

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// setupSeconds is the lifetime of the login that sets up two-factor login. The cluster would not accept an
	// older login for this.
	setupSeconds = 10 * 60
	// maxCodeAttempts lets a user correct a typing error without scanning a new secret.
	maxCodeAttempts = 3
)

func twoFactorCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:         "two-factor",
		Short:       "Turn on two-factor login with a QR code, or move it to a new phone",
		Annotations: help.Everyday(),
		Long: `two-factor asks for your password, and shows a QR code for an authenticator app (TOTP). Once you have
typed the app's code, it turns on two-factor login and prints ten recovery codes. You have 10 minutes.

If two-factor login is already on, it also asks for a current code or a recovery code, and then
replaces your app and recovery codes.

Without a terminal, it reads each answer from a line of standard input, and shows the secret only as text.`,
		Example: "  acquired identity password two-factor",
		Args:    cli.Arguments(0, 0, "no arguments, because it applies to your own login"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.Ask(cmd, func(_ context.Context, c *client.Client) (cli.Shape, error) {
				stored, err := g.LoadStoredContext()
				if err != nil {
					return nil, err
				}
				setup := twoFactorSetup{g: g, cmd: cmd, base: stored.Stranger(), read: secretReader(cmd)}
				return setup.run(c)
			})
		},
	}
}

// twoFactorSetup turns on two-factor login. It begins with a new password login, which it never saves, for two
// reasons. Somebody at an unattended terminal must not be able to enrol. And the cluster requires a recent login,
// which the user should not find out only after replacing the secret in their authenticator app.
type twoFactorSetup struct {
	g   *cli.Globals
	cmd *cobra.Command
	// base has the cluster's addresses and CA, without the user's credential.
	base cli.ContextFile
	read func(prompt string) (string, error)
}

type twoFactorAnswer struct {
	Principal     string   `json:"principal"`
	RecoveryCodes []string `json:"recovery_codes"`
}

func (a twoFactorAnswer) Table(w io.Writer) { fmt.Fprintln(w, recoveryNotice(a.RecoveryCodes)) }

func (s *twoFactorSetup) run(c *client.Client) (cli.Shape, error) {
	login, err := s.askForLogin(c)
	if err != nil {
		return nil, err
	}
	recovery, err := s.enrol(login)
	if err != nil {
		return nil, err
	}
	twoFactorMarkOf(s.base.Cluster, login.Principal).set(true)
	return twoFactorAnswer{login.Principal, recovery}, nil
}

// askForLogin reads the caller's password, and the current code if there is one.
func (s *twoFactorSetup) askForLogin(c *client.Client) (*pb.LoginPasswordRequest, error) {
	me, err := c.Identity.Whoami(s.cmd.Context(), &pb.WhoamiRequest{})
	if err != nil {
		return nil, err
	}
	status, err := c.Identity.Password(s.cmd.Context(), &pb.PasswordRequest{Principal: me.Principal})
	switch {
	case err != nil:
		return nil, err
	case !status.Directory && status.ManagedBy != "":
		return nil, fault.Conflict.New("%s logs in through source %s: set up two-factor login there", me.Principal, status.ManagedBy)
	case !status.Directory && !status.Set:
		err = fault.Conflict.New("%s has no password: set one before you set up two-factor login", me.Principal)
		return nil, cli.WithHint(err, "acquired identity password set %s", me.Principal)
	case status.Codes:
		fmt.Fprintln(s.cmd.ErrOrStderr(), "Two-factor login is already on. Continue to replace your app and recovery codes.")
	}
	login := &pb.LoginPasswordRequest{Principal: me.Principal, LifetimeSeconds: setupSeconds}
	login.Password, err = s.read("Password")
	if err == nil && status.Codes {
		login.Code, err = s.read("Current two-factor code, or a recovery code")
	}
	return login, err
}

// enrol logs in with the password, sets up a new TOTP secret, and returns the recovery codes.
func (s *twoFactorSetup) enrol(login *pb.LoginPasswordRequest) (recovery []string, err error) {
	ctx := s.cmd.Context()
	anonymous, err := s.g.DialAs(ctx, s.base, "")
	if err != nil {
		return nil, err
	}
	defer anonymous.Close()
	credential, err := anonymous.Identity.LoginPassword(ctx, login)
	if needsEnrolment(err) {
		credential, err = enrolAtLogin(s.cmd, anonymous, login, s.read)
	}
	if err != nil {
		return nil, hintStartAgain(err)
	}
	// If the cluster requires two-factor login, the login has already set it up.
	if len(credential.RecoveryCodes) > 0 {
		return credential.RecoveryCodes, nil
	}
	loggedIn, err := s.g.DialWith(ctx, s.base, func(config *client.Config) { config.Token = credential.Token })
	if err != nil {
		return nil, err
	}
	defer loggedIn.Close()
	return s.setCodes(loggedIn)
}

// setCodes shows a new TOTP secret, confirms it with a code from the app, and returns the recovery codes.
func (s *twoFactorSetup) setCodes(c *client.Client) (recovery []string, err error) {
	codes, err := c.Identity.NewCodes(s.cmd.Context(), &pb.NewCodesRequest{})
	if err != nil {
		return nil, err
	}
	if err := showTOTPSecret(s.cmd.ErrOrStderr(), codes); err != nil {
		return nil, err
	}
	for attempt := 1; ; attempt++ {
		code, err := s.read("Code from the app")
		if err != nil {
			return nil, err
		}
		set, err := c.Identity.SetCodes(s.cmd.Context(), &pb.SetCodesRequest{Id: codes.Id, Code: code})
		mayRetry := errors.Is(err, fault.Invalid) && readsTerminal(s.cmd) && attempt < maxCodeAttempts
		if !mayRetry {
			return set.GetRecoveryCodes(), hintStartAgain(err)
		}
		fmt.Fprintln(s.cmd.ErrOrStderr(), err)
	}
}

// hintStartAgain replaces the usual advice to log in, because the user's saved login is not at fault.
func hintStartAgain(err error) error {
	isRefused := errors.Is(err, fault.Unauthenticated) || errors.Is(err, fault.Invalid)
	if isRefused && fault.OutcomeOf(err) != fault.Unknown {
		return cli.WithHint(err, "two-factor login is unchanged; to start again: acquired identity password two-factor")
	}
	return err
}

func recoveryNotice(codes []string) string {
	return "Two-factor login is on. Save these recovery codes, which will not be shown again:\n  " + strings.Join(codes, "\n  ")
}

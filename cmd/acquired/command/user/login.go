package user

import (
	"context"
	"io"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/person"
)

// printLogin prints the rows that say why a user cannot log in.
func printLogin(w io.Writer, login *person.Login) {
	if disabling := login.Status.GetDisabling(); disabling != nil {
		cli.Row(w, "disabled at", cli.FormatTime(disabling.UnixNanos))
		cli.Row(w, "disabled by", cli.OrDash(login.DisabledBy()))
		cli.Row(w, "reason", cli.OrDash(cli.Printable(disabling.Reason)))
	}
	cli.Row(w, "comes from", cli.OrDash(login.Origin()))
	cli.Row(w, "password", login.PasswordState())
	cli.Row(w, "two-factor login", login.TwoFactorState())
	cli.Row(w, "failed logins", strconv.Itoa(int(login.Password.FailedLogins)))
	if until := login.Password.LockedUntilUnixNanos; until > time.Now().UnixNano() {
		cli.Row(w, "locked until", cli.FormatTime(until))
	} else {
		cli.Row(w, "lockout", "none")
	}
	if last := login.Status.GetLastLoginUnixNanos(); last != 0 {
		cli.Row(w, "last login", cli.FormatTime(last))
	} else {
		cli.Row(w, "last login", "none known")
	}
}

// ForeseeEnabling is the cli.Verb.Foresee hook of the verbs that enable a principal. It reads the principal's login
// state before the call, and returns the warning to print, if any.
func ForeseeEnabling(ctx context.Context, c *client.Client, request proto.Message) (says, warning string) {
	login, _ := person.LoginOf(ctx, c.Identity, request.(*pb.EnableRequest).Principal)
	if login == nil { // the call itself will say what is wrong
		return "", ""
	}
	return "", login.EnableWarning()
}

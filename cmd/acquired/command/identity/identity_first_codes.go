package identity

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

func readsTerminal(cmd *cobra.Command) bool {
	file, ok := cmd.InOrStdin().(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// loginWithFirstCode completes a login for which the user must first set up two-factor login.
func loginWithFirstCode(cmd *cobra.Command, c *client.Client, req *pb.LoginPasswordRequest) (*pb.Credential, error) {
	credential, err := enrolAtLogin(cmd, c, req, secretReader(cmd))
	if len(credential.GetRecoveryCodes()) > 0 {
		fmt.Fprintln(cmd.ErrOrStderr(), recoveryNotice(credential.RecoveryCodes))
		credential.RecoveryCodes = nil // so that they are not printed with the credential
	}
	return credential, err
}

// enrolAtLogin sets up two-factor login during a password login: it shows a new TOTP secret, and logs in with the
// app's first code. The returned credential includes the recovery codes.
func enrolAtLogin(cmd *cobra.Command, c *client.Client, req *pb.LoginPasswordRequest, read func(prompt string) (string, error)) (*pb.Credential, error) {
	req.SetUpCodes = true
	first, err := c.Identity.LoginPassword(cmd.Context(), req)
	codes := first.GetNewCodes()
	if codes == nil {
		return first, err
	}
	fmt.Fprint(cmd.ErrOrStderr(), "Your organisation requires two-factor login. ")
	if err := showTOTPSecret(cmd.ErrOrStderr(), codes); err != nil {
		return nil, err
	}
	code, err := read("Code from the app")
	if err != nil {
		return nil, err
	}
	req.SetUpCodes = false
	req.CodesId, req.Code = codes.Id, code
	return c.Identity.LoginPassword(cmd.Context(), req)
}

package identity

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// loginWithPassword asks for the password and logs in with it.
func loginWithPassword(cmd *cobra.Command, c *client.Client, cluster string, req *pb.LoginPasswordRequest) (credential *pb.Credential, err error) {
	if req.Password, err = secretReader(cmd)("Password"); err != nil {
		return nil, err
	}
	if readsTerminal(cmd) && !cmd.Flags().Changed("code") {
		credential, err = loginAskingForCode(cmd, c, req, twoFactorMarkOf(cluster, req.Principal))
	} else {
		credential, err = c.Identity.LoginPassword(cmd.Context(), req)
	}
	switch {
	case needsEnrolment(err) && readsTerminal(cmd):
		return loginWithFirstCode(cmd, c, req)
	case errors.Is(err, fault.Unauthenticated) && req.Code == "" && !readsTerminal(cmd):
		err = cli.WithHint(err, "if you use two-factor login, add --code CODE")
	}
	return credential, err
}

// needsEnrolment reports whether a login was refused because the user must first set up two-factor login.
func needsEnrolment(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Details["needs_codes"] != ""
}

// loginAskingForCode logs in with a password, and prompts for a two-factor code if the password alone is refused.
// The cluster gives the same error for a wrong password and a missing code, and counts both towards a lockout. So
// if the mark shows that this user needs a code, it prompts before the first attempt.
func loginAskingForCode(cmd *cobra.Command, c *client.Client, req *pb.LoginPasswordRequest, mark twoFactorMark) (*pb.Credential, error) {
	var refusal error
	if !mark.exists() {
		credential, err := c.Identity.LoginPassword(cmd.Context(), req)
		if !errors.Is(err, fault.Unauthenticated) || needsEnrolment(err) {
			return credential, err
		}
		refusal = err
	}
	code, err := secretReader(cmd)("Two-factor code (press Enter if you have none)")
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	req.Code = strings.TrimSpace(code)
	if req.Code == "" && refusal != nil {
		return nil, refusal
	}
	credential, err := c.Identity.LoginPassword(cmd.Context(), req)
	switch {
	case err == nil:
		mark.set(req.Code != "")
	case refusal != nil && errors.Is(err, fault.Exhausted):
		// The attempt without a code started the lockout, and would start the next one too.
		mark.set(true)
	}
	return credential, err
}

// twoFactorMark is the path of an empty file, which records that a user's last login here needed a code.
type twoFactorMark string

// twoFactorMarkOf returns the mark of a user in a cluster, or "" if there is no directory for contexts.
func twoFactorMarkOf(cluster, principal string) twoFactorMark {
	contexts, err := cli.OpenContexts()
	if err != nil {
		return ""
	}
	name := sha256.Sum256([]byte(cluster + " " + principal))
	return twoFactorMark(filepath.Join(contexts.Home, "two-factor", hex.EncodeToString(name[:])))
}

func (m twoFactorMark) exists() bool { return cli.FileExists(string(m)) }

// set creates or removes the mark. It ignores errors, because a login works with or without it.
func (m twoFactorMark) set(needsCode bool) {
	if !needsCode {
		_ = os.Remove(string(m))
		return
	}
	_ = os.MkdirAll(filepath.Dir(string(m)), 0o700)
	_ = os.WriteFile(string(m), nil, 0o600)
}

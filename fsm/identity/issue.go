package identity

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// This file decides which credentials may create or remove other credentials, so that short-lived access cannot be
// turned into lasting access. Its rules apply from format 3 on, after the caller's permissions have been checked. A
// vouched credential is a temporary credential that one principal has obtained in the name of another.

// RecentNanos is how long a login counts as recent: 10 minutes.
const RecentNanos = 10 * 60 * second

// keyCreatesNoKeyFormat is the first format in which an access key cannot create credentials for its own principal.
const keyCreatesNoKeyFormat = 10

// MayIssue refuses to create a credential for p that would outlive the caller's own credential. expires is the log
// time at which the new credential expires, or 0 for never.
//
// Callers can only create a longer-lived credential for themselves with a certificate, or after a recent login with
// a password or an SSH key. An admin can create one for another principal, but never beyond the expiry of the key
// that the admin logged in with. An identity source may limit its users further.
func MayIssue(tx *command.Tx, p path.Path, expires int64) error {
	if err := checkNotByOwnKey(tx, p); err != nil {
		return err
	}
	if err := mayOutliveCaller(tx, p, expires); err != nil {
		return err
	}
	return checkKeyLifetime(tx, p, expires)
}

// checkNotByOwnKey refuses an access key of p, and any credential that derives from one. Removing a leaked key must
// lock its thief out. Removing a key's offspring along with it would instead stop their users whenever it is replaced.
func checkNotByOwnKey(tx *command.Tx, p path.Path) error {
	if tx.Format < keyCreatesNoKeyFormat || !isCaller(&tx.Caller, p) {
		return nil
	}
	if _, isByKey := callerKey(tx); !isByKey {
		return nil
	}
	return fault.Denied.New("an access key cannot create keys or certificates for its own principal, because they would survive its removal: " +
		"log in with a password, single sign-on or an ssh key, or ask an admin")
}

func mayOutliveCaller(tx *command.Tx, p path.Path, expires int64) error {
	if err := MayOutlast(&tx.Caller, p); err != nil || tx.Format < 3 {
		return err
	}
	limit, limitedBy := issueLimit(tx, p)
	if limit == 0 || expires != 0 && expires <= limit {
		return nil
	}
	return fault.Denied.New("%s cannot create a credential that lasts longer than itself (%d seconds remain): log in again with a password or an ssh key",
		limitedBy, (limit-tx.Time)/second)
}

// issueLimit returns the latest expiry of a credential that the caller creates for p, or 0 if there is no limit. It
// also names the credential that sets the limit, for error messages.
func issueLimit(tx *command.Tx, p path.Path) (limit int64, limitedBy string) {
	caller := &tx.Caller
	isForSelf := isCaller(caller, p)
	switch {
	case isForSelf && caller.Method == command.ByApproval:
		return caller.Expires, "a device login"
	case isForSelf && caller.Method == command.ByVouching:
		return caller.Expires, "a vouched credential"
	case caller.Method == command.ByOAuth:
		return caller.Expires, "the token of an OpenID client"
	case isForSelf && caller.Method == command.ByIssuer:
		return caller.Expires, "a token of an outside issuer"
	// People need a recent login. A login with an SSH key is exempt when it creates credentials for other
	// principals, because the services that provision principals run unattended.
	case !isRecent(tx) && (caller.Method == command.ByPassword || caller.Method == command.BySource || caller.Method == command.ByApproval || isForSelf && caller.Method == command.BySSH):
		return caller.Expires, "a login older than 10 minutes"
	}
	if key, ok := callerKey(tx); ok {
		return key.Expires, "an access key"
	}
	return sshKeyExpiry(caller.Origin), "an ssh key"
}

// isCaller reports whether p is the caller, or a principal that vouched for the caller.
func isCaller(caller *command.Caller, p path.Path) bool {
	return p == caller.Principal || slices.ContainsFunc(caller.Actors, func(a command.Actor) bool { return a.Principal == p })
}

// callerKey returns the access key that the caller presented, or from which the caller's credential derives.
func callerKey(tx *command.Tx) (k AccessKey, ok bool) {
	id, ok := strings.CutPrefix(Origin(tx, &tx.Caller), fromAccessKey)
	if !ok {
		return k, false
	}
	return accessKeys.Get(tx, kv.StringKey(id))
}

func isRecent(tx *command.Tx) bool { return tx.Time-tx.Caller.Issued < RecentNanos }

// refuseProgram refuses an action to the credentials that programs use: access keys, OAuth tokens and external
// issuers' tokens. The action would give such a credential the abilities of a login.
func refuseProgram(tx *command.Tx, action string) error {
	if _, ok := callerKey(tx); ok {
		return fault.Denied.New("an access key cannot %s: log in with a password or an ssh key", action)
	}
	if tx.Caller.Method == command.ByOAuth {
		return fault.Denied.New("the token of an OpenID client cannot %s: log in with a password or an ssh key", action)
	}
	if tx.Caller.Method == command.ByIssuer {
		return fault.Denied.New("a token of an outside issuer cannot %s: log in with a password or an ssh key", action)
	}
	return nil
}

// MayAddSSHKey is MayIssue for an ssh key that p can log in with. Adding the key of another
// principal is an edit of the access tree like any other, and only requires Admin.
func MayAddSSHKey(tx *command.Tx, p path.Path, expires int64) error {
	if tx.Format < 3 || !isCaller(&tx.Caller, p) {
		return nil
	}
	if err := refuseProgram(tx, "add an ssh key to its own principal"); err != nil {
		return err
	}
	return MayIssue(tx, p, expires)
}

func checkNewAccessKey(tx *command.Tx, p, project path.Path, expires int64) error {
	if tx.Format >= 3 && p == tx.Caller.Principal {
		if tx.Caller.Method == command.ByIssuer || tx.Caller.Method == command.ByOAuth { // the key could vouch, and would outlive the issuer or grant
			return refuseProgram(tx, "create an access key for its own principal")
		}
		if own, _ := callerKey(tx); tx.Format < keyCreatesNoKeyFormat && own.Project != "" && own.Project != project {
			return fault.Denied.New("an access key for a project can only create keys for the same project")
		}
	}
	return MayIssue(tx, p, expires)
}

func checkSetPassword(tx *command.Tx, p path.Path) error {
	if err := CheckUnmanaged(loginPolicy(tx, p), p); err != nil {
		return err
	}
	if tx.Format >= 3 && p == tx.Caller.Principal {
		if err := refuseProgram(tx, "set the password of its own principal"); err != nil {
			return err
		}
		// From format 4 on, a record may hold only two-factor codes, so check that it has a password.
		if record, ok := PasswordOf(tx, p); ok && (tx.Format < 4 || record.HasHash()) {
			return nil // the node checked the current password, which is as good as a recent login
		}
	}
	return mayOutliveCaller(tx, p, 0)
}

// checkSetCodes checks that the caller may set up two-factor login. Replacing existing codes counts as removing a
// second factor. A first setup counts as creating a credential that never expires.
func checkSetCodes(tx *command.Tx, record Password) error {
	if tx.Format < 3 {
		return nil
	}
	if record.Codes != "" {
		return checkRemoveFactor(tx, record.Principal)
	}
	if err := refuseProgram(tx, "set up two-factor login"); err != nil {
		return err
	}
	return mayOutliveCaller(tx, record.Principal, 0)
}

// checkRemoveFactor guards the removal of a password, and the replacement of a second factor. Callers who change
// their own must have logged in recently with that password and second factor.
func checkRemoveFactor(tx *command.Tx, p path.Path) error {
	if tx.Format < 3 || tx.Caller.Operator {
		return nil
	}
	if err := refuseProgram(tx, "remove a password or a second factor"); err != nil {
		return err
	}
	switch caller := &tx.Caller; {
	case isCaller(caller, p) && !showedPassword(tx):
		return fault.Denied.New("removing your own password or second factor requires a login with that password: log in with it, or ask an admin")
	case caller.Session != "" && !isRecent(tx):
		return errNotRecent("removing a password or a second factor")
	}
	return nil
}

func checkApproveLogin(tx *command.Tx) error {
	if tx.Caller.Session != "" && !isRecent(tx) {
		return errNotRecent("approving a device login")
	}
	if tx.Caller.Method == command.ByIssuer || tx.Caller.Method == command.ByOAuth { // the login could vouch, and would outlive the issuer or grant
		return refuseProgram(tx, "approve a device login")
	}
	return nil
}

func errNotRecent(action string) error {
	return fault.Denied.New("%s requires a login from the last 10 minutes: log in again", action)
}

package identity

import (
	"strconv"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// This file has the rules for principals whose login an identity source, such as an LDAP directory, manages. An
// origin is a string in a credential that names the password or key behind the login. "Codes" are two-factor codes.

// DirectoryOrigin is the origin of a login whose password an LDAP directory has checked.
const DirectoryOrigin = "directory"

// CodesOrigin returns the origin of a directory login that also presented the record's second factor. Replacing the
// codes does not change the origin, so those logins stay valid, as a local user's logins do.
func (p *Password) CodesOrigin() string { return fromDirectoryCodes + strconv.FormatInt(p.Changed, 10) }

func loginPolicy(tx *command.Tx, p path.Path) command.LoginPolicy {
	if tx.Format < 4 {
		return command.LoginPolicy{}
	}
	return command.FindLoginPolicy(tx, tx.Hooks, p)
}

// HasHash reports whether the record has a local password. The record of a directory's user may hold only
// two-factor codes.
func (p *Password) HasHash() bool { return len(p.Hash) > 0 }

// CheckUnmanaged returns an error if the policy does not let the principal have a local password.
func CheckUnmanaged(policy command.LoginPolicy, p path.Path) error {
	source := policy.ManagedBy
	if source == "" {
		return nil
	}
	return fault.Denied.New("%s logs in through the identity source %s, and cannot have a local password: change the password there", p, source).With("path", string(p))
}

// checkKeyLifetime refuses a credential that a managed principal creates for itself if the credential would last
// longer than the identity source allows. expires is the log time at which it expires, or 0 for never.
func checkKeyLifetime(tx *command.Tx, p path.Path, expires int64) error {
	if tx.Caller.Operator || !isCaller(&tx.Caller, p) {
		return nil
	}
	lifetime := loginPolicy(tx, p).KeyLifetime
	// The client may have computed the expiry with its own clock.
	const skew = 60 * second
	if lifetime == 0 || expires != 0 && expires <= tx.Time+lifetime+skew {
		return nil
	}
	return fault.Denied.New("your organisation limits the keys and certificates that you create to %s: set an expiry within that time", describeLifetime(lifetime))
}

func describeLifetime(nanos int64) string {
	const day = 24 * hourNanos
	if nanos > day && nanos%day == 0 {
		return strconv.FormatInt(nanos/day, 10) + " days"
	}
	return strconv.FormatInt(nanos/second, 10) + " seconds"
}

// passwordOrDirectory returns the record that holds a principal's two-factor codes. If a directory's user has no
// record yet, it returns a new record without a password.
func passwordOrDirectory(tx *command.Tx, p path.Path) (Password, bool) {
	record, ok := PasswordOf(tx, p)
	if ok || !loginPolicy(tx, p).Directory {
		return record, ok
	}
	seed, _ := CurrentSeed(tx)
	return Password{Principal: p, Seed: seed.ID, Changed: tx.Time}, true
}

// withFirstCodes returns the updated record of a user who sets up two-factor login while logging in. It refuses to
// replace existing codes, because the user has only presented the password.
func withFirstCodes(tx *command.Tx, req *statev1.TakeCodeRequest) (Password, bool) {
	record, ok := passwordOrDirectory(tx, path.Path(req.Principal))
	if !ok || record.Codes != "" || record.Seed != req.SetUpWithSeed || len(req.Id) != SessionDigits {
		return record, false
	}
	record.Codes, record.Step, record.Recovered, record.Devices = req.Id, 0, 0, nil
	return record, true
}

// showedPassword reports whether the caller logged in with its password, here or at a directory.
func showedPassword(tx *command.Tx) bool {
	caller := &tx.Caller
	byDirectory := caller.Origin == DirectoryOrigin || strings.HasPrefix(caller.Origin, fromDirectoryCodes)
	return caller.Method == command.ByPassword || tx.Format >= 4 && caller.Method == command.BySource && byDirectory
}

package identityapi

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/transport/limit"
)

const (
	// failuresByName and failuresBySource are how many logins may fail on a node in a minute.
	failuresByName, failuresBySource = 5, 10
	// recordLoginTimeout is how long a follower waits for the leader to record an attempt.
	recordLoginTimeout = 3 * time.Second
)

// loginAttempt is one check of a password.
type loginAttempt struct {
	principal path.Path
	source    string
	// remembered is set if the attempt comes from a device that the user has told the cluster to remember. Its
	// failures are counted separately, and other people's failures from the same network address do not delay it.
	remembered bool
}

func (try loginAttempt) nameKey() string {
	if try.remembered {
		return string(try.principal) + " remembered"
	}
	return string(try.principal)
}

// countedName returns the name under which the cluster counts the failures of a login. An unknown user name is often
// a password typed into the wrong field, so it must not leave this node. It is replaced by 16 bits of a keyed hash.
// That is enough to lock it out like a real name, so a lockout does not reveal which users exist.
func (a *API) countedName(v *command.ReadView, typed path.Path) path.Path {
	key, err := a.keyring.Derive(v, passwords, "acquired unknown name v1", sha256.Size)
	if err != nil { // the cluster has no seed yet
		key = a.passwords.fallbackKey
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(typed))
	standIn := tree.Users + "/~unknown-" + path.Path(hex.EncodeToString(mac.Sum(nil)[:2]))
	if identity.IsPrincipal(tree.Find(v, typed)) { // checked last, so that known and unknown names take equally long
		return typed
	}
	return standIn
}

// checkLockout refuses an attempt whose name or network address has failed too often.
func (a *API) checkLockout(ctx context.Context, v *command.ReadView, try loginAttempt) (err error) {
	now := a.server.Clock().Real(time.Now())
	_, until := identity.Lockout(v, a.countedName(v, try.principal), try.remembered)
	switch wait := time.Unix(0, until).Sub(a.server.Clock().Now()); {
	case wait > 0:
		err = fault.Exhausted.New("too many failed logins for this user: wait %s", (wait + time.Second - 1).Truncate(time.Second))
	case !a.passwords.names.Allows(try.nameKey(), now):
		err = fault.Exhausted.New("too many failed logins for this user: wait a minute")
	case !try.remembered && !a.passwords.sources.Allows(limit.Source(try.source), now):
		err = fault.Exhausted.New("too many failed logins from this network address: wait a minute")
	default:
		return nil
	}
	a.authn.LogLoginFailure(ctx, command.ByPassword, try.principal, try.source, err.Error())
	return err
}

// recordAttempt logs and counts a failed login. An empty failure means success, and clears the count. If the failure
// cannot be recorded in the cluster's state, this node counts it locally.
func (a *API) recordAttempt(ctx context.Context, v *command.ReadView, try loginAttempt, failure string) {
	now := a.server.Clock().Real(time.Now())
	name := a.countedName(v, try.principal)
	if failure != "" {
		a.authn.LogLoginFailure(ctx, command.ByPassword, try.principal, try.source, failure)
		a.passwords.sources.Attempt(limit.Source(try.source), now, true)
	} else if failed, _ := identity.Lockout(v, name, try.remembered); failed == 0 {
		return
	}
	// Ignore cancellation, so that a client cannot escape the count by disconnecting.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordLoginTimeout)
	defer cancel()
	req := &statev1.RecordLoginRequest{Principal: string(name), Remembered: try.remembered, Failure: failure, Source: try.source}
	if a.server.ForwardSystem(ctx, identity.RecordLogin.Name, req) != nil {
		a.passwords.names.Attempt(try.nameKey(), now, failure != "")
	}
}

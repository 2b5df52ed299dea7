package authn

import (
	"crypto/subtle"
	"time"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// byAccessKey is verify for an access key. With an error, the caller still names the key's owner, for the log.
func (a *Authenticator) byAccessKey(v *command.Reading, p proof, resource *tree.Node, shown time.Time) (caller command.Caller, newer bool, err error) {
	key, known := identity.FindAccessKey(v, p.keyID)
	owner := command.Caller{Principal: key.Principal}
	if !known {
		return owner, true, errAccessKey()
	}
	// The time of an idle state can be minutes old.
	if key.Expires != 0 && key.Expires <= a.store.Clock().Logged(shown).UnixNano() {
		return owner, false, errAccessKey()
	}
	right, err := a.keyring.AccessSecret(v, key.ID)
	if err != nil {
		return owner, false, err
	}
	if subtle.ConstantTimeCompare([]byte(right), []byte(p.secret)) != 1 {
		return owner, false, errAccessKey()
	}
	if err := key.CheckUse(v, resource); err != nil {
		return owner, false, err
	}
	return command.Caller{
		Principal: key.Principal, Method: command.ByAccessKey, Key: key.ID, Expires: key.Expires, ReadOnly: key.Limits().IsReadOnly(),
	}, false, nil
}

func errAccessKey() error {
	return fault.Unauthenticated.New("no such access key, one that has ended, or another secret")
}

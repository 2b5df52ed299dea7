package authn

import (
	"crypto/subtle"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// byAccessKey returns the caller for an access key. On error, the caller still names the key's owner, for logging.
func (a *Authenticator) byAccessKey(v *command.ReadView, p proof, resource *tree.Node, shown time.Time) (caller command.Caller, newer bool, err error) {
	key, newer, err := a.checkKeySecret(v, p, shown)
	if err == nil {
		err = key.CheckUse(v, resource)
	}
	if err != nil {
		return command.Caller{Principal: key.Principal}, newer, err
	}
	return callerOfKey(&key), false, nil
}

// checkKeySecret returns the key that a proof names, with an error if it has expired or has another secret.
func (a *Authenticator) checkKeySecret(v *command.ReadView, p proof, shown time.Time) (key identity.AccessKey, newer bool, err error) {
	key, known := identity.FindAccessKey(v, p.keyID)
	if !known {
		return key, true, errAccessKey()
	}
	// Check the expiry against the clock and not v.Time, which can be minutes old in an idle cluster.
	if key.Expires != 0 && key.Expires <= a.store.Clock().Logged(shown).UnixNano() {
		return key, false, errAccessKey()
	}
	right, err := a.keyring.AccessSecret(v, key.ID)
	if err != nil {
		return key, false, err
	}
	if subtle.ConstantTimeCompare([]byte(right), []byte(p.secret)) != 1 {
		return key, false, errAccessKey()
	}
	return key, false, nil
}

func callerOfKey(key *identity.AccessKey) command.Caller {
	return command.Caller{
		Principal: key.Principal, Method: command.ByAccessKey, Key: key.ID, Expires: key.Expires, ReadOnly: key.Limits().IsReadOnly(),
	}
}

func errAccessKey() error {
	return fault.Unauthenticated.New("invalid access key: the id or secret is wrong, or the key has expired or been revoked")
}

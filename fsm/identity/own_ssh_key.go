package identity

import (
	"bytes"
	"cmp"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// This file has the rules for users who manage their own SSH keys, without Admin.

// maxSSHKeys is the number of keys at which users can add no more. It leaves room for the keys that
// an LDAP directory supplies, and for other annotations.
const maxSSHKeys = 64

// MayAddOwnSSHKey checks that the caller may add an SSH key to their own user. line is the public key, and
// expires is the log time at which it will expire.
//
// It refuses a key that would turn a short-lived or restricted credential into a login, or that would still
// work after the caller has left the organisation.
func MayAddOwnSSHKey(tx *command.Tx, line string, expires int64) error {
	const action = "adding your own ssh key"
	p := tx.Caller.Principal
	switch tx.Caller.Method {
	case command.ByCertificate, command.ByName:
	case command.ByPassword, command.BySource, command.BySSH:
		if !isRecent(tx) {
			return errNotRecent(action)
		}
	default:
		return fault.Denied.New("%s requires a login with a password, single sign-on, an ssh key or a certificate", action)
	}
	// If the session's key came from an LDAP directory, the new key would keep working after the directory had
	// withdrawn the first.
	policy := loginPolicy(tx, p)
	if tx.Caller.Method == command.BySSH && len(policy.SSHKeys) > 0 {
		return fault.Denied.New("%s has ssh keys from a directory, so %s requires a login with a password, single sign-on or a certificate", p, action).With("path", string(p))
	}
	// The cluster learns that a user has left only if it syncs with their identity source. Otherwise the
	// source just stops logging them in, and a key without a lifetime would keep working.
	source := cmp.Or(policy.ManagedBy, policy.PasswordsKeptBy)
	if source != "" && !policy.Synced && policy.KeyLifetime == 0 {
		return fault.Denied.New("%s logs in through the identity source %s, which an ssh key would bypass: ask an admin to add the key, or to give the source a --key-lifetime",
			p, source).With("path", string(p))
	}
	if err := MayAddSSHKey(tx, p, expires); err != nil {
		return err
	}
	key := publicKeyOf(line)
	if key == nil {
		return fault.Invalid.New(`an ssh key must be one line "TYPE BASE64 COMMENT" of at most %d bytes, as in ~/.ssh/id_ed25519.pub`, MaxPublicKey)
	}
	count := 0
	for _, text := range tree.Texts(tx, p) {
		if text.Tag != tree.TagSSHKey || text.Ended(tx.Time) {
			continue
		}
		// A copy would keep a key valid after the directory has withdrawn it.
		if bytes.Equal(publicKeyOf(text.Text), key) {
			return fault.Exists.New("%s already has this ssh key (key number %d)", p, text.Unique).With("path", string(p))
		}
		count++
	}
	if count >= maxSSHKeys {
		return fault.Exhausted.New("cannot add an ssh key: %s has %d ssh keys, and the limit is %d; remove one", p, count, maxSSHKeys).With("path", string(p))
	}
	return nil
}

// MayRemoveOwnSSHKey refuses to remove a key that an LDAP directory manages. It also refuses the credential
// of a program, and one that a service obtained on the user's behalf, because they could lock the user out.
func MayRemoveOwnSSHKey(tx *command.Tx, unique uint64) error {
	p := tx.Caller.Principal
	if err := refuseProgram(tx, "remove an ssh key of its own principal"); err != nil {
		return err
	}
	if tx.Caller.Method == command.ByVouching || len(tx.Caller.Actors) > 0 {
		return fault.Denied.New("a credential obtained on behalf of a principal cannot remove an ssh key of that principal: log in with a password or an ssh key")
	}
	managed := loginPolicy(tx, p).SSHKeys
	for _, text := range tree.Texts(tx, p) {
		if text.Tag == tree.TagSSHKey && text.Unique == unique && slices.Contains(managed, text.Text) {
			return fault.Denied.New("ssh key %d of %s comes from your organisation's directory: remove it there", unique, p).With("path", string(p))
		}
	}
	return nil
}

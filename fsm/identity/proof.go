package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	permission "acquired/fsm/tree/grants"
)

// This file implements demo mode, in which some principals need no credential, and looks up the SSH keys with which
// a principal can log in. To vouch for a principal is to obtain a credential in its name, which requires the
// VouchFor permission.

// demonstration is the single record that stores whether demo mode is on.
type demonstration struct{ on bool }

func (d *demonstration) fields(f kv.Fields) kv.Fields { return f.Bool(&d.on) }

const theDemonstration = kv.StringKey("demo")

var demonstrations = kv.NewTable(&Schema, "identity/demo", (*demonstration).fields,
	func(demonstration) kv.StringKey { return theDemonstration }, kv.Resident)

// SetDemo turns demo mode on or off. In demo mode, a client can call as a principal just by naming it,
// unless the principal has a password, an SSH key, or a rule that limits who may vouch for it.
func SetDemo(tx *command.Tx, on bool) { demonstrations.Put(tx.Tx, demonstration{on}) }

func isDemoMode(r kv.Reader) bool {
	d, _ := demonstrations.Get(r, theDemonstration)
	return d.on
}

// requiresCredential reports whether a principal must authenticate even in demo mode. It must if it has a
// password, an unexpired SSH key, or an unexpired VouchFor clause or grant that is not open to everyone.
func requiresCredential(r kv.Reader, p path.Path, now int64) bool {
	if _, ok := PasswordOf(r, p); ok {
		return true
	}
	for _, text := range tree.Texts(r, p) {
		if text.Tag == tree.TagSSHKey && !text.Ended(now) {
			return true
		}
	}
	for ancestor := range p.Ancestors() {
		for _, c := range tree.Clauses(r, ancestor) {
			if c.Operation == command.VouchFor && len(c.Sets) > 0 && !c.Ended(now) && (!c.Local || ancestor == p) {
				return true
			}
		}
	}
	for grant := range permission.Grants.Above(r, p) {
		if grant.Subject != permission.Everyone && grant.Has(now, command.VouchFor) {
			return true
		}
	}
	return false
}

// SSHKeys returns a principal's SSH keys that are valid at the given log time, as lines of an
// authorized_keys file. It returns nil if the path is not a principal.
func SSHKeys(r kv.Reader, p path.Path, now int64) (lines []string) {
	for _, key := range SSHKeyAnnotations(r, p, now) {
		lines = append(lines, key.Text)
	}
	return lines
}

// SSHKeyAnnotations is like SSHKeys, but returns the annotations, which include each key's expiry.
func SSHKeyAnnotations(r kv.Reader, p path.Path, now int64) (keys []tree.Text) {
	if !IsPrincipal(tree.Find(r, p)) {
		return nil
	}
	for _, text := range tree.Texts(r, p) {
		if text.Tag == tree.TagSSHKey && text.InForce(now) {
			keys = append(keys, text)
		}
	}
	return keys
}

package identity

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/permission"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// demonstration says that principals without a proof of their own may call by
// their name alone.
type demonstration struct{ on bool }

func (d *demonstration) fields(f kv.Fields) kv.Fields { return f.Bool(&d.on) }

const theDemonstration = kv.StringKey("demo")

var demonstrations = kv.NewTable(&Schema, "identity/demo", (*demonstration).fields,
	func(demonstration) kv.StringKey { return theDemonstration }, kv.Resident)

// SetDemo lets principals without a proof of their own call by their name alone,
// or ends that.
func SetDemo(tx *command.Tx, on bool) { demonstrations.Put(tx.Tx, demonstration{on}) }

func demo(r kv.Reader) bool {
	d, _ := demonstrations.Get(r, theDemonstration)
	return d.on
}

// proves says whether the principal has a proof of its own, so that its name
// alone is none: a password, an ssh key, or a clause or grant that says who may vouch for it,
// unless that has ended.
func proves(r kv.Reader, p path.Path, now int64) bool {
	if _, ok := PasswordOf(r, p); ok {
		return true
	}
	for _, text := range tree.Texts(r, p) {
		if text.Tag == tree.TagSSHKey && !text.Ended(now) {
			return true
		}
	}
	for above := range p.Ancestors() {
		for _, c := range tree.Clauses(r, above) {
			if c.Operation == command.VouchFor && len(c.Sets) > 0 && !c.Ended(now) && (!c.Local || above == p) {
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

// SSHKeys gives the ssh keys of the principal that are in force at the log time,
// as lines of an authorized_keys file. There are none of what is no principal.
func SSHKeys(r kv.Reader, p path.Path, now int64) (lines []string) {
	for _, key := range SSHKeyAnnotations(r, p, now) {
		lines = append(lines, key.Text)
	}
	return lines
}

// SSHKeyAnnotations is SSHKeys with the time at which each key expires.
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

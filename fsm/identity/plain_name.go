package identity

import (
	"strconv"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/internal/personal"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
)

// plainName records who was given a user name at OpenID clients. Applications keep accounts and files
// under such a name, so it stays reserved when its principal is renamed or removed.
type plainName struct {
	// name is in lower case, because many applications ignore case. After an erasure it is a digest.
	name string
	born uint64
}

func (n *plainName) fields(f kv.Fields) kv.Fields { return f.Text(&n.name).Uint(&n.born) }

var plainNames = kv.NewTable(&Schema, "identity/plain_name", (*plainName).fields,
	func(n plainName) kv.StringKey { return kv.StringKey(n.name) }, 0)

// reservePlainName returns a name without a slash that no other principal has had, unless an
// administrator has reassigned it as a Unix name.
func reservePlainName(tx *command.Tx, user tree.Ref) string {
	name := wantedPlainName(tx, user)
	key := strings.ToLower(name)
	owner, taken := plainNames.Get(tx, kv.StringKey(key))
	if !taken && tx.Format >= personal.Format {
		owner, taken = plainNames.Get(tx, kv.StringKey(personal.Digest(key)))
	}
	switch {
	case name == "":
	case taken && owner.born == user.Born:
		return name
	case !taken || UnixNameOrigin(tx, user.Path) == UnixNameByAdministrator:
		plainNames.Put(tx.Tx, plainName{key, user.Born})
		return name
	}
	// No Unix name has a tilde.
	return strings.ToLower(user.Path.Base()) + "~" + strconv.FormatUint(user.Born, 10)
}

// wantedPlainName returns the principal's Unix name. Failing that, it returns the last part of its path
// if the site chose that: a guest could pick the name root at a provider. It may return "".
func wantedPlainName(tx *command.Tx, user tree.Ref) string {
	if name := UnixName(tx, user.Path); name != "" {
		return name
	}
	name := user.Path.Base()
	chosenBySite := user.Path.Parent() == tree.Users || loginPolicy(tx, user.Path).Directory
	if !chosenBySite || CheckUnixName(name) != nil || ByUnixName(tx, name) != "" {
		return ""
	}
	return name
}

// restorePlainNames keeps the names reserved that were given out after the backup.
func restorePlainNames(tx *command.Tx, r *command.Restore) {
	for current := range plainNames.All(r.Cluster) {
		_, saved := plainNames.Get(tx, kv.StringKey(current.name))
		shared := r.Knew(tree.IndexOfBirth(current.born))
		if !shared {
			current.born = 0 // the backup may have another principal of that birth
		}
		if shared || !saved {
			plainNames.Put(tx.Tx, current)
		}
	}
}

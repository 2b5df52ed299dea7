package identity

import (
	"strconv"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree"
)

// plainName records who was given a user name at OpenID clients. Applications keep accounts and files
// under such a name, so it stays reserved when its principal is renamed or removed.
type plainName struct {
	// name is in lower case, because many applications ignore case. After an erasure it is a digest.
	name string
	// nodeID is the owner's node id. It is 0 if the name is reserved but no longer has a known owner.
	nodeID uint64
}

func (n *plainName) fields(f kv.Fields) kv.Fields { return f.Text(&n.name).Uint(&n.nodeID) }

var plainNames = kv.NewTable(&Schema, "identity/plain_name", (*plainName).fields,
	func(n plainName) kv.StringKey { return kv.StringKey(n.name) }, 0)

// reservePlainName returns the user name that OpenID clients see for a principal. It never contains a slash.
//
// The principal normally gets its wantedPlainName, such as "alice", which is then reserved for it. If it has
// no such name, or the name is reserved for somebody else, it gets a fallback that includes its node id,
// such as "alice~4711". An administrator can override a reservation by assigning the name as a Unix name.
func reservePlainName(tx *command.Tx, user tree.Ref) string {
	name := wantedPlainName(tx, user)
	key := strings.ToLower(name)
	owner, taken := plainNames.Get(tx, kv.StringKey(key))
	if !taken && tx.Format >= personal.Format {
		owner, taken = plainNames.Get(tx, kv.StringKey(personal.Digest(key)))
	}
	switch {
	case name == "":
	case taken && owner.nodeID == user.NodeID:
		return name
	case !taken || UnixNameOrigin(tx, user.Path) == UnixNameByAdministrator:
		plainNames.Put(tx.Tx, plainName{key, user.NodeID})
		return name
	}
	// The fallback cannot collide with a reserved name, because Unix names never contain a tilde.
	return strings.ToLower(user.Path.Base()) + "~" + strconv.FormatUint(user.NodeID, 10)
}

// wantedPlainName returns the preferred user name of a principal, or "" if there is none. The first choice
// is its Unix name. The second is the last element of its path, if that is a valid and unused Unix name.
//
// The second choice only applies to names that the organization controls: users directly under tree.Users,
// and users who log in through its directory. Otherwise a guest could register as "root" at an external
// identity provider, and become root in an application.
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

// restorePlainNames copies the running cluster's reservations into a restored backup, so that names given
// out after the backup was taken stay reserved.
func restorePlainNames(tx *command.Tx, r *command.Restore) {
	for current := range plainNames.All(r.Cluster) {
		_, nameInBackup := plainNames.Get(tx, kv.StringKey(current.name))
		ownerInSharedHistory := r.Knew(tree.IndexOfBirth(current.nodeID))
		if !ownerInSharedHistory {
			// The owner was not created in the part of the log that the cluster and the backup share, so its
			// node id could mean a different principal in the backup.
			current.nodeID = 0
		}
		if ownerInSharedHistory || !nameInBackup {
			plainNames.Put(tx.Tx, current)
		}
	}
}

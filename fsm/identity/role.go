package identity

import (
	"cmp"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// AppliedRole is a role that has been assigned to a node. It only has an effect on a principal or on a directory
// above principals. Nobody holds a role that is applied to the root.
type AppliedRole struct {
	tree.Header
	Role path.Path
}

func (a *AppliedRole) fields(f kv.Fields) kv.Fields { return f.With(a.Header.Fields).Path(&a.Role) }

// applied is the record that stores all roles of one node.
type applied struct {
	path path.Path
	all  []AppliedRole
}

func (a *applied) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Path(&a.path), &a.all, tree.MaxAppliedRoles, (*AppliedRole).fields)
}

// Reading a record costs a command one extra unit of work for every two roles.
var roles = kv.NewHashed(&Schema, "identity/role", (*applied).fields,
	func(a applied) path.Path { return a.path }, 0).Weighed(func(a *applied) int { return len(a.all) / 2 })

var byRole = kv.NewIndex(&Schema, roles, "identity/role_by_name", func(a applied, add func(path.Path)) {
	for _, one := range a.all {
		add(one.Role) // each role is on a node once
	}
})

// RolesStamp returns a value that changes whenever any applied role does, for caches. See kv.Table.Stamp.
func RolesStamp(r kv.Reader) uint64 { return roles.Stamp(r) }

// Applied returns the roles applied to a node, ordered by their number (Unique). It includes roles that have
// expired or not yet started. The caller must not modify the slice.
func Applied(r kv.Reader, p path.Path) []AppliedRole {
	a, _ := roles.Get(r, p)
	return a.all
}

// AppliedTo yields the paths to which the role is applied, in order. It includes paths where the role has expired
// or not yet started.
func AppliedTo(r kv.Reader, role path.Path) func(yield func(path.Path) bool) {
	return func(yield func(path.Path) bool) {
		for a := range byRole.Scan(r, role, nil, false) {
			if !yield(a.path) {
				return
			}
		}
	}
}

// manyRolesFormat raises the limit of applied roles to tree.MaxAppliedRoles.
const manyRolesFormat = 5

// Apply adds or replaces an applied role, and returns its stored header. A node cannot have the same role under two
// numbers, and an unexpired number cannot be reused for another role. For ifVersion, see tree.Write.
func Apply(tx *command.Tx, p path.Path, role AppliedRole, ifVersion int64) (tree.Header, error) {
	stored, _ := roles.Get(tx, p)
	for _, other := range stored.all {
		if other.Role == role.Role && other.Unique != role.Unique && !other.Ended(tx.Time) {
			return tree.Header{}, fault.Exists.New("role %s is already applied to %s, as number %d", role.Role, p, other.Unique)
		}
	}
	if role.Unique != 0 && slices.ContainsFunc(stored.all, func(o AppliedRole) bool { return o.Unique == role.Unique && o.Role != role.Role && !o.Ended(tx.Time) }) {
		return tree.Header{}, fault.Conflict.New("role entry number %d on %s is already used by another role: choose another number, or remove that entry first", role.Unique, p)
	}
	limit := tree.MaxAppliedRoles
	if tx.Format < manyRolesFormat {
		limit = tree.MaxAnnotations
	}
	updated, index, err := tree.PlaceUpTo(limit, stored.all, role, roleHeader, compareRoles, ifVersion, tx.Time)
	if err != nil {
		return tree.Header{}, err
	}
	tree.SeparateVersions(tx, p, stored.all, updated, roleHeader, compareRoles, roleTag)
	put(tx, applied{p, updated})
	return updated[index].Header, tree.NoteBoundaries(tx, updated[index].Header)
}

// Drop removes the applied role with the given number.
func Drop(tx *command.Tx, p path.Path, unique uint64, ifVersion int64) error {
	stored, _ := roles.Get(tx, p)
	updated, err := tree.Displace(stored.all, AppliedRole{Header: tree.Header{Unique: unique}}, roleHeader, compareRoles, ifVersion, tx.Time)
	if err != nil {
		return err
	}
	tree.SeparateVersions(tx, p, stored.all, updated, roleHeader, compareRoles, roleTag)
	put(tx, applied{p, updated})
	return nil
}

// DropAll deletes the roles of a node that is being removed. For a principal, it also deletes the credentials and
// other records. The move functions delete a record if the new path is empty.
func DropAll(tx *command.Tx, p path.Path) {
	roles.Delete(tx.Tx, p)
	if IsPrincipalPath(p) {
		dropAccessKeys(tx, p, tx.Time)
		moveKeyPairs(tx, p, "")
		movePassword(tx, p, "")
		moveDisabled(tx, p, "")
		forgetLoginEpoch(tx, p)
		releaseNames(tx, p)
		forgetUnixName(tx, p)
		noteVacated(tx, p)
		dropClientRecords(tx, p)
		forgetLastLogin(tx, p)
		forgetDisabling(tx, p)
	}
}

// Rename moves the roles and credentials of a node to its new path.
func Rename(tx *command.Tx, from, to path.Path) {
	if IsPrincipalPath(from) {
		moveAccessKeys(tx, from, to)
		moveKeyPairs(tx, from, to)
		movePassword(tx, from, to)
		moveDisabled(tx, from, to)
	}
	if stored, ok := roles.Get(tx, from); ok {
		roles.Delete(tx.Tx, from)
		stored.path = to
		roles.Put(tx.Tx, stored)
	}
}

func put(tx *command.Tx, a applied) {
	if len(a.all) == 0 {
		roles.Delete(tx.Tx, a.path)
		return
	}
	roles.Put(tx.Tx, a)
}

func roleHeader(a *AppliedRole) *tree.Header { return &a.Header }

func roleTag(*AppliedRole) string { return "applied-role" }

// compareRoles orders applied roles by their number. Unlike texts, they all have the same tag.
func compareRoles(a, b *AppliedRole) int { return cmp.Compare(a.Unique, b.Unique) }

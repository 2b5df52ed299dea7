package source

import (
	"iter"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
)

// pinnedGroup records which LDAP group a name in a group mapping refers to. Two LDAP containers can each have a
// group called "staff", so the name is pinned to the first group that was its only match. If the name is itself a
// distinguished name (DN), the pin only records that the group had members.
type pinnedGroup struct {
	groupKey
	dn, id string
}

// groupKey identifies a pin. It uses the node id of the source's user directory instead of the source's name, so
// that pins survive the removal of the source.
type groupKey struct {
	directory uint64
	name      string
}

// AppendKey implements kv.Key.
func (k groupKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.name).AppendKey(kv.AppendUint64Key(b, k.directory))
}

func (g *pinnedGroup) fields(f kv.Fields) kv.Fields {
	return f.Uint(&g.directory).Text(&g.name, &g.dn, &g.id)
}

var pinnedGroups = kv.NewTable(&Schema, "source/group", (*pinnedGroup).fields, func(g pinnedGroup) groupKey { return g.groupKey }, 0)

// CanPin reports whether a group's name can be stored.
func CanPin(name string) bool { return len(name) <= maxGroupName && checkID(name) == nil }

// maxGroupName is in bytes.
const maxGroupName = 512

// PinnedGroup returns the group that a name in lower case stands for, or nil.
func (s *Source) PinnedGroup(r kv.Reader, name string) *statev1.SourceGroup {
	if !CanPin(name) {
		return nil
	}
	g, ok := pinnedGroups.Get(r, groupKey{s.into.NodeID, name})
	if !ok {
		return nil
	}
	return &statev1.SourceGroup{Name: g.name, Dn: g.dn, Id: g.id}
}

// PinnedNames returns the names that stand for a group.
func (s *Source) PinnedNames(r kv.Reader) iter.Seq[string] {
	return func(yield func(string) bool) {
		for g := range pinnedGroups.From(r, groupKey{directory: s.into.NodeID}) {
			if g.directory != s.into.NodeID || !yield(g.name) {
				return
			}
		}
	}
}

// PinGroup stores the group that a name stands for, or forgets it if the DN is empty.
func (s *Source) PinGroup(tx *command.Tx, g *statev1.SourceGroup) {
	key := groupKey{s.into.NodeID, g.Name}
	switch {
	case g.Dn != "" && CanPin(g.Name):
		pinnedGroups.Put(tx.Tx, pinnedGroup{key, g.Dn, g.Id})
	case s.PinnedGroup(tx, g.Name) != nil:
		pinnedGroups.Delete(tx.Tx, key)
	}
}

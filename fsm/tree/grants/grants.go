// Package grants stores grants and denials. Package acl authorizes their changes and evaluates them.
//
// Grants and denials change often, and one folder can have thousands. Each pair of subject and path therefore has
// its own record, separate from the access clauses, so that writing a record invalidates no cached policy.
//
// # Files
//
//   - The records: grants.go
//   - Reading and writing them: table.go, write.go, expiry.go, orphan.go
//   - Auditing and personal data: facts.go
package grants

import (
	"encoding/binary"
	"encoding/hex"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// Format is the first cluster format that supports grants, denials, default clauses and moves.
const Format = 7

// Schema lists the tables of the package.
var Schema kv.Schema

// Node refers to a node of the tree by its path and its unique id (NodeID), like tree.Ref.
type Node struct {
	Path   path.Path
	NodeID uint64
}

func (n *Node) fields(f kv.Fields) kv.Fields { return f.Path(&n.Path).Uint(&n.NodeID) }

// Everyone is the subject that stands for all principals.
var Everyone = Node{}

const roles path.Path = "/role"

// IsGroup reports whether a subject is a role or Everyone, and not one principal.
func (n Node) IsGroup() bool { return n == Everyone || roles.Covers(n.Path) }

// Entry is one operation of a Rule.
type Entry struct {
	Operation command.Operation
	// End is the log time at which a grant expires, or 0.
	End int64
}

func (e *Entry) fields(f kv.Fields) kv.Fields { return f.Uint8((*uint8)(&e.Operation)).Int(&e.End) }

// HoldsAt reports whether the entry has not expired at a log time.
func (e Entry) HoldsAt(now int64) bool { return e.End == 0 || now < e.End }

// Rule lists the operations that one subject (a principal, a role or Everyone) is granted or denied at one node.
// Callers must not modify a stored Rule.
type Rule struct {
	At Node
	// Subject is identified by its id. Subject.Path is the subject's path at the time when the rule was created.
	Subject Node
	// Entries are ordered by operation. There is at least one.
	Entries []Entry
}

func (x *Rule) fields(f kv.Fields) kv.Fields {
	return kv.List(f.With(x.At.fields, x.Subject.fields), &x.Entries, uint64(command.OperationCount), (*Entry).fields)
}

// Entry returns the entry for an operation, unless it has expired. The rule may be nil.
func (x *Rule) Entry(o command.Operation, now int64) (Entry, bool) {
	if x == nil {
		return Entry{}, false
	}
	for _, e := range x.Entries {
		if e.Operation == o {
			return e, e.HoldsAt(now)
		}
	}
	return Entry{}, false
}

// Has reports whether the rule has an unexpired entry for any of the operations.
func (x *Rule) Has(now int64, operations ...command.Operation) bool {
	return slices.ContainsFunc(operations, func(o command.Operation) bool {
		_, ok := x.Entry(o, now)
		return ok
	})
}

// nextEnd returns the earliest expiry of the rule's entries that is later than the given log time.
func (x *Rule) nextEnd(after int64) (end int64, found bool) {
	for _, e := range x.Entries {
		if e.End > after && (!found || e.End < end) {
			end, found = e.End, true
		}
	}
	return end, found
}

// Key orders rules by path. At one path, the rules for groups come before the rules for principals.
type Key string

// AppendKey implements kv.Key.
func (k Key) AppendKey(b []byte) []byte { return kv.StringKey(k).AppendKey(b) }

// The separators that follow the path in a key. They sort before any character of a path, so the rules of a node
// sort before those of its descendants.
const (
	ofGroup     = "\x01g"
	ofPrincipal = "\x01p"
	afterRules  = "\x02"
)

// KeyOf returns the key of a subject's rule at a path.
func KeyOf(p path.Path, subject Node) Key {
	class := ofPrincipal
	if subject.IsGroup() {
		class = ofGroup
	}
	var nodeID [8]byte
	var digits [16]byte
	binary.BigEndian.PutUint64(nodeID[:], subject.NodeID)
	hex.Encode(digits[:], nodeID[:])
	return Key(string(p) + class + string(digits[:]))
}

// Key returns the key of the rule.
func (x Rule) Key() Key { return KeyOf(x.At.Path, x.Subject) }

// Mark records that a node has rules, so that a permission check can skip a node without rules in one lookup. A Mark
// changes only when the node gains its first or loses its last rule for groups or for principals, or when HadView is set.
type Mark struct {
	At                       Node
	HasGroups, HasPrincipals bool
	// HadView is set when the node gets its first entry for View, and stays set until the node has no rules left.
	HadView bool
}

func (m *Mark) fields(f kv.Fields) kv.Fields {
	return f.With(m.At.fields).Bool(&m.HasGroups).Bool(&m.HasPrincipals).Bool(&m.HadView)
}

// Package facts lets a domain say what its records mean to an auditor. When a command ends, package
// audit describes every watched record that it changed, before and after, and stores the differences.
// So no command has to report its own effects, including those of hooks and of commands that it runs.
//
// Every table is either watched or ignored, and every field of a watched record is either described or
// omitted, with a reason. TestEverySettingIsAudited in fsm/core/worklimit checks that.
//
// Audit lines are hashed. Once a format is released, a description may only gain fields that are empty
// in that format.
package facts

import (
	"iter"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// Node refers to a node of the tree by its path and its unique id (NodeID), like tree.Ref. A record may know only one
// of the two, and the other is then looked up. A missing Path is looked up among the nodes that the command named
// or changed.
type Node struct {
	Path   path.Path
	NodeID uint64
}

// Cluster is the node of settings that apply to the whole cluster.
var Cluster = Node{Path: path.Root}

// At returns the node at a path.
func At(p path.Path) Node { return Node{Path: p} }

// WithID returns the node whose NodeID is id.
func WithID(id uint64) Node { return Node{NodeID: id} }

// Audience says who may see the changes of an object, apart from auditors. The numbers are stored.
type Audience uint8

const (
	// Readers have Read or Admin on the object's node.
	Readers Audience = iota
	// RelatedReaders have Read or Admin on the object's node, or on another node that the object names.
	RelatedReaders
	// Admins have Admin on the object's node.
	Admins
)

// Set collects the objects that records describe.
type Set struct{ Objects []*Object }

// Add adds an object of a node. The name distinguishes it from the node's others of that kind.
func (s *Set) Add(node Node, kind, name string) *Object {
	o := &Object{Node: node, Kind: kind, Name: name}
	s.Objects = append(s.Objects, o)
	return o
}

// AddFor adds an object that is named after another node, and stays the same if that is renamed.
func (s *Set) AddFor(node Node, kind string, other Node) *Object {
	o := s.Add(node, kind, "")
	o.For = &other
	return o
}

// A Watcher describes the records of one table.
type Watcher struct {
	Table string
	// Omitted are the fields that the description leaves out.
	Omitted []Exemption
	// These are for tests, which pass records by pointer. Zero is an empty one.
	Zero     any
	Records  func(r kv.Reader) iter.Seq[any]
	Describe func(r kv.Reader, record any, s *Set)

	changed func(tx *kv.Tx, mark int, before, after *Set)
}

// An Exemption says why the audit log has no values of some tables or fields.
type Exemption struct {
	Reason string
	Names  []string
}

var (
	watchers []*Watcher
	ignored  []Exemption
)

// Watchers returns the watchers of all domains.
func Watchers() []*Watcher { return watchers }

// Ignored returns the tables that are not watched.
func Ignored() []Exemption { return ignored }

// Watch puts the changes of a table into the audit log. Call it at package level. describe must not add secrets. If
// a routine command or an expiry changes a described value, it must call Tx.RecordChanges. describe always reads
// the state after the command, even for the old version of a record, so anything that the record refers to may be
// gone.
func Watch[K kv.Key, V any](table *kv.Table[K, V], describe func(r kv.Reader, record *V, s *Set)) *Watcher {
	w := &Watcher{Table: table.Name(), Zero: new(V)}
	w.changed = func(tx *kv.Tx, mark int, before, after *Set) {
		for old, current := range table.ChangedSince(tx, mark) {
			if old != nil {
				describe(tx, old, before)
			}
			if current != nil {
				describe(tx, current, after)
			}
		}
	}
	w.Describe = func(r kv.Reader, record any, s *Set) { describe(r, record.(*V), s) }
	w.Records = func(r kv.Reader) iter.Seq[any] {
		return func(yield func(any) bool) {
			for record := range table.All(r) {
				if !yield(&record) {
					return
				}
			}
		}
	}
	watchers = append(watchers, w)
	return w
}

// Omit declares fields of the record that are left out. A name such as "billing.due" is a field of a
// field or of the elements of a list. It includes the fields inside it.
func (w *Watcher) Omit(reason string, fields ...string) *Watcher {
	w.Omitted = append(w.Omitted, Exemption{reason, fields})
	return w
}

// Common reasons to omit a field or to ignore a table.
const (
	// Traffic is the data of everyday use, which nobody configures.
	Traffic = "everyday traffic"
	// Derived is what the cluster works out or keeps for itself: counts, indexes and schedules.
	Derived = "derived from other data"
	// Secret must never be in the log.
	Secret = "secret"
	// InLine is data that the audit line already contains: its time, its principal, or its summary.
	InLine = "in the line or its summary"
)

// Ignore declares tables that are not watched. Call it at package level.
func Ignore(reason string, tables ...interface{ Name() string }) Exemption {
	e := Exemption{Reason: reason}
	for _, table := range tables {
		e.Names = append(e.Names, table.Name())
	}
	ignored = append(ignored, e)
	return e
}

// Changed describes the watched records that have changed since a mark. The order of the tables depends
// on the order in which the program initializes them, so the caller must sort what it stores.
func Changed(tx *kv.Tx, mark int) (before, after Set) {
	for _, w := range watchers {
		w.changed(tx, mark, &before, &after)
	}
	return before, after
}

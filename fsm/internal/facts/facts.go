// Package facts lets a domain say what its records mean to an auditor. When a command ends, package
// audit describes every watched record that it changed, before and after, and stores the differences.
// So no command has to report its own effects, including those of hooks and of commands that it runs.
//
// Audit lines are hashed. Once a format is released, a description may only gain fields that are empty
// in that format.
package facts

import (
	"acquired/fsm/kv"
	"acquired/fsm/path"
)

// Node is a node of the tree, like tree.Ref. A record may know only one of the two fields. The other is
// then looked up, among the nodes that the command named or changed if Path is empty.
type Node struct {
	Path path.Path
	Born uint64
}

// Cluster is the node of settings that apply to the whole cluster.
var Cluster = Node{Path: path.Root}

// At returns the node at a path.
func At(p path.Path) Node { return Node{Path: p} }

// WithID returns the node whose Born is id.
func WithID(id uint64) Node { return Node{Born: id} }

// Audience says who may see the changes of an object, apart from auditors. The numbers are stored.
type Audience uint8

const (
	// Readers have Read or Admin on the object's node.
	Readers Audience = iota
	// RelatedReaders have that on the object's node, or on one that it names.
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

// A Watcher describes the changed records of one table.
type Watcher func(tx *kv.Tx, mark int, before, after *Set)

var watchers []Watcher

// Watch puts the changes of a table into the audit log. Call it at package level. Describe must add no
// secret, and nothing that routine traffic changes. Its reader is the state after the command, also for
// an earlier record, so whatever the record refers to may be gone.
func Watch[K kv.Key, V any](table *kv.Table[K, V], describe func(r kv.Reader, record *V, s *Set)) Watcher {
	watcher := func(tx *kv.Tx, mark int, before, after *Set) {
		for old, current := range table.ChangedSince(tx, mark) {
			if old != nil {
				describe(tx, old, before)
			}
			if current != nil {
				describe(tx, current, after)
			}
		}
	}
	watchers = append(watchers, watcher)
	return watcher
}

// Changed describes the watched records that have changed since a mark. The order of the tables depends
// on the order in which the program initializes them, so the caller must sort what it stores.
func Changed(tx *kv.Tx, mark int) (before, after Set) {
	for _, watcher := range watchers {
		watcher(tx, mark, &before, &after)
	}
	return before, after
}

package kv

import (
	"encoding/binary"
	"sync/atomic"

	"github.com/google/btree"
)

// root is the in-memory part of a table in one version.
type root struct {
	tree  rowTree // nil for a stored table
	trie  trie    // for a hashed table, the same rows as in the tree
	stamp uint64  // see Table.Stamp
	// used is set if the table has had a record since the store was opened. Reads of an unused stored table,
	// such as those of a domain that nobody uses, skip the engine.
	used bool
	// past is set in the root of a PastView, which has no rows in memory.
	past *PastView
}

// rowTree and keyTree hide the types of B-trees. If a field or method that is reachable from Tx or Reader
// named such a type, every package that uses them would compile all of its methods again.
type (
	rowTree any
	keyTree any
)

func asRowTree(tree rowTree) *btree.BTreeG[row] { return tree.(*btree.BTreeG[row]) }

func asKeyTree(tree keyTree) *btree.BTreeG[string] { return tree.(*btree.BTreeG[string]) }

// row is a record of a resident table. The key has no prefix.
type row struct {
	// head is the key's first 8 bytes as a number. It decides most comparisons, without the cache miss of
	// reading the key itself.
	head  uint64
	key   string
	value any
}

func newRow(key string, value any) row {
	var head [8]byte
	copy(head[:], key)
	return row{head: binary.BigEndian.Uint64(head[:]), key: key, value: value}
}

func lessRow(a, b row) bool {
	if a.head != b.head {
		return a.head < b.head
	}
	return a.key < b.key
}

// lastStamp is the last stamp that this process has issued.
var lastStamp atomic.Uint64

func newStamp() uint64 { return lastStamp.Add(1) }

func newRoot(t *table) *root {
	r := &root{stamp: newStamp()}
	if t.resident() {
		r.tree = btree.NewG(treeDegree, lessRow)
	}
	return r
}

// set inserts or replaces the row, or deletes it if its value is nil, and returns the previous value. r derives
// from base, which is not modified. While the table is loading, set skips the trie, which fillTrie builds
// afterwards.
func (r *root) set(t *table, row row, base *root, loading bool) (before any) {
	if t.hash != nil && !loading {
		r.trie = r.trie.apply(t.hashRow(row), base.trie)
	}
	if row.value == nil {
		row, _ = asRowTree(r.tree).Delete(row)
	} else {
		row, _ = asRowTree(r.tree).ReplaceOrInsert(row)
	}
	return row.value
}

// fillTrie builds the trie from all rows of the tree at once, which is much faster than inserting them one by
// one.
func (r *root) fillTrie(t *table) {
	rows := make([]hashedRow, 0, asRowTree(r.tree).Len())
	asRowTree(r.tree).Ascend(func(row row) bool {
		rows = append(rows, t.hashRow(row))
		return true
	})
	r.trie = buildTrie(rows, 0)
}

func (t *table) hashRow(r row) hashedRow {
	text := r.key[:len(r.key)-1] // without the final zero byte
	return hashedRow{hash: t.hash(text), key: text, value: r.value}
}

// get returns the value at a full key of a resident table, or nil. If the table uses InCells, the value is the
// cell.
func (r *root) get(t *table, key string) any {
	key = key[len(t.prefix):]
	if t.hash != nil && !r.trie.isEmpty() { // the trie is empty while the table is loading
		return r.find(t, key[:len(key)-1])
	}
	found, _ := asRowTree(r.tree).Get(newRow(key, nil))
	return found.value
}

// find returns the value at a key of a hashed table, or nil.
func (r *root) find(t *table, text string) any {
	if r.past != nil {
		return r.past.find(t, text)
	}
	return r.trie.get(t.hash(text), text)
}

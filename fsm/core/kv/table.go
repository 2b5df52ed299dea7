package kv

import (
	"bytes"
	"fmt"
	"iter"
	"sync/atomic"
)

// Go compiles every method of Table and Index twice for each record type, in each package that uses
// the table, whether or not the method is called. So these methods only convert types, and table and
// index do the work. The go:noinline directives in this package keep the compiler from copying that
// work, or a closure, into each of the hundreds of instances.

// Table is a typed, ordered set of records. Each record's key is derived from its fields.
type Table[K Key, V any] struct {
	t *table
	// text converts a key to a string. It is nil unless the table is hashed.
	text func(K) string
}

// table is the untyped implementation of Table. It holds records as pointers to V, which readers share,
// so a stored record must never be modified.
type table struct {
	name   string
	slot   int // the table's position in version.roots; never stored
	prefix []byte
	kind   Kind
	// memoryOnly tables are not written to the engine, but rebuilt when a store is opened.
	memoryOnly bool
	isIndex    bool
	// uncounted is set for a search index, whose writes cost no work.
	uncounted bool
	// since is set by Since. formatOf and newestFormat are set by HoldsFormat.
	since        uint32
	formatOf     func(record any) uint32
	newestFormat uint32
	// weight is set by Weighed, and may be nil.
	weight func(record any) int
	// place is set by HeldBy, and may be nil.
	place func(record any) any

	// appendKey appends the key of a record, without the prefix.
	appendKey func(b []byte, record any) []byte
	append    func(b []byte, v any) []byte
	decode    func(b []byte) (any, error)
	// mark encodes a record with type markers, for Row.Values. It is nil for a table without a layout.
	mark func(record any) []byte
	// cells is set by InCells: the tree then holds cells, which hold the records.
	cells bool
	// hash hashes a key. It is nil unless the table is hashed.
	hash func(key string) uint64
	// queue is set by Table.Queue.
	queue bool
	// filtered is set if the store keeps a filter that rules out missing keys. If newest is not zero,
	// the filter only needs to cover that many of the newest keys.
	filtered bool
	newest   int
	// indexes are updated on every change.
	indexes       []*index
	searchIndexes []*searchIndex
	// triggers run after the indexes are updated.
	triggers []trigger
	// history is nil unless the table keeps history.
	history *tableHistory
}

// slots assigns each table in the process a unique slot.
var slots atomic.Int32

// NewTable declares a table in a schema. Never change its name, which is the prefix of its keys on disk.
func NewTable[K Key, V any](schema *Schema, name string, layout Layout[V], key func(V) K, kind Kind) *Table[K, V] {
	t := schema.newTable(name, kind)
	t.appendKey = func(b []byte, record any) []byte { return key(*record.(*V)).AppendKey(b) }
	t.append = func(b []byte, record any) []byte { return layout(record.(*V), Fields{b, writing}).b }
	t.mark = func(record any) []byte { return layout(record.(*V), Fields{mode: marking}).b }
	t.decode = func(b []byte) (any, error) {
		record := new(V)
		return record, layout(record, Fields{b, reading}).finish()
	}
	return &Table[K, V]{t: t}
}

// newTable adds a table to the schema. The caller sets how its records are encoded.
//
//go:noinline
func (s *Schema) newTable(name string, kind Kind) *table {
	t := &table{name: name, slot: int(slots.Add(1)) - 1, prefix: append([]byte(name), 0), kind: kind}
	s.tables = append(s.tables, t)
	return t
}

// TableNames returns the names of the schema's tables, without its indexes.
func (s *Schema) TableNames() (names []string) {
	for _, t := range s.tables {
		if !t.isIndex {
			names = append(names, t.name)
		}
	}
	return names
}

// HeldBy lets place allocate the table's records. Use it to put a record next to related data in memory,
// so that reading both costs one cache miss.
//
//go:noinline
func (t *Table[K, V]) HeldBy(place func(V) *V) *Table[K, V] {
	t.t.place = func(record any) any { return place(*record.(*V)) }
	return t
}

func (t *table) hold(record any) any {
	if t.place != nil {
		return t.place(record)
	}
	return record
}

// TextKey is a string key without zero bytes. Like StringKey, it must encode as the string followed by a
// zero byte.
type TextKey interface {
	~string
	Key
}

// NewHashed is like NewTable, but declares a hashed table, which is always resident. It panics if K is
// not encoded as TextKey requires.
func NewHashed[K TextKey, V any](schema *Schema, name string, layout Layout[V], key func(V) K, kind Kind) *Table[K, V] {
	return newHashed(schema, name, layout, key, kind, hashString)
}

func newHashed[K TextKey, V any](
	schema *Schema, name string, layout Layout[V], key func(V) K, kind Kind, hash func(string) uint64,
) *Table[K, V] {
	mustBeText(name, K("k"))
	t := NewTable(schema, name, layout, key, kind|Resident)
	t.t.hash = hash
	t.text = func(k K) string { return string(k) }
	return t
}

// mustBeText checks how a key type encodes the string "k".
func mustBeText(name string, k Key) {
	if key := k.AppendKey(nil); string(key) != "k\x00" {
		panic(fmt.Sprintf("state: table %s: a hashed table needs keys like StringKey, %q is another", name, key))
	}
}

// compareTables orders tables as their keys are ordered.
func compareTables(a, b *table) int { return bytes.Compare(a.prefix, b.prefix) }

func (t *table) resident() bool { return t.kind&Resident != 0 }

// inStateHash reports whether the state hash covers the table.
func (t *table) inStateHash() bool { return t.kind&Bookkeeping == 0 }

// mustDecode decodes a stored record, and panics if it is corrupt.
func (t *table) mustDecode(key, value []byte) any {
	v, err := t.decode(value)
	if err != nil {
		panic(fmt.Sprintf("state: table %s: key %q: %v", t.name, key, err))
	}
	return t.hold(v)
}

// end returns the exclusive upper bound of the table's keys.
func (t *table) end() []byte {
	end := append([]byte(nil), t.prefix...)
	end[len(end)-1] = 1
	return end
}

// keyBufferSize is a buffer size that fits most keys.
const keyBufferSize = 96

// newKey returns a copy of the prefix, to append a key to.
//
//go:noinline
func (t *table) newKey() []byte { return append([]byte(nil), t.prefix...) }

// temporaryKey is like newKey, but uses the reader's buffer. The result is valid until the next key is
// built.
//
//go:noinline
func (t *table) temporaryKey(r Reader) []byte { return append(r.keyBuffer(), t.prefix...) }

// Get returns a copy of the record with the given key.
func (t *Table[K, V]) Get(r Reader, k K) (v V, ok bool) {
	p := t.Ref(r, k)
	if p == nil {
		return v, false
	}
	return *p, true
}

// Ref is like Get, but avoids the copy: it returns a pointer to the record, or nil. The caller must not
// modify the record, and later writes do not affect it. Ref does not allocate for a hashed table. For a
// stored table, it decodes the record on each call.
func (t *Table[K, V]) Ref(r Reader, k K) *V {
	var found any
	if t.text != nil {
		found = t.t.findHashed(r, t.text(k))
	} else {
		found = r.value(t.t, k.AppendKey(t.t.temporaryKey(r)))
	}
	record, _ := found.(*V)
	return record
}

func (t *table) findHashed(r Reader, text string) any {
	if t.isTooNew(r) {
		return nil
	}
	r.readSet().noteText(t, text)
	found := r.root(t).find(t, text)
	t.chargeResident(r.meter(), costHashedRead, found)
	return found
}

// Refs looks up two keys of a hashed table, faster than two calls of Ref.
func (t *Table[K, V]) Refs(r Reader, k1, k2 K) (v1, v2 *V) {
	found1, found2 := t.t.findBothHashed(r, t.text(k1), t.text(k2))
	v1, _ = found1.(*V)
	v2, _ = found2.(*V)
	return v1, v2
}

func (t *table) findBothHashed(r Reader, text1, text2 string) (found1, found2 any) {
	if t.isTooNew(r) {
		return nil, nil
	}
	root := r.root(t)
	if root.past != nil || r.readSet() != nil {
		return t.findHashed(r, text1), t.findHashed(r, text2)
	}
	found1, found2 = root.trie.getBoth(t.hash(text1), text1, t.hash(text2), text2)
	t.chargeResident(r.meter(), costHashedRead, found1)
	t.chargeResident(r.meter(), costHashedRead, found2)
	return found1, found2
}

// Stamp returns a non-zero version number of the table, for validating caches: readers with equal stamps
// see equal records. Every write and every rollback produces a new stamp. Stamps are local to the
// process, and must never be stored.
func (t *Table[K, V]) Stamp(r Reader) uint64 { return t.t.stamp(r) }

func (t *table) stamp(r Reader) uint64 {
	r.readSet().noteTable(t)
	return r.root(t).stamp
}

// Empty reports whether a resident table has no records, and costs no work. It is false in the past.
func (t *Table[K, V]) Empty(r Reader) bool { return t.t.empty(r) }

func (t *table) empty(r Reader) bool {
	root := r.root(t)
	if root == nil { // the store was opened without the table's schema
		return true
	}
	r.readSet().noteTable(t)
	return root.tree != nil && asRowTree(root.tree).Len() == 0
}

// All returns every record in key order.
func (t *Table[K, V]) All(r Reader) iter.Seq[V] {
	return values[V](t.t.scan(r, nil, nil, false))
}

// Backward returns every record in reverse key order.
func (t *Table[K, V]) Backward(r Reader) iter.Seq[V] {
	return values[V](t.t.scan(r, nil, nil, true))
}

// Before returns the records with key < k, in reverse key order.
func (t *Table[K, V]) Before(r Reader, k K) iter.Seq[V] {
	return values[V](t.t.scan(r, nil, k.AppendKey(t.t.newKey()), true))
}

// From returns the records with key >= k, in key order.
func (t *Table[K, V]) From(r Reader, k K) iter.Seq[V] {
	return values[V](t.t.scan(r, k.AppendKey(t.t.newKey()), nil, false))
}

// Between returns the records with from <= key < to, in key order. It is cheaper than From in a
// transaction that has changed many keys.
func (t *Table[K, V]) Between(r Reader, from, to K) iter.Seq[V] {
	return values[V](t.t.scan(r, from.AppendKey(t.t.newKey()), to.AppendKey(t.t.newKey()), false))
}

// scan returns the rows between two full keys. A nil key stands for that end of the table.
func (t *table) scan(r Reader, from, to []byte, backward bool) func(yield func(key []byte, value any) bool) {
	if from == nil {
		from = t.prefix
	}
	if to == nil {
		to = t.end()
	}
	return r.rows(t, from, to, backward)
}

//go:noinline
func values[V any](rows func(yield func(key []byte, value any) bool)) iter.Seq[V] {
	return func(yield func(V) bool) {
		rows(func(_ []byte, value any) bool { return yield(*value.(*V)) })
	}
}

// Put inserts or replaces a record.
func (t *Table[K, V]) Put(tx *Tx, v V) {
	t.t.put(tx, &v)
}

func (t *table) put(tx *Tx, record any) {
	if t.isTooNew(tx) {
		return
	}
	key := t.fullKey(tx, record)
	var before any
	if !t.resident() {
		before = tx.value(t, key)
	}
	tx.change(t, string(key), before, t.hold(record))
}

// Insert is like Put, but skips looking up the old record. The caller must know that the key is unused,
// for example because it comes from NewID.
func (t *Table[K, V]) Insert(tx *Tx, v V) {
	t.t.insert(tx, &v)
}

func (t *table) insert(tx *Tx, record any) {
	if t.isTooNew(tx) {
		return
	}
	tx.change(t, string(t.fullKey(tx, record)), nil, t.hold(record))
}

// Delete removes the record with the given key, if there is one.
func (t *Table[K, V]) Delete(tx *Tx, k K) {
	t.t.delete(tx, k.AppendKey(t.t.newKey()))
}

func (t *table) delete(tx *Tx, key []byte) {
	before := tx.value(t, key)
	if before == nil {
		return
	}
	tx.change(t, string(key), before, nil)
}

// fullKey returns a record's key with the table's prefix. The result is valid until the next key is
// built.
func (t *table) fullKey(tx *Tx, record any) []byte {
	tx.scratch = t.appendKey(append(tx.scratch[:0], t.prefix...), record)
	return tx.scratch
}

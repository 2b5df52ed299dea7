package kv

import (
	"bytes"
	"fmt"
	"iter"
)

// Index is a secondary index, which finds a table's records by a term instead of their key. It is updated
// automatically. The index of a resident table exists only in memory, and is rebuilt when a store is opened.
type Index[I Key, V any] struct {
	x *index
	// text converts a term to a string. It is nil unless the index is hashed.
	text func(I) string
}

// index is the untyped implementation of Index.
type index struct {
	// primary is the table of the records, and t is the table of the index entries.
	primary, t *table
	// In a unique index, an entry's value is the record's key. In other indexes, the record's key follows the
	// term in the entry's key.
	unique bool
	// emptyValue is the value of all entries of a non-unique index.
	emptyValue *cell
	// visitEntries passes each term of a record to the visitor.
	visitEntries func(record any, v entryVisitor)
	// sameTerms reports whether both records have the same terms, so that the index needs no update. That is
	// the common case: balances change far more often than paths.
	sameTerms func(tx *Tx, before, after any) bool
}

// NewUnique declares an index in which each term belongs to at most one record. A duplicate term violates an
// invariant. For a resident table it stops the node, but for a stored table it is not detected, so check with
// Find before putting a record.
func NewUnique[I Key, K Key, V any](schema *Schema, of *Table[K, V], name string, term func(V) I) *Index[I, V] {
	x := schema.newIndex(of.t, name)
	x.unique = true
	x.visitEntries = func(record any, v entryVisitor) {
		v.finishKey(term(*record.(*V)).AppendKey(v.startKey()))
	}
	x.sameTerms = func(tx *Tx, before, after any) bool {
		first := term(*before.(*V)).AppendKey(tx.scratch[:0])
		tx.scratch = term(*after.(*V)).AppendKey(first)
		return bytes.Equal(first, tx.scratch[len(first):])
	}
	return &Index[I, V]{x: x}
}

// NewHashedUnique is like NewUnique, but finds terms by their hash. The table must be resident.
func NewHashedUnique[I TextKey, K Key, V any](schema *Schema, of *Table[K, V], name string, term func(V) I) *Index[I, V] {
	typed := NewUnique(schema, of, name, term)
	mustBeText(name, I("k"))
	typed.text = func(term I) string { return string(term) }
	typed.x.t.hash = hashString
	typed.x.sameTerms = func(_ *Tx, before, after any) bool { return term(*before.(*V)) == term(*after.(*V)) }
	return typed
}

// NewIndex declares a non-unique index. The terms function calls add with each of a record's terms.
func NewIndex[I Key, K Key, V any](schema *Schema, of *Table[K, V], name string, terms func(v V, add func(I))) *Index[I, V] {
	x := schema.newIndex(of.t, name)
	x.visitEntries = func(record any, v entryVisitor) {
		terms(*record.(*V), func(term I) { v.finishKey(term.AppendKey(v.startKey())) })
	}
	x.sameTerms = func(tx *Tx, before, after any) bool {
		tx.scratch = tx.scratch[:0]
		appendTerm := func(term I) { tx.scratch = term.AppendKey(tx.scratch) }
		terms(*before.(*V), appendTerm)
		boundary := len(tx.scratch)
		terms(*after.(*V), appendTerm)
		return bytes.Equal(tx.scratch[:boundary], tx.scratch[boundary:])
	}
	return &Index[I, V]{x: x}
}

// newIndex adds an index to the schema and to its table. The caller sets how terms are found.
func (s *Schema) newIndex(primary *table, name string) *index {
	// The state hash omits the index, which is derived from the records.
	t := s.newTable(name, primary.kind|Bookkeeping)
	t.append = func(b []byte, v any) []byte { return append(b, v.(*cell).key[len(primary.prefix):]...) }
	t.decode = func(b []byte) (any, error) { return &cell{key: string(primary.prefix) + string(b)}, nil }
	t.memoryOnly = t.resident()
	t.isIndex = true
	t.since = primary.since
	x := &index{primary: primary, t: t, emptyValue: &cell{key: string(primary.prefix)}}
	primary.indexes = append(primary.indexes, x)
	return x
}

// An entryVisitor builds the full keys of one record's index entries, and calls visit with each. It is
// a struct because a closure would be allocated for every change.
type entryVisitor struct {
	index     *index
	tx        *Tx
	recordKey string
	// buffer holds an entry's key until the next is built.
	buffer *[]byte
	visit  func(x *index, tx *Tx, entryKey []byte, recordKey string)
}

// startKey returns the start of an entry's key. The caller appends a term, and calls finishKey.
func (v entryVisitor) startKey() []byte { return append((*v.buffer)[:0], v.index.t.prefix...) }

func (v entryVisitor) finishKey(key []byte) {
	if !v.index.unique {
		key = append(key, v.recordKey[len(v.index.primary.prefix):]...)
	}
	*v.buffer = key
	v.visit(v.index, v.tx, key, v.recordKey)
}

// update replaces the entries of a changed record. before is nil for an insert, and after for a delete.
func (x *index) update(tx *Tx, key string, before, after any) {
	if before != nil && after != nil && x.sameTerms(tx, before, after) {
		return
	}
	visitor := entryVisitor{index: x, tx: tx, recordKey: key, buffer: &tx.scratch}
	if before != nil {
		tx.startLinking(x.t)
		visitor.visit = (*index).removeEntry
		x.visitEntries(before, visitor)
	}
	if after != nil {
		visitor.visit = (*index).addEntry
		x.visitEntries(after, visitor)
	}
}

// removeEntry does not read the entry: it exists, and the state hash does not need its value.
func (x *index) removeEntry(tx *Tx, entryKey []byte, _ string) {
	tx.change(x.t, string(entryKey), x.emptyValue, nil)
}

func (x *index) addEntry(tx *Tx, entryKey []byte, recordKey string) {
	if x.unique && x.t.resident() && tx.value(x.t, entryKey) != nil {
		panic(fmt.Sprintf("state: index %s: two records at %q", x.t.name, entryKey))
	}
	var target *cell
	switch {
	case !x.unique:
		target = x.emptyValue
	case x.primary.cells:
		target = tx.root(x.primary).get(x.primary, recordKey).(*cell)
	default:
		target = &cell{key: recordKey}
	}
	tx.change(x.t, string(entryKey), nil, target)
}

// Empty reports whether the index of a resident table has no entries.
func (x *Index[I, V]) Empty(r Reader) bool {
	return x.x.t.empty(r)
}

// Find returns the record with the term. The index must be unique.
func (x *Index[I, V]) Find(r Reader, term I) (v V, ok bool) {
	c := x.find(r, term)
	if c == nil {
		return v, false
	}
	return *x.x.recordAt(r, c).(*V), true
}

// find returns the cell of the record with the term, or nil.
func (x *Index[I, V]) find(r Reader, term I) *cell {
	var found any
	if x.text != nil {
		found = x.x.findHashed(r, x.text(term))
	} else {
		found = r.value(x.x.t, term.AppendKey(x.x.t.temporaryKey(r)))
	}
	c, _ := found.(*cell)
	return c
}

func (x *index) findHashed(r Reader, text string) any {
	if x.t.isTooNew(r) {
		return nil
	}
	r.readSet().noteText(x.t, text)
	r.meter().Charge(costHashedRead)
	return r.root(x.t).find(x.t, text)
}

// recordAt returns the record that an entry of a unique index points to.
func (x *index) recordAt(r Reader, c *cell) any {
	if x.primary.cells {
		r.readSet().noteCell(x.primary, c)
		return r.recordIn(c)
	}
	return x.record(r, []byte(c.key))
}

func (x *index) record(r Reader, key []byte) any {
	v := r.value(x.primary, key)
	if v == nil {
		panic(fmt.Sprintf("state: index %s leads to %q, which does not exist", x.t.name, key))
	}
	return v
}

// Scan returns the records with the term, in key order or backward. The index must not be unique. If after is
// not nil, the scan resumes after the record with that key.
func (x *Index[I, V]) Scan(r Reader, term I, after Key, backward bool) iter.Seq[V] {
	return indexValues[V](x.x.scanTerm(r, term.AppendKey(x.x.t.newKey()), after, backward))
}

func (x *index) scanTerm(r Reader, prefix []byte, after Key, backward bool) indexScan {
	scan := indexScan{
		index:        x,
		reader:       r,
		from:         prefix,
		to:           prefixEnd(prefix),
		prefixLength: len(prefix),
		match:        wholeTerm,
		backward:     backward,
	}
	if after != nil {
		afterKey := after.AppendKey(append([]byte(nil), prefix...))
		if backward {
			scan.to = afterKey
		} else {
			scan.from = append(afterKey, 0)
		}
	}
	return scan
}

// WithPrefix returns the records of a unique index whose terms begin with the prefix, in the order of
// their terms.
func (x *Index[I, V]) WithPrefix(r Reader, prefix Key) iter.Seq[V] {
	return indexValues[V](x.x.scanPrefix(r, prefix, uniquePrefix))
}

// WithTextPrefix is like WithPrefix, for a non-unique index. Its terms must end with a StringKey, and the
// prefix must end within that string.
func (x *Index[I, V]) WithTextPrefix(r Reader, prefix Key) iter.Seq[V] {
	return indexValues[V](x.x.scanPrefix(r, prefix, textPrefix))
}

// TextsAfter returns what follows the prefix in each term that WithTextPrefix would visit. It reads one
// entry for each term, and no record.
func (x *Index[I, V]) TextsAfter(r Reader, prefix Key) iter.Seq[string] {
	return x.x.textsAfter(r, prefix.AppendKey(x.x.t.newKey()))
}

func (x *index) textsAfter(r Reader, prefix []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		from, to := prefix, prefixEnd(prefix)
		for {
			key := x.firstKey(r, from, to)
			if key == nil {
				return
			}
			text, _, _ := bytes.Cut(key[len(prefix):], []byte{0})
			if !yield(string(text)) {
				return
			}
			from = prefixEnd(key[:len(prefix)+len(text)+1])
		}
	}
}

// TermStarts returns the different starts of the encoded terms, in order. length returns how many bytes of an
// entry's key are its start. TermStarts reads one entry for each, and no record.
func (x *Index[I, V]) TermStarts(r Reader, length func(key []byte) int) iter.Seq[[]byte] {
	return x.x.termStarts(r, length)
}

func (x *index) termStarts(r Reader, length func(key []byte) int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		offset := len(x.t.prefix)
		for key := x.firstKey(r, x.t.prefix, x.t.end()); key != nil; key = x.firstKey(r, prefixEnd(key), x.t.end()) {
			key = key[:offset+length(key[offset:])]
			if !yield(key[offset:]) {
				return
			}
		}
	}
}

// firstKey returns the key of the first entry in a range, or nil.
func (x *index) firstKey(r Reader, from, to []byte) []byte {
	for key := range r.rows(x.t, from, to, false) {
		return bytes.Clone(key)
	}
	return nil
}

func (x *index) scanPrefix(r Reader, prefix Key, match termMatch) indexScan {
	from := prefix.AppendKey(x.t.newKey())
	return indexScan{index: x, reader: r, from: from, to: prefixEnd(from), prefixLength: len(from), match: match}
}

// An indexScan is a range of entries whose keys share a prefix. Nothing is read or charged until
// its rows are requested.
type indexScan struct {
	index        *index
	reader       Reader
	from, to     []byte
	prefixLength int
	match        termMatch
	backward     bool
}

// termMatch says what the prefix of a scan covers, and so where an entry has the key of its record.
type termMatch uint8

const (
	wholeTerm    termMatch = iota // the key follows the prefix
	textPrefix                    // the key follows the next zero byte
	uniquePrefix                  // the key is the entry's value
)

//go:noinline
func indexValues[V any](scan indexScan) iter.Seq[V] {
	return func(yield func(V) bool) {
		rows := scan.reader.rows(scan.index.t, scan.from, scan.to, scan.backward)
		rows(func(key []byte, entry any) bool { return yield(*scan.record(key, entry).(*V)) })
	}
}

// record returns the record that an entry points to.
func (s indexScan) record(entryKey []byte, entry any) any {
	if s.match == uniquePrefix {
		return s.index.record(s.reader, []byte(entry.(*cell).key))
	}
	key := entryKey[s.prefixLength:]
	if s.match == textPrefix {
		_, key, _ = bytes.Cut(key, []byte{0})
	}
	fullKey := append(make([]byte, 0, keyBufferSize), s.index.primary.prefix...)
	return s.index.record(s.reader, append(fullKey, key...))
}

// prefixEnd returns the smallest key that is greater than all keys with the prefix.
func prefixEnd(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		end[i]++
		if end[i] != 0 {
			return end[:i+1]
		}
	}
	panic("state: no key is behind this prefix")
}

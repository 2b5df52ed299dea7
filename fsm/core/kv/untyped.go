package kv

import (
	"iter"
	"slices"
)

// AnyTable is an untyped table, for code that handles the records of all tables.
type AnyTable struct{ t *table }

// Tables returns the schema's tables that have a layout, which leaves out indexes and the undo log.
func (s *Schema) Tables() (all []AnyTable) {
	for _, t := range s.tables {
		if t.mark != nil {
			all = append(all, AnyTable{t})
		}
	}
	return all
}

// Untyped returns the table without its types.
func (t *Table[K, V]) Untyped() AnyTable { return AnyTable{t.t} }

// Name returns the name of the table.
func (t AnyTable) Name() string { return t.t.name }

// IsEmpty reports whether a resident table has no records. It counts no work.
func (t AnyTable) IsEmpty(r Reader) bool {
	r.readSet().noteTable(t.t)
	return asRowTree(r.root(t.t).tree).Len() == 0
}

// Rows returns the records in the order of their keys, beginning at a key.
func (t AnyTable) Rows(r Reader, from RawKey) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		rows := t.t.scan(r, append(t.t.newKey(), from...), nil, false)
		rows(func(_ []byte, record any) bool { return yield(Row{t.t, record}) })
	}
}

// Row is a record of any table.
type Row struct {
	t *table
	// Record points to the record. It may only be modified in a row that Copy returned.
	Record any
}

// Table returns the name of the row's table.
func (r Row) Table() string { return r.t.name }

// Key returns the row's key.
func (r Row) Key() RawKey { return RawKey(r.t.appendKey(nil, r.Record)) }

func (r Row) fullKey() []byte { return r.t.appendKey(r.t.newKey(), r.Record) }

// Append appends the encoded record to b.
func (r Row) Append(b []byte) []byte { return r.t.append(b, r.Record) }

// Copy returns a row that shares no memory with r.
func (r Row) Copy() Row { return Row{r.t, r.t.mustDecode(nil, r.Append(nil))} }

// Stored returns the row that a reader has under the key of r.
func (r Row) Stored(in Reader) (stored Row, ok bool) {
	record := in.value(r.t, r.fullKey())
	return Row{r.t, record}, record != nil
}

// Put is Table.Put.
func (r Row) Put(tx *Tx) { r.t.put(tx, r.Record) }

// Delete is Table.Delete.
func (r Row) Delete(tx *Tx) { r.t.delete(tx, r.fullKey()) }

// BreaksUniqueIndex reports whether putting r in place of another row would give two records the same
// term in a unique index.
func (r Row) BreaksUniqueIndex(in Reader, replaced Row) bool {
	ownKeys := []string{string(r.fullKey()), string(replaced.fullKey())}
	for _, x := range r.t.indexes {
		if !x.unique {
			continue
		}
		holder, taken := in.value(x.t, []byte(r.entriesIn(x)[0])).(*cell)
		if taken && !slices.Contains(ownKeys, holder.key) {
			return true
		}
	}
	return false
}

// entriesIn returns the full keys of the row's entries in an index.
func (r Row) entriesIn(x *index) (keys []string) {
	collect := func(_ *index, _ *Tx, key []byte, _ string) { keys = append(keys, string(key)) }
	x.visitEntries(r.Record, entryVisitor{index: x, recordKey: string(r.fullKey()), buffer: new([]byte), visit: collect})
	return keys
}

// ValueKind says how a field is encoded.
type ValueKind uint8

// The kinds of values. Booleans and the lengths of lists are numbers.
const (
	NumberValue ValueKind = iota
	TextValue
	PathValue
	BytesValue
)

// Value is one field of a record. Text holds all kinds but NumberValue.
type Value struct {
	Kind   ValueKind
	Number uint64
	Text   string
}

// A type marker is a ValueKind with markBit set, followed by a zero byte. No shortest-form varint begins like
// that.
const markBit = 0x80

// withMarker returns the bytes encoded so far. In marking mode, it first appends the type marker for the string
// that follows.
func (f Fields) withMarker(kind ValueKind) []byte {
	if f.mode == marking {
		return append(f.b, markBit|byte(kind), 0)
	}
	return f.b
}

// Values returns the fields of the record, in the order of its layout.
func (r Row) Values() (values []Value) {
	f := Fields{r.t.mark(r.Record), reading}
	for len(f.b) > 0 {
		var v Value
		if f.b[0]&markBit != 0 && f.b[1] == 0 {
			v.Kind = ValueKind(f.b[0] &^ markBit)
			f.b = f.b[2:]
			f = f.Text(&v.Text)
		} else {
			f = f.Uint(&v.Number)
		}
		values = append(values, v)
	}
	return values
}

// WithValues returns a new row of the same table. The values must fit its layout.
func (r Row) WithValues(values []Value) Row {
	var b []byte
	for _, v := range values {
		if v.Kind == NumberValue {
			b = AppendUint(b, v.Number)
		} else {
			b = AppendString(b, v.Text)
		}
	}
	return Row{r.t, r.t.mustDecode(nil, b)}
}

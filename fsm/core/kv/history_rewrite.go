package kv

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"
	"strings"

	"acquired/fsm/core/path"
)

// The functions in this file read and rewrite the history itself, to erase personal data. The transaction must
// have no unsaved history, because an undo is relative to the record as it was last saved.

// PastRow is the version of a record before a change. Its Record is nil if the record did not exist, and for an
// index entry.
type PastRow struct {
	Row
	Until Moment
	// Position is the row's position in the order of PastRows.
	Position RawKey
}

// PastRows returns the earlier versions of all records, ordered by table, key and time, beginning at a
// position. The history may be rewritten during the iteration.
func (tx *Tx) PastRows(from RawKey) iter.Seq[PastRow] {
	return tx.pastRows(undoKeyPrefix(string(from)), undoRows.end())
}

// PastRows returns the earlier versions of the table's records whose keys have a prefix.
func (t AnyTable) PastRows(tx *Tx, prefix RawKey) iter.Seq[PastRow] {
	first := string(t.t.prefix) + string(prefix)
	return tx.pastRows(undoKeyPrefix(first), undoKeyPrefix(first+"\xff"))
}

// KeepsHistory reports whether the table has earlier versions of its records.
func (t AnyTable) KeepsHistory() bool { return t.t.history != nil }

func (tx *Tx) pastRows(from, to []byte) iter.Seq[PastRow] {
	return func(yield func(PastRow) bool) {
		var t *table
		changes := tx.Changes()
		for undoKey, value := range tx.rows(undoRows, from, to, false) {
			position := string(undoKey[len(undoRows.prefix):])
			key := position[:len(position)-momentSize]
			name, _, _ := strings.Cut(key, "\x00")
			if t == nil || t.name != name {
				t = tx.tableNamed(name)
			}
			past := PastRow{Row: Row{t: t}, Until: momentAtEnd(undoKey), Position: RawKey(position)}
			h := recordHistory{tx, t, key}
			u := *value.(*undo)
			switch {
			case t.isIndex: // an index entry has no record
			case u.needsLater() || tx.Changes() != changes:
				past.Record = h.decode(h.bytesAt(past.Until.Previous()))
			default:
				past.Record = h.decode(u.apply(nil, nil))
			}
			if !yield(past) {
				return
			}
		}
	}
}

func (tx *Tx) tableNamed(name string) *table {
	tables := tx.base.store.tables
	return tables[slices.IndexFunc(tables, func(t *table) bool { return t.name == name })]
}

func momentAtEnd(undoKey []byte) Moment {
	b := undoKey[len(undoKey)-momentSize:]
	return Moment{int64(binary.BigEndian.Uint64(b)), binary.BigEndian.Uint32(b[8:])}
}

// Since returns the moment at which the version began, or zero if that was before the history.
func (p PastRow) Since(tx *Tx) Moment {
	return recordHistory{tx, p.t, string(p.fullKey())}.changeBefore(p.Until)
}

// Rewrite replaces this version in the history with another row, which may have a different key.
func (p PastRow) Rewrite(tx *Tx, to Row) {
	since := p.Since(tx)
	p.setPast(tx, since, p.Until, false)
	to.setPast(tx, since, p.Until, true)
}

// Forget removes this version from the history, as if it had never existed.
func (p PastRow) Forget(tx *Tx) { p.setPast(tx, p.Since(tx), p.Until, false) }

// MovePast rewrites the history between two moments, so that the record keyed by the path from has the path to
// instead.
func (t AnyTable) MovePast(tx *Tx, from, to path.Path, since, until Moment) {
	if t.t.isTooNew(tx) {
		return
	}
	h := recordHistory{tx, t.t, string(from.AppendKey(t.t.newKey()))}
	for undoKey := range h.undosAfter(Moment{}) {
		if len(undoKey) != len(h.undoKey(until)) {
			return // the table's keys have more after the path
		}
		break
	}
	for since.Before(until) {
		began := h.changeBefore(until)
		if began.Before(since) {
			began = since
		}
		version := Row{t.t, h.decode(h.bytesAt(until.Previous()))}
		if version.Record != nil {
			version.setPast(tx, began, until, false)
			version.withPath(from, to).setPast(tx, began, until, true)
		}
		until = began
	}
}

// withPath returns a copy of the row in which every path field equal to from is replaced by to.
func (r Row) withPath(from, to path.Path) Row {
	values := r.Values()
	for i, v := range values {
		if v.Kind == PathValue && v.Text == string(from) {
			values[i].Text = string(to)
		}
	}
	return r.WithValues(values)
}

// setPast makes the row and its index entries present or absent between two changes.
func (r Row) setPast(tx *Tx, since, until Moment, present bool) {
	set := func(t *table, key string, record any) {
		if !present {
			record = nil
		}
		recordHistory{tx, t, key}.set(since, until, t.history.encode(record))
	}
	recordKey := string(r.fullKey())
	set(r.t, recordKey, r.Record)
	for _, x := range r.t.indexes {
		if x.t.history == nil {
			continue
		}
		entry := x.emptyValue
		if x.unique {
			entry = &cell{key: recordKey}
		}
		for _, key := range r.entriesIn(x) {
			set(x.t, key, entry)
		}
	}
}

// recordHistory reads and rewrites the undo rows of one full key.
type recordHistory struct {
	tx  *Tx
	t   *table
	key string
}

func (h recordHistory) undoKey(m Moment) []byte { return m.AppendKey(undoKeyPrefix(h.key)) }

// undosAfter returns the undo rows of the changes after a moment.
func (h recordHistory) undosAfter(m Moment) iter.Seq2[[]byte, any] {
	return h.tx.rows(undoRows, append(h.undoKey(m), 0), append(undoKeyPrefix(h.key), 0xff), false)
}

// bytesAt returns the encoded record as of a moment, or nil if it did not exist.
func (h recordHistory) bytesAt(m Moment) (record []byte) {
	var undos []undo
	needsPresent := true
	for _, value := range h.undosAfter(m) {
		u := *value.(*undo)
		undos = append(undos, u)
		if !u.needsLater() {
			needsPresent = false
			break
		}
	}
	if needsPresent {
		record = h.t.history.encode(h.tx.value(h.t, []byte(h.key)))
	}
	for _, u := range slices.Backward(undos) {
		record = u.apply(nil, record)
	}
	h.tx.work.Charge(len(record) / bytesPerReadUnit)
	return record
}

// changeBefore returns the moment of the last change before m, or zero.
func (h recordHistory) changeBefore(m Moment) Moment {
	for undoKey := range h.tx.rows(undoRows, undoKeyPrefix(h.key), h.undoKey(m), true) {
		return momentAtEnd(undoKey)
	}
	return Moment{}
}

func (h recordHistory) decode(encoded []byte) any {
	if encoded == nil {
		return nil
	}
	return h.t.mustDecode([]byte(h.key), encoded)
}

// set replaces the record's value between two moments, and leaves it unchanged at all other times.
func (h recordHistory) set(since, until Moment, record []byte) {
	later := h.bytesAt(until)
	if since != (Moment{}) {
		h.setChange(since, h.bytesAt(since.Previous()), record)
	}
	for undoKey := range h.undosAfter(since) {
		between := momentAtEnd(undoKey)
		if !between.Before(until) {
			break
		}
		h.setChange(between, record, record)
	}
	h.setChange(until, record, later)
}

// setChange stores the change at a moment, or deletes it if it changes nothing.
func (h recordHistory) setChange(m Moment, before, after []byte) {
	undoKey := h.undoKey(m)
	stored := h.tx.value(undoRows, undoKey)
	differs := (before == nil) != (after == nil) || !bytes.Equal(before, after)
	switch {
	case differs:
		h.tx.change(undoRows, string(undoKey), stored, new(wholeUndo(before)))
		if stored == nil {
			h.addToChangeSet(m)
		}
	case stored != nil:
		h.tx.change(undoRows, string(undoKey), stored, nil)
		h.removeFromChangeSet(m)
	}
}

func (h recordHistory) partsAt(m Moment) iter.Seq[changeSet] {
	return changeSets.Between(h.tx, changeKey{moment: m}, changeKey{moment: Moment{m.Time, m.Step + 1}})
}

func (h recordHistory) addToChangeSet(m Moment) {
	target := changeSet{changeKey: changeKey{moment: m}}
	for part := range h.partsAt(m) {
		if len(part.keys) < keysPerPart {
			target = part
			break
		}
		target.part = part.part + 1
	}
	target.keys = append(slices.Clone(target.keys), h.key)
	changeSets.Put(h.tx, target)
}

func (h recordHistory) removeFromChangeSet(m Moment) {
	for part := range h.partsAt(m) {
		if i := slices.Index(part.keys, h.key); i >= 0 {
			part.keys = slices.Delete(slices.Clone(part.keys), i, i+1)
			changeSets.Put(h.tx, part)
			return
		}
	}
}

// CauseIn returns the cause in a record of HistorySchema, and nil for any other record.
func CauseIn(record any) *Cause {
	if set, ok := record.(*changeSet); ok {
		return &set.cause
	}
	return nil
}

package kv

import (
	"bytes"
	"cmp"
	"hash/crc32"
	"math"
	"slices"

	"acquired/fsm/core/path"
)

// History is an undo log. For each change to a table that keeps history, it stores a row that restores the
// previous record. A record without such rows has not changed, so history needs no initial copy of the state,
// and its oldest rows can be deleted at any time.

// HistorySchema has the tables of the history. A store needs it if it saves or reads history.
var HistorySchema Schema

// A Moment is a position in the history. Step numbers the changes that have the same log time, from 1.
type Moment struct {
	Time int64
	Step uint32
}

// EndOf returns the moment after all changes of a log time.
func EndOf(time int64) Moment { return Moment{time, math.MaxUint32} }

// Before reports whether m is earlier than other.
func (m Moment) Before(other Moment) bool {
	return m.Time < other.Time || (m.Time == other.Time && m.Step < other.Step)
}

// Previous returns the moment just before m, which must be that of a change.
func (m Moment) Previous() Moment { return Moment{m.Time, m.Step - 1} }

// Fields is the moment's [Layout].
func (m *Moment) Fields(f Fields) Fields { return f.Int(&m.Time).Uint32(&m.Step) }

const momentSize = 8 + 4

// AppendKey implements Key.
func (m Moment) AppendKey(b []byte) []byte {
	return AppendUint32Key(AppendUint64Key(b, uint64(m.Time)), m.Step)
}

// A Cause says who made a change, and how.
type Cause struct {
	Index   uint64
	Command string
	By      path.Path
	// Request is the id of the approved request, and AskedBy is the requester.
	Request string
	AskedBy path.Path
	// Source is the name of the identity source.
	Source string
}

func (c *Cause) fields(f Fields) Fields {
	return f.Uint(&c.Index).Text(&c.Command).Path(&c.By).Text(&c.Request).Path(&c.AskedBy).Text(&c.Source)
}

// SetCause attributes the following changes to c, or to the command itself if c is nil. It returns the previous
// cause. SaveHistory fills in Index, Command and, if it is empty, By. The state must be consistent whenever the
// cause changes, because it can later be read as of that moment.
func (tx *Tx) SetCause(c *Cause) (previous *Cause) {
	previous, tx.cause = tx.cause, c
	return previous
}

// History configures the history of a table. The zero value keeps whole records.
type History[V any] struct {
	// Reduce returns the part of a record that is kept, which must include its key and the terms of
	// the indexes that keep history. Saved history depends on it, so never change what it keeps.
	Reduce func(V) V
	// Boundary returns the next log time after now at which a record starts or stops having an effect.
	Boundary func(record *V, now int64) (at int64, ok bool)
	// Since is the first format in which changes are kept: see Tx.SetHistoryFormat.
	Since uint32
}

// tableHistory is History without its type.
type tableHistory struct {
	since    uint32
	append   func(b []byte, record any) []byte
	boundary func(record any, now int64) (at int64, ok bool)
}

// KeepHistory makes the table readable in a Past. Call it at package level. If a table starts to keep history
// in a later format, it appears unchanged before then.
func (t *Table[K, V]) KeepHistory(h History[V]) *Table[K, V] {
	history := t.t.keepHistory()
	history.since = h.Since
	if h.Reduce != nil {
		history.append = func(b []byte, record any) []byte { return t.t.append(b, new(h.Reduce(*record.(*V)))) }
	}
	if h.Boundary != nil {
		history.boundary = func(record any, now int64) (int64, bool) { return h.Boundary(record.(*V), now) }
	}
	return t
}

//go:noinline
func (t *table) keepHistory() *tableHistory {
	if t.cells {
		panic("state: table " + t.name + " is in cells, and cannot keep history")
	}
	t.history = &tableHistory{append: t.append}
	return t.history
}

// KeepHistory makes the index readable in a Past. Its table must keep history too.
func (x *Index[I, V]) KeepHistory() *Index[I, V] {
	x.x.keepHistory()
	return x
}

//go:noinline
func (x *index) keepHistory() {
	if x.unique && !x.t.resident() { // its deletions do not record the old value
		panic("state: index " + x.t.name + " is unique and stored, and cannot keep history")
	}
	x.t.keepHistory()
}

// encode returns the part of a record that history keeps, encoded. It returns nil only for a nil record.
func (h *tableHistory) encode(record any) []byte {
	if record == nil {
		return nil
	}
	return h.append([]byte{}, record)
}

// undoRows has an undo for each changed record, under the record's full key followed by the moment.
var undoRows = newUndoTable()

func newUndoTable() *table {
	t := HistorySchema.newTable("history/undo", Bookkeeping)
	t.append = func(b []byte, v any) []byte { return append(b, *v.(*undo)...) }
	t.decode = func(b []byte) (any, error) { return new(undo(bytes.Clone(b))), nil }
	return t
}

// undoKeyPrefix returns the prefix of the undo rows of a full key.
func undoKeyPrefix(key string) []byte {
	b := make([]byte, 0, len(undoRows.prefix)+len(key)+momentSize+1)
	return append(append(b, undoRows.prefix...), key...)
}

// changeSet lists the records that changed at one moment. A long list has several parts.
type changeSet struct {
	changeKey
	// cause is set in part 0.
	cause Cause
	keys  []string
}

// keysPerPart limits the size of a changeSet, and so the work of one step of pruning.
const keysPerPart = 256

func (c *changeSet) fields(f Fields) Fields {
	return f.With(c.moment.Fields).Uint32(&c.part).With(c.cause.fields).Texts(&c.keys, keysPerPart)
}

type changeKey struct {
	moment Moment
	part   uint32
}

// AppendKey implements Key.
func (k changeKey) AppendKey(b []byte) []byte { return AppendUint32Key(k.moment.AppendKey(b), k.part) }

var changeSets = NewTable(&HistorySchema, "history/change", (*changeSet).fields,
	func(c changeSet) changeKey { return c.changeKey }, Bookkeeping)

// CauseAt returns the cause of the change at a moment, if there was one and it is still kept.
func CauseAt(r Reader, m Moment) (Cause, bool) {
	c, ok := changeSets.Get(r, changeKey{moment: m})
	return c.cause, ok
}

// edit is the net change of one record. Nil means no record.
type edit struct {
	table         *table
	key           string
	before, after any
}

// SetHistoryFormat sets the cluster's format, which determines the tables whose changes are saved: see
// History.Since.
func (tx *Tx) SetHistoryFormat(format uint32) { tx.historyFormat = format }

func (tx *Tx) savesHistoryOf(t *table) bool {
	return t.history != nil && t.history.since <= tx.historyFormat
}

// HasUnsavedHistory reports whether a table that keeps history has changed since the last SaveHistory
// or DiscardHistory.
func (tx *Tx) HasUnsavedHistory() bool {
	for ; tx.saved < len(tx.changes); tx.saved++ {
		if tx.savesHistoryOf(tx.changes[tx.saved].table) {
			return true
		}
	}
	return false
}

// DiscardHistory leaves the changes so far out of the history.
func (tx *Tx) DiscardHistory() { tx.saved = len(tx.changes) }

// SaveHistory adds the unsaved changes to the history, at the log time and after the moment last. It
// returns the new last moment. Call it between commands: only whole commands may be undone afterwards.
func (tx *Tx) SaveHistory(last Moment, now int64, command Cause) Moment {
	for tx.HasUnsavedHistory() {
		cause := command
		if c := tx.changes[tx.saved].cause; c != nil {
			cause = *c
			cause.Index = command.Index
			cause.Command = command.Command
			cause.By = cmp.Or(c.By, command.By)
		}
		last = tx.saveEdits(last, now, cause, tx.takeEdits())
	}
	return last
}

// takeEdits returns the net effect of the unsaved changes, up to the first that has another cause.
func (tx *Tx) takeEdits() (edits []edit) {
	cause := tx.changes[tx.saved].cause
	positions := make(map[string]int)
	for ; tx.HasUnsavedHistory() && tx.changes[tx.saved].cause == cause; tx.saved++ {
		c := &tx.changes[tx.saved]
		if i, ok := positions[c.key]; ok {
			edits[i].after = c.value
			continue
		}
		positions[c.key] = len(edits)
		edits = append(edits, edit{table: c.table, key: c.key, before: c.before, after: c.value})
	}
	return edits
}

// wholeUndoInterval is how often, on average, an undo stores the whole record instead of a patch. Reading an
// old version therefore applies about this many undos, however often the record has changed.
const wholeUndoInterval = 32

// saveEdits writes the undo rows and the change set for the edits. It returns their moment, or last if they
// change nothing.
func (tx *Tx) saveEdits(last Moment, now int64, cause Cause, edits []edit) Moment {
	moment := Moment{now, 1}
	if !last.Before(moment) {
		moment = Moment{last.Time, last.Step + 1}
	}
	var keys []string
	for _, e := range edits {
		if e.before == e.after {
			continue
		}
		before := e.table.history.encode(e.before)
		after := e.table.history.encode(e.after)
		if before != nil && after != nil && bytes.Equal(before, after) {
			continue
		}
		key := moment.AppendKey(undoKeyPrefix(e.key))
		whole := crc32.ChecksumIEEE(key)%wholeUndoInterval == 0
		tx.change(undoRows, string(key), nil, new(newUndo(before, after, whole)))
		keys = append(keys, e.key)
	}
	if len(keys) == 0 {
		return last
	}
	set := changeSet{changeKey: changeKey{moment: moment}, cause: cause}
	for partKeys := range slices.Chunk(keys, keysPerPart) {
		set.keys = partKeys
		changeSets.Insert(tx, set)
		set.part++
		set.cause = Cause{}
	}
	return moment
}

// PruneHistory deletes the changes up to a log time, oldest first, and stops after about limit records.
// It starts at oldest, and returns the oldest moment that remains, or the zero value.
func (tx *Tx) PruneHistory(oldest Moment, through int64, limit int) (remaining Moment) {
	var expired []changeSet
	for set := range changeSets.From(tx, changeKey{moment: oldest}) {
		if set.moment.Time > through || limit <= 0 {
			remaining = set.moment
			break
		}
		expired = append(expired, set)
		limit -= len(set.keys)
	}
	for i := range expired {
		tx.deleteChangeSet(&expired[i])
	}
	return remaining
}

func (tx *Tx) deleteChangeSet(set *changeSet) {
	tx.startLinking(undoRows)
	for _, key := range set.keys {
		// The state hash does not cover the row, so it need not be read.
		tx.change(undoRows, string(set.moment.AppendKey(undoKeyPrefix(key))), new(undo), nil)
	}
	changeSets.Delete(tx, set.changeKey)
}

// OldestChange returns the moment of the oldest change in the history, or the zero value.
func OldestChange(r Reader) Moment {
	for set := range changeSets.All(r) {
		return set.moment
	}
	return Moment{}
}

// ContinueHistory takes over the history of a state that the transaction's state replaces. last is that
// history's last moment. It adds the differences between the two states as one change, and returns the new last
// moment.
func (tx *Tx) ContinueHistory(replaced Reader, last Moment, now int64, cause Cause) Moment {
	tx.DiscardHistory()
	tx.copyHistory(replaced)
	var edits []edit
	for _, t := range tx.store.tables {
		if !tx.savesHistoryOf(t) {
			continue
		}
		for key, before := range replaced.rows(t, t.prefix, t.end(), false) {
			edits = append(edits, edit{table: t, key: string(key), before: before, after: tx.value(t, key)})
		}
		for key, after := range tx.rows(t, t.prefix, t.end(), false) {
			if replaced.value(t, key) == nil {
				edits = append(edits, edit{table: t, key: string(key), after: after})
			}
		}
	}
	return tx.saveEdits(last, now, cause, edits)
}

// copyHistory makes the transaction's history continue like that of from. It deletes its own changes after the
// last one that both have, and copies the later ones.
func (tx *Tx) copyHistory(from Reader) {
	var firstCopied changeKey
	var divergent []changeSet
	for ours := range changeSets.Backward(tx) {
		theirs, ok := changeSets.Get(from, ours.changeKey)
		if ok && theirs.cause == ours.cause && slices.Equal(theirs.keys, ours.keys) {
			firstCopied = changeKey{ours.moment, ours.part + 1}
			break
		}
		divergent = append(divergent, ours)
	}
	for i := range divergent {
		tx.deleteChangeSet(&divergent[i])
	}
	for set := range changeSets.From(from, firstCopied) {
		changeSets.Insert(tx, set)
		for _, key := range set.keys {
			row := set.moment.AppendKey(undoKeyPrefix(key))
			tx.change(undoRows, string(row), nil, from.value(undoRows, row))
		}
	}
}

package kv

import (
	"bytes"
	"iter"

	"acquired/fsm/core/worklimit"
)

// A Past reads the tables that keep history, as of any moment in a period. The caller must ensure that the
// history covers that period. Only one goroutine may use it, and only while its view is open.
type Past struct {
	present     *View
	first, last Moment
	// timelines caches the timelines that were looked up recently, by full key.
	timelines map[string]*timeline
	// lastScanned is the timeline that a scan yielded last, which the reader often looks up next.
	lastScanned *timeline
	// windows are sorted by their first key.
	windows map[*table][]*window
	// cachedBytes estimates the size of the cached timelines.
	cachedBytes int
	// buffers and key are reused, for records and for a full key.
	buffers [2][]byte
	key     []byte
}

// Past returns the past of the view, from the first moment to the last, both included.
func (v *View) Past(first, last Moment) *Past {
	return &Past{
		present:   v,
		first:     first,
		last:      last,
		timelines: make(map[string]*timeline),
		windows:   make(map[*table][]*window),
		buffers:   [2][]byte{{}, {}},
	}
}

// A PastView is a Reader of the past. Reading a table that keeps no history panics, so it never
// answers from the present by mistake. It cannot scan backward.
type PastView struct {
	past *Past
	at   Moment
	// ever is set for the view of Past.Ever.
	ever bool
	// next is the result of NextChange, or zero.
	next Moment
	// shared serves as the root of every table. Its unique stamp keeps cached values from being shared with
	// other views.
	shared root
}

// costOfPastView covers recomputing the values that are cached only for the present.
const costOfPastView = 60

// At returns the state at a moment of the period.
func (p *Past) At(m Moment) *PastView {
	if m.Before(p.first) || p.last.Before(m) {
		panic("state: a moment outside the period that was read")
	}
	p.present.work.Charge(costOfPastView)
	v := &PastView{past: p, at: m}
	v.shared = root{stamp: newStamp(), past: v}
	return v
}

// Ever returns a view of every record that existed at some moment of the period, in its first version. It is
// not a consistent state, so use it only to find out which keys to look at.
func (p *Past) Ever() Reader {
	v := p.At(p.first)
	v.ever = true
	return v
}

// NextChange returns the first later moment of the period at which anything that was read from the view
// changes, or passes a boundary. Until then, the same reads give the same results.
func (v *PastView) NextChange() (next Moment, ok bool) {
	return v.next, v.next != Moment{} && !v.past.last.Before(v.next)
}

// noteChange lowers the result of NextChange to m, if that is earlier.
func (v *PastView) noteChange(m Moment) {
	if v.next == (Moment{}) || m.Before(v.next) {
		v.next = m
	}
}

// read returns a timeline's record as of the view's moment, or nil. It also notes when that record next
// changes.
func (v *PastView) read(line *timeline) any {
	v.meter().Charge(costResidentRead)
	version := line.versionAt(v.at)
	record := v.past.record(line, version)
	if v.ever && record == nil && version < line.versionAt(v.past.last) {
		return v.past.record(line, version+1) // the next change of an absent record creates it
	}
	if version < len(line.changes) {
		v.noteChange(line.changes[version].moment)
	}
	if boundary := line.table.history.boundary; boundary != nil && record != nil {
		if time, ok := boundary(record, v.at.Time); ok {
			v.noteChange(Moment{Time: time})
		}
	}
	return record
}

func mustKeepHistory(t *table) {
	if t.history == nil {
		panic("state: table " + t.name + " keeps no history")
	}
}

func (v *PastView) meter() *worklimit.Meter { return v.past.present.work }

func (v *PastView) keyBuffer() []byte { return make([]byte, 0, keyBufferSize) }

func (v *PastView) recordIn(*cell) any { panic("state: a table in cells keeps no history") }

func (v *PastView) root(t *table) *root {
	mustKeepHistory(t)
	return &v.shared
}

// find is like value, for the key of a hashed table.
func (v *PastView) find(t *table, text string) any {
	var buffer [keyBufferSize]byte
	key := append(append(buffer[:0], t.prefix...), text...)
	return v.read(v.past.timelineOf(t, append(key, 0)))
}

func (v *PastView) value(t *table, key []byte) any {
	mustKeepHistory(t)
	return v.read(v.past.timelineOf(t, key))
}

// rows merges the keys of the present with those of the records that have changed.
func (v *PastView) rows(t *table, from, to []byte, backward bool) func(func([]byte, any) bool) {
	mustKeepHistory(t)
	if backward {
		panic("state: the past cannot be scanned backward")
	}
	return func(yield func([]byte, any) bool) {
		emit := func(l *timeline) bool {
			record := v.read(l)
			v.past.lastScanned = l
			return record == nil || yield([]byte(l.key), record)
		}
		changed := timelineCursor{past: v.past, table: t, end: string(from)}
		for presentKey, present := range v.past.present.rows(t, from, to, false) {
			key := string(presentKey)
			line := changed.next(key)
			for ; line != nil && line.key != key; line = changed.next(key) {
				if !emit(line) {
					return
				}
			}
			if line == nil {
				line = &timeline{table: t, key: key, present: present}
			}
			if !emit(line) {
				return
			}
		}
		end := string(to)
		for l := changed.next(end); l != nil && l.key != end; l = changed.next(end) {
			if !emit(l) {
				return
			}
		}
	}
}

// Earlier returns a record's changes up to the view's moment, newest first. It yields each change's moment and
// the record before it, or nil. It goes back as far as the history is kept.
//
//go:noinline
func (t *Table[K, V]) Earlier(v *PastView, k K) iter.Seq2[Moment, *V] {
	changes := t.t.earlier(v, k)
	return func(yield func(Moment, *V) bool) {
		changes(func(moment Moment, before any) bool {
			record, _ := before.(*V)
			return yield(moment, record)
		})
	}
}

func (t *table) earlier(v *PastView, k Key) iter.Seq2[Moment, any] {
	mustKeepHistory(t)
	key := k.AppendKey(t.newKey())
	return func(yield func(Moment, any) bool) {
		l := v.past.timelineOf(t, key)
		encoded := bytes.Clone(v.past.encoded(l, l.versionAt(v.at)))
		end := append(v.at.AppendKey(undoKeyPrefix(l.key)), 0)
		for row, u := range v.past.present.rows(undoRows, undoKeyPrefix(l.key), end, true) {
			var before any
			encoded = u.(*undo).apply(nil, encoded)
			if encoded != nil {
				before = t.mustDecode(key, encoded)
			}
			v.meter().Charge(len(encoded) / bytesPerReadUnit)
			_, moment := splitUndoKey(row)
			if !yield(moment, before) {
				return
			}
		}
	}
}

// InsertedAt returns the last moment, up to that of the view, at which the record was created.
func (t *Table[K, V]) InsertedAt(v *PastView, k K) (m Moment, ok bool) {
	return t.t.insertedAt(v, k)
}

func (t *table) insertedAt(v *PastView, k Key) (m Moment, ok bool) {
	for moment, before := range t.earlier(v, k) {
		if before == nil {
			return moment, true
		}
	}
	return m, false
}

package kv

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"
	"strings"
)

// timeline is the history of one record in the period of a Past. Version i of the record is what it was
// before changes[i]. The version after the last change is the present one.
type timeline struct {
	table *table
	key   string
	// changes are those after the start of the period. Of those after its end there is only the first,
	// with an undo that does not need a later version.
	changes []timedUndo
	// present is the present record, if a scan has already met it.
	present any
	// decoded is the version that was read last, if isDecoded.
	decoded        any
	decodedVersion int
	isDecoded      bool
}

type timedUndo struct {
	moment Moment
	undo   undo
}

// versionAt returns the version that the record had at a moment.
func (l *timeline) versionAt(m Moment) int {
	return sort.Search(len(l.changes), func(i int) bool { return m.Before(l.changes[i].moment) })
}

// encoded returns the bytes of a version, or nil if there was no record. They are valid until the next call.
func (p *Past) encoded(l *timeline, version int) []byte {
	base := version
	for base < len(l.changes) && l.changes[base].undo.needsLater() {
		base++
	}
	var record []byte
	if base < len(l.changes) {
		record = l.changes[base].undo.apply(p.buffers[0], nil)
	} else if present := p.presentRecord(l); present != nil {
		record = l.table.history.append(p.buffers[0][:0], present)
	}
	if record == nil {
		return nil
	}
	spare := p.buffers[1]
	for i := base - 1; i >= version; i-- {
		record, spare = l.changes[i].undo.apply(spare, record), record
	}
	p.buffers = [2][]byte{record, spare}
	p.present.work.Charge((1 + base - version) * (1 + len(record)/(8*bytesPerReadUnit)))
	return record
}

func (p *Past) presentRecord(l *timeline) any {
	if l.present != nil {
		return l.present
	}
	p.key = append(p.key[:0], l.key...)
	return p.present.value(l.table, p.key)
}

// record returns a version, or nil if there was no record. It is never the object that the present
// has, whose caches must stay those of the present.
func (p *Past) record(l *timeline, version int) any {
	if l.isDecoded && l.decodedVersion == version {
		return l.decoded
	}
	var record any
	if encoded := p.encoded(l, version); encoded != nil {
		record = l.table.mustDecode([]byte(l.key), encoded)
		p.present.work.Charge(costStoredRow + len(encoded)/bytesPerReadUnit)
		p.cached += 4 * len(encoded)
	}
	l.decoded, l.decodedVersion, l.isDecoded = record, version, true
	return record
}

// A window has the timelines of all records with from <= key < to that changed after the start of the
// period. A seek in the engine costs as much as dozens of rows, and most readers go through their keys
// in order.
type window struct {
	from, to string
	lines    []*timeline
	// rows is how many were to be read for it. keys counts the records that it met, and hits the times
	// that it was used.
	rows, keys, hits int
}

// How many rows are read for a window. The number doubles while most of a window is used.
const (
	minWindowRows = 32
	maxWindowRows = 4096
)

// rowsPerSeek is how many rows are skipped one by one, before a seek is the cheaper way.
const rowsPerSeek = 16

// search returns the position of the first timeline at or after a key.
func (w *window) search(key string) (i int, found bool) {
	return slices.BinarySearchFunc(w.lines, key, func(l *timeline, key string) int { return strings.Compare(l.key, key) })
}

// windowAt returns a window that covers a full key.
func (p *Past) windowAt(t *table, key string) *window {
	all := p.windows[t]
	next := sort.Search(len(all), func(i int) bool { return all[i].from > key })
	rows := minWindowRows
	if next > 0 {
		previous := all[next-1]
		if key < previous.to {
			previous.hits++
			return previous
		}
		if 2*previous.hits >= previous.keys {
			rows = min(2*previous.rows, maxWindowRows)
		}
	}
	w := p.readWindow(t, key, rows)
	w.hits++
	p.windows[t] = slices.Insert(all, next, w)
	return w
}

// readWindow reads the timelines from a key on, and stops at the first record after so many rows.
func (p *Past) readWindow(t *table, from string, rows int) *window {
	reader := windowReader{past: p, table: t, window: &window{from: from, to: string(t.end()), rows: rows}}
	end := undoKeys(reader.window.to)
	for seek := undoKeys(from); seek != nil; {
		start := seek
		seek = nil
		p.present.work.Charge(costStoredSeek)
		for key, value := range p.present.v.snapshot.Scan(start, end, false) {
			var more bool
			if seek, more = reader.add(key[len(undoRows.prefix):], value); !more {
				break
			}
		}
	}
	reader.endRecord()
	return reader.window
}

// windowReader sorts undo rows into the timelines of a window.
type windowReader struct {
	past   *Past
	table  *table
	window *window
	rows   int

	// These are about the current record. line is nil until it has a change after the start of the period.
	key      []byte
	line     *timeline
	complete bool
	skipped  int
	// later are its changes after the period, and laterBytes holds their undos. Both are reused.
	later      []timedUndo
	laterBytes []byte
}

// add takes the next row. If the scan is to end, seek is where to continue, or nil.
func (r *windowReader) add(row, value []byte) (seek []byte, more bool) {
	key, moment := splitUndoKey(row)
	if string(key) != string(r.key) {
		r.endRecord()
		if r.rows >= r.window.rows && string(key) > r.window.from {
			r.window.to = string(key)
			return nil, false
		}
		r.key, r.line, r.skipped = append(r.key[:0], key...), nil, 0
		r.complete = string(key) < r.window.from // a scan can start in the middle of a key's rows
		r.window.keys++
	}
	r.rows++
	r.past.present.work.Charge(2 + len(value)/bytesPerReadUnit)

	if r.complete || !r.past.first.Before(moment) {
		if r.skipped++; r.skipped < rowsPerSeek {
			return nil, true
		}
		r.skipped = 0
		if r.complete {
			return append(undoKeys(string(key)), 0xff), false
		}
		return append(r.past.first.AppendKey(undoKeys(string(key))), 0), false
	}
	if r.line == nil {
		r.line = &timeline{table: r.table, key: string(key)}
		r.window.lines = append(r.window.lines, r.line)
	}
	if !r.past.last.Before(moment) {
		r.keep(moment, bytes.Clone(value))
		return nil, true
	}
	r.laterBytes = append(r.laterBytes, value...)
	u := undo(r.laterBytes[len(r.laterBytes)-len(value):])
	r.later = append(r.later, timedUndo{moment, u})
	r.complete = !u.needsLater()
	return nil, true
}

func (r *windowReader) keep(moment Moment, u undo) {
	r.line.changes = append(r.line.changes, timedUndo{moment, u})
	r.past.cached += pairBytes + len(u)
}

// endRecord replaces the changes after the period, which are most of those that are read, with one undo.
func (r *windowReader) endRecord() {
	if len(r.later) == 0 {
		return
	}
	afterPeriod := timeline{table: r.table, key: r.line.key, changes: r.later}
	r.keep(r.later[0].moment, wholeUndo(r.past.encoded(&afterPeriod, 0)))
	r.later, r.laterBytes = r.later[:0], r.laterBytes[:0]
}

// splitUndoKey splits the key of an undo row, without the prefix of its table.
func splitUndoKey(row []byte) (key []byte, m Moment) {
	key, moment := row[:len(row)-momentSize], row[len(row)-momentSize:]
	return key, Moment{int64(binary.BigEndian.Uint64(moment)), binary.BigEndian.Uint32(moment[8:])}
}

// maxCached is about how many bytes of timelines a Past holds. Then it forgets them all.
const maxCached = 32 << 20

func (p *Past) boundCache() {
	if p.cached > maxCached {
		clear(p.timelines)
		clear(p.windows)
		p.cached = 0
	}
}

// maxRecent is how many timelines can be found without searching the windows. Most are read only once,
// and a small map is faster than one of them all.
const maxRecent = 4096

// timelineOf returns the timeline of a full key.
func (p *Past) timelineOf(t *table, fullKey []byte) *timeline {
	if p.scanned != nil && p.scanned.key == string(fullKey) {
		return p.scanned
	}
	if l := p.timelines[string(fullKey)]; l != nil {
		return l
	}
	key := string(fullKey)
	p.boundCache()
	if len(p.timelines) == maxRecent {
		clear(p.timelines)
	}
	w := p.windowAt(t, key)
	var l *timeline
	if i, found := w.search(key); found {
		l = w.lines[i]
	} else {
		l = &timeline{table: t, key: key}
	}
	p.timelines[key] = l
	return l
}

// timelineCursor goes through the timelines of a table in order.
type timelineCursor struct {
	past  *Past
	table *table
	// lines are the rest of the current window, which ends before the key end.
	window *window
	lines  []*timeline
	end    string
}

// next returns the next timeline if its key is at most limit, and otherwise nil.
func (c *timelineCursor) next(limit string) *timeline {
	for len(c.lines) == 0 {
		if c.end > limit || !strings.HasPrefix(c.end, string(c.table.prefix)) {
			return nil
		}
		c.past.boundCache()
		c.window = c.past.windowAt(c.table, c.end)
		i, _ := c.window.search(c.end)
		c.lines, c.end = c.window.lines[i:], c.window.to
	}
	l := c.lines[0]
	if l.key > limit {
		return nil
	}
	c.lines = c.lines[1:]
	c.window.hits++
	return l
}

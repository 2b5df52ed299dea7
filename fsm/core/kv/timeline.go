package kv

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"
	"strings"
)

// timeline is the history of one record during the period of a Past. Version i is the record as it was before
// changes[i]. The version after the last change is the present one.
type timeline struct {
	table *table
	key   string
	// changes lists the changes after the start of the period. It includes only the first change after the end,
	// with an undo that does not need a later version.
	changes []timedUndo
	// present is the present record, if a scan has already read it.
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

// encoded returns the bytes of a version, or nil if the record did not exist. It starts from the nearest later
// version that is stored whole, and applies the undos backward. The result is valid until the next call.
func (p *Past) encoded(line *timeline, version int) []byte {
	base := version
	for base < len(line.changes) && line.changes[base].undo.needsLater() {
		base++
	}
	var record []byte
	if base < len(line.changes) {
		record = line.changes[base].undo.apply(p.buffers[0], nil)
	} else if present := p.presentRecord(line); present != nil {
		record = line.table.history.append(p.buffers[0][:0], present)
	}
	if record == nil {
		return nil
	}
	spare := p.buffers[1]
	for i := base - 1; i >= version; i-- {
		record, spare = line.changes[i].undo.apply(spare, record), record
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

// record returns a decoded version, or nil if the record did not exist. It never returns the present state's
// own object, whose cached values must remain those of the present.
func (p *Past) record(l *timeline, version int) any {
	if l.isDecoded && l.decodedVersion == version {
		return l.decoded
	}
	var record any
	if encoded := p.encoded(l, version); encoded != nil {
		record = l.table.mustDecode([]byte(l.key), encoded)
		p.present.work.Charge(costStoredRow + len(encoded)/bytesPerReadUnit)
		p.cachedBytes += 4 * len(encoded)
	}
	l.decoded, l.decodedVersion, l.isDecoded = record, version, true
	return record
}

// A window holds the timelines of all records with from <= key < to that changed after the start of the period.
// Timelines are read in windows because a seek in the engine costs as much as dozens of rows, and most readers
// visit their keys in order.
type window struct {
	from, to  string
	timelines []*timeline
	// targetRows is how many undo rows were to be read for the window. keys counts the records in those rows,
	// and hits counts the uses of the window.
	targetRows, keys, hits int
}

// The number of rows to read for a window. It doubles while at least half of the previous window is used.
const (
	minWindowRows = 32
	maxWindowRows = 4096
)

// rowsPerSeek is how many rows are skipped one by one before a seek becomes cheaper.
const rowsPerSeek = 16

// search returns the position of the first timeline at or after a key.
func (w *window) search(key string) (i int, found bool) {
	return slices.BinarySearchFunc(w.timelines, key, func(l *timeline, key string) int { return strings.Compare(l.key, key) })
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
			rows = min(2*previous.targetRows, maxWindowRows)
		}
	}
	w := p.readWindow(t, key, rows)
	w.hits++
	p.windows[t] = slices.Insert(all, next, w)
	return w
}

// readWindow reads the timelines from a key on. It stops at the first new record after the given number of
// rows.
func (p *Past) readWindow(t *table, from string, rows int) *window {
	reader := windowReader{past: p, table: t, window: &window{from: from, to: string(t.end()), targetRows: rows}}
	p.present.reads.noteTable(undoRows)
	end := undoKeyPrefix(reader.window.to)
	for seek := undoKeyPrefix(from); seek != nil; {
		start := seek
		seek = nil
		p.present.work.Charge(costStoredSeek)
		for key, value := range p.present.v.snapshot.Scan(start, end, false) {
			var more bool
			seek, more = reader.add(key[len(undoRows.prefix):], value)
			if !more {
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

	// The remaining fields describe the current record.
	key      []byte
	line     *timeline // nil until the record has a change after the start of the period
	complete bool      // none of its remaining rows is needed
	skipped  int       // rows skipped since the last seek
	// later holds its changes after the period, and laterBytes backs their undos. Both are reused.
	later      []timedUndo
	laterBytes []byte
}

// add processes the next undo row. If more is false, the current scan must stop, and continue at seek unless
// that is nil.
func (r *windowReader) add(row, value []byte) (seek []byte, more bool) {
	key, moment := splitUndoKey(row)
	if string(key) != string(r.key) {
		r.endRecord()
		if r.rows >= r.window.targetRows && string(key) > r.window.from {
			r.window.to = string(key)
			return nil, false
		}
		r.key = append(r.key[:0], key...)
		r.line = nil
		r.skipped = 0
		r.complete = string(key) < r.window.from // a scan can start in the middle of a key's rows
		r.window.keys++
	}
	r.rows++
	r.past.present.work.Charge(2 + len(value)/bytesPerReadUnit)

	// Skip the rows that are not needed, with a seek if there are many.
	if r.complete || !r.past.first.Before(moment) {
		r.skipped++
		if r.skipped < rowsPerSeek {
			return nil, true
		}
		r.skipped = 0
		if r.complete {
			return append(undoKeyPrefix(string(key)), 0xff), false
		}
		return append(r.past.first.AppendKey(undoKeyPrefix(string(key))), 0), false
	}
	if r.line == nil {
		r.line = &timeline{table: r.table, key: string(key)}
		r.window.timelines = append(r.window.timelines, r.line)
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
	r.past.cachedBytes += pairOverhead + len(u)
}

// endRecord collapses the record's changes after the period, which are most of those read, into one undo.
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

// maxTimelineBytes is the approximate size at which a Past clears its cached timelines.
const maxTimelineBytes = 32 << 20

func (p *Past) clearCacheIfFull() {
	if p.cachedBytes > maxTimelineBytes {
		clear(p.timelines)
		clear(p.windows)
		p.cachedBytes = 0
	}
}

// maxRecentTimelines limits the map of timelines that are found without searching the windows. Most timelines
// are read only once, and a small map is faster than a complete one.
const maxRecentTimelines = 4096

// timelineOf returns the timeline of a full key.
func (p *Past) timelineOf(t *table, fullKey []byte) *timeline {
	if p.lastScanned != nil && p.lastScanned.key == string(fullKey) {
		return p.lastScanned
	}
	if l := p.timelines[string(fullKey)]; l != nil {
		return l
	}
	key := string(fullKey)
	p.clearCacheIfFull()
	if len(p.timelines) == maxRecentTimelines {
		clear(p.timelines)
	}
	w := p.windowAt(t, key)
	var l *timeline
	if i, found := w.search(key); found {
		l = w.timelines[i]
	} else {
		l = &timeline{table: t, key: key}
	}
	p.timelines[key] = l
	return l
}

// timelineCursor iterates over the timelines of a table in key order.
type timelineCursor struct {
	past  *Past
	table *table
	// lines holds the remaining timelines of the current window, and end is that window's exclusive upper
	// bound.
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
		c.past.clearCacheIfFull()
		c.window = c.past.windowAt(c.table, c.end)
		i, _ := c.window.search(c.end)
		c.lines, c.end = c.window.timelines[i:], c.window.to
	}
	l := c.lines[0]
	if l.key > limit {
		return nil
	}
	c.lines = c.lines[1:]
	c.window.hits++
	return l
}

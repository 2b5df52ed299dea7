package kv

import (
	"bytes"

	"acquired/fsm/core/worklimit"
)

// maxSpans is how many keys and ranges a read set holds. Any further read counts as a read of its whole table.
const maxSpans = 1024

// A span is the full keys of a table with from <= key < to, whether or not they have a record.
type span struct {
	table    *table
	from, to string
}

func wholeTable(t *table) span { return span{table: t, from: string(t.prefix), to: string(t.end())} }

// A readSet lists what a query has read from one version. The query gives the same answer until one of those keys is
// written, unless it depends on the time. A value from a cache counts as a read of the whole table whose stamp
// validates it. The methods that note a read do nothing on a nil set.
type readSet struct {
	version *version
	spans   []span
	has     map[span]bool
	// meters count the work of the query, and of its parts that have their own budget.
	meters []*worklimit.Meter
	// isPaused is set within Unwatched.
	isPaused bool
}

// Unwatched runs do without noting its reads, or the meters that it creates, for a Watcher. Use it only to fill a cache
// whose stamps the query reads, or to read fields that never change from a record that exists for good.
func Unwatched(r Reader, do func()) {
	if s := r.readSet(); s != nil && !s.isPaused {
		s.isPaused = true
		defer func() { s.isPaused = false }()
	}
	do()
}

func newReadSet(v *version) *readSet {
	s := &readSet{version: v, has: make(map[span]bool)}
	if t := v.store.formatTable; t != nil {
		s.noteTable(t) // the format decides which tables exist
	}
	return s
}

func (v *View) readSet() *readSet     { return v.reads }
func (v *PastView) readSet() *readSet { return v.past.present.reads }

func (tx *Tx) readSet() *readSet {
	if tx.view == nil {
		return nil
	}
	return tx.view.reads
}

func (s *readSet) isFull() bool { return len(s.spans) >= maxSpans }

func (s *readSet) add(read span) {
	if s.isFull() {
		read = wholeTable(read.table)
	}
	if !s.isPaused && !s.has[read] {
		s.has[read] = true
		s.spans = append(s.spans, read)
	}
}

func (s *readSet) noteTable(t *table) {
	if s != nil {
		s.add(wholeTable(t))
	}
}

func (s *readSet) noteKey(t *table, key []byte) {
	if s != nil {
		s.addKey(t, string(key))
	}
}

// noteText notes a key of a hashed table.
func (s *readSet) noteText(t *table, text string) {
	if s != nil {
		s.addKey(t, string(t.prefix)+text+"\x00")
	}
}

// noteCell notes a record that was reached through an index, without a lookup of its key.
func (s *readSet) noteCell(t *table, c *cell) {
	if s != nil {
		s.addKey(t, c.key)
	}
}

func (s *readSet) addKey(t *table, key string) {
	end := key + "\x00"
	s.add(span{table: t, from: end[:len(key)], to: end})
}

func (s *readSet) noteRange(t *table, from, to []byte) {
	if s != nil {
		s.addToNextKey(span{table: t, from: string(from), to: string(to)})
	}
}

// noteRows wraps a scan, and notes the part of its range that the reader visits.
func (s *readSet) noteRows(t *table, from, to []byte, backward bool, rows func(func([]byte, any) bool)) func(func([]byte, any) bool) {
	if s == nil {
		return rows
	}
	requested := span{table: t, from: string(from), to: string(to)}
	return func(yield func([]byte, any) bool) {
		visited := requested
		reachesEnd := true
		defer func() { // deferred, because a limit of work can interrupt the scan
			if reachesEnd {
				s.addToNextKey(visited)
			} else {
				s.add(visited)
			}
		}()
		rows(func(key []byte, record any) bool {
			if yield(key, record) {
				return true
			}
			if backward {
				visited.from = string(key)
			} else {
				visited.to = string(key) + "\x00"
				reachesEnd = false
			}
			return false
		})
	}
}

// addToNextKey extends a range up to the next record, and adds it. Many scans end at the current index or time, so
// the next write that changes their answer lies just beyond their range.
func (s *readSet) addToNextKey(read span) {
	from, end := []byte(read.to), read.table.end()
	read.to = string(end)
	if !s.isFull() && bytes.Compare(from, end) < 0 {
		unrecorded := View{v: s.version}
		for key := range unrecorded.rows(read.table, from, end, false) {
			read.to = string(key)
			break
		}
	}
	s.add(read)
}

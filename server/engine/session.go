package engine

import (
	"bytes"
	"iter"

	"github.com/cockroachdb/pebble/v2"

	"acquired/fsm/kv"
)

// session reads a snapshot for one goroutine, and keeps an iterator open for each kv table. A new iterator
// has to open a file on every level, which costs more than the seek. Open iterators keep replaced files
// and memtables alive, so a session must be short.
type session struct {
	of *snapshot
	// idle has the iterators that are not in use.
	idle map[iteratorKind]*pebble.Iterator
}

type iteratorKind struct {
	table  string
	isScan bool
}

// Session returns the same state for a series of reads by one goroutine. It must be closed before s.
func (s *snapshot) Session() kv.Snapshot {
	return &session{of: s, idle: make(map[iteratorKind]*pebble.Iterator)}
}

// tableOf only affects speed: any iterator can read any key.
func tableOf(key []byte) string {
	name, _, _ := bytes.Cut(key, []byte{0})
	return string(name)
}

func (s *session) take(kind iteratorKind) *pebble.Iterator {
	it := s.idle[kind]
	if it != nil {
		s.idle[kind] = nil
		return it
	}
	it, err := s.of.state.NewIter(&lookup)
	if err != nil {
		s.of.engine.fail("read", err)
	}
	return it
}

// release also reports the iterator's error, which the next seek would clear.
func (s *session) release(kind iteratorKind, it *pebble.Iterator) {
	if it.Error() != nil || s.idle[kind] != nil { // a nested scan has left its own
		s.of.closeIterator(it)
		return
	}
	s.idle[kind] = it
}

func (s *session) Get(key []byte) (value []byte, ok bool) {
	kind := iteratorKind{table: tableOf(key)}
	it := s.take(kind)
	defer s.release(kind, it)
	if !it.SeekPrefixGE(key) {
		return nil, false
	}
	value, err := it.ValueAndErr()
	return append([]byte{}, value...), err == nil
}

func (s *session) Scan(from, to []byte, backward bool) iter.Seq2[[]byte, []byte] {
	if len(from) == 0 || bytes.Compare(from, to) >= 0 {
		return s.of.Scan(from, to, backward)
	}
	return func(yield func(key, value []byte) bool) {
		kind := iteratorKind{table: tableOf(from), isScan: true}
		it := s.take(kind)
		defer s.release(kind, it)
		it.SetBounds(from, to)
		yieldPairs(it, backward, yield)
	}
}

func (s *session) Close() {
	for _, it := range s.idle {
		if it != nil {
			s.of.closeIterator(it)
		}
	}
}

package engine

import (
	"bytes"
	"iter"

	"github.com/cockroachdb/pebble/v2"

	"acquired/fsm/core/kv"
)

// session reads a snapshot for one goroutine, and keeps an iterator open for each kv table. A new iterator
// has to open a file on every level, which costs more than the seek. Open iterators keep replaced files
// and memtables alive, so a session must be short.
type session struct {
	of   *snapshot
	idle map[string]*idleIterators
}

// idleIterators holds the reusable iterators of one kv table. Each is nil until it is first opened, and while it
// is in use.
type idleIterators struct{ get, scan *pebble.Iterator }

// Session returns the same state for a series of reads by one goroutine. It must be closed before s.
func (s *snapshot) Session() kv.Snapshot {
	return &session{of: s, idle: make(map[string]*idleIterators)}
}

// idleFor returns the iterators of a key's table. This only affects speed: any iterator can read any key.
func (s *session) idleFor(key []byte) *idleIterators {
	table, _, _ := bytes.Cut(key, []byte{0})
	idle := s.idle[string(table)]
	if idle == nil {
		idle = new(idleIterators)
		s.idle[string(table)] = idle
	}
	return idle
}

func (s *session) take(slot **pebble.Iterator) *pebble.Iterator {
	it := *slot
	if it != nil {
		*slot = nil
		return it
	}
	it, err := s.of.state.NewIter(&lookup)
	if err != nil {
		s.of.engine.fail("read", err)
	}
	return it
}

// release puts an iterator back in its slot. It closes the iterator instead if a nested scan has filled the slot,
// or if the iterator has failed. Closing reports the error, which the next seek would clear.
func (s *session) release(slot **pebble.Iterator, it *pebble.Iterator) {
	if it.Error() != nil || *slot != nil { // a nested scan has left its own
		s.of.closeIterator(it)
		return
	}
	*slot = it
}

func (s *session) Get(key []byte) (value []byte, ok bool) {
	slot := &s.idleFor(key).get
	it := s.take(slot)
	defer s.release(slot, it)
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
		slot := &s.idleFor(from).scan
		it := s.take(slot)
		defer s.release(slot, it)
		it.SetBounds(from, to)
		yieldPairs(it, backward, yield)
	}
}

func (s *session) Close() {
	for _, idle := range s.idle {
		if idle.get != nil {
			s.of.closeIterator(idle.get)
		}
		if idle.scan != nil {
			s.of.closeIterator(idle.scan)
		}
	}
}

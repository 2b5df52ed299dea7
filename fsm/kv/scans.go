package kv

import (
	"bytes"
	"iter"
)

// scans has the first pairs of the ranges that transactions have scanned in the engine. One command after
// another scans the same few rows, and the engine takes several microseconds each time.
//
// Like recent, it holds bytes, so a transaction gets exactly what the engine would give.
type scans struct {
	tables map[*table]map[scanRange]*scanned
	bytes  int
}

type scanRange struct {
	from, to string
	backward bool
}

// scanned is the beginning of a range, or all of it if complete.
type scanned struct {
	pairs    []pair
	complete bool
}

const (
	maxScannedPairs = 16
	// At maxScannedBytes all ranges are forgotten.
	maxScannedBytes = 4 << 20
)

// scan is Scan of the snapshot, in which the table must not have changed since the last call of forget.
func (s *scans) scan(snapshot Snapshot, t *table, r scanRange) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		known := s.find(t, r)
		// A nested scan of the same range may add pairs meanwhile.
		seen := 0
		for ; seen < len(known.pairs); seen++ {
			if p := known.pairs[seen]; !yield(p.key, p.value) {
				return
			}
		}
		if known.complete {
			return
		}
		position := 0
		for key, value := range snapshot.Scan([]byte(r.from), []byte(r.to), r.backward) {
			if position == len(known.pairs) && position < maxScannedPairs && s.bytes < maxScannedBytes {
				known.pairs = append(known.pairs, pair{bytes.Clone(key), bytes.Clone(value)})
				s.bytes += pairBytes + len(key) + len(value)
			}
			if position++; position > seen && !yield(key, value) {
				return
			}
		}
		known.complete = position == len(known.pairs)
	}
}

func (s *scans) find(t *table, r scanRange) *scanned {
	if known := s.tables[t][r]; known != nil {
		return known
	}
	if s.tables == nil || s.bytes >= maxScannedBytes {
		*s = scans{tables: make(map[*table]map[scanRange]*scanned)}
	}
	if s.tables[t] == nil {
		s.tables[t] = make(map[scanRange]*scanned)
	}
	known := new(scanned)
	s.tables[t][r] = known
	s.bytes += pairBytes + len(r.from) + len(r.to)
	return known
}

// forget drops the ranges of a table that has changed.
func (s *scans) forget(t *table) { delete(s.tables, t) }

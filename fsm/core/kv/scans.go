package kv

import (
	"bytes"
	"iter"
)

// scanCache caches the first pairs of the ranges that were scanned in the engine. Consecutive commands scan the
// same few rows, and each scan of the engine takes several microseconds.
//
// Like readCache, it holds bytes, so a transaction gets exactly what the engine would return.
type scanCache struct {
	tables map[*table]map[scanRange]*cachedRange
	bytes  int
}

type scanRange struct {
	from, to string
	backward bool
}

// cachedRange holds the first pairs of a range, or all of them if complete is set.
type cachedRange struct {
	pairs    []pair
	complete bool
}

const (
	maxScannedPairs = 16
	// maxScannedBytes is the size at which the cache is cleared.
	maxScannedBytes = 4 << 20
)

// scan is like snapshot.Scan, but uses the cache. The table must not have changed since the last call of
// invalidate.
func (s *scanCache) scan(snapshot Snapshot, t *table, r scanRange) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		cached := s.findOrAdd(t, r)
		// A nested scan of the same range may add pairs meanwhile.
		seen := 0
		for ; seen < len(cached.pairs); seen++ {
			if p := cached.pairs[seen]; !yield(p.key, p.value) {
				return
			}
		}
		if cached.complete {
			return
		}
		position := 0
		for key, value := range snapshot.Scan([]byte(r.from), []byte(r.to), r.backward) {
			if position == len(cached.pairs) && position < maxScannedPairs && s.bytes < maxScannedBytes {
				cached.pairs = append(cached.pairs, pair{bytes.Clone(key), bytes.Clone(value)})
				s.bytes += pairOverhead + len(key) + len(value)
			}
			position++
			if position > seen && !yield(key, value) {
				return
			}
		}
		cached.complete = position == len(cached.pairs)
	}
}

func (s *scanCache) findOrAdd(t *table, r scanRange) *cachedRange {
	if known := s.tables[t][r]; known != nil {
		return known
	}
	if s.tables == nil || s.bytes >= maxScannedBytes {
		*s = scanCache{tables: make(map[*table]map[scanRange]*cachedRange)}
	}
	if s.tables[t] == nil {
		s.tables[t] = make(map[scanRange]*cachedRange)
	}
	known := new(cachedRange)
	s.tables[t][r] = known
	s.bytes += pairOverhead + len(r.from) + len(r.to)
	return known
}

// invalidate drops the cached ranges of a table that has changed.
func (s *scanCache) invalidate(t *table) { delete(s.tables, t) }

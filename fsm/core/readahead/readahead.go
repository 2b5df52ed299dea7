// Package readahead speeds up a query that looks up many records of a stored table, mostly in the order of their keys.
// A lookup on disk costs several times as much as the next record of a scan.
package readahead

import "acquired/fsm/core/kv"

// A miss reads between minBatch and maxBatch records.
const (
	minBatch = 2
	maxBatch = 64
)

// Key is the key of a table that a Cache can serve.
type Key interface {
	kv.Key
	comparable
}

// A Cache has the records of one table that one query has read. Commands must not use it, because it does not see writes.
type Cache[K Key, V any] struct {
	r       kv.Reader
	table   *kv.Table[K, V]
	keyOf   func(*V) K
	records map[K]*V
	// batch is how many records the last miss read. hits counts the lookups since then.
	batch, hits int
}

// New returns an empty cache.
func New[K Key, V any](r kv.Reader, table *kv.Table[K, V], keyOf func(*V) K) *Cache[K, V] {
	return &Cache[K, V]{r: r, table: table, keyOf: keyOf, records: make(map[K]*V)}
}

// Ref is like kv.Table.Ref. A miss also reads the next records: more of them if that paid off last time, and otherwise fewer.
func (c *Cache[K, V]) Ref(key K) *V {
	if record := c.records[key]; record != nil {
		c.hits++
		return record
	}
	if 2*c.hits >= c.batch {
		c.batch *= 2
	} else {
		c.batch /= 2
	}
	c.batch, c.hits = min(max(c.batch, minBatch), maxBatch), 0
	read := 0
	for record := range c.table.From(c.r, key) {
		c.records[c.keyOf(&record)] = &record
		read++
		if read == c.batch {
			break
		}
	}
	return c.records[key]
}

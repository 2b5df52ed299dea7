package kv

// readCache caches the key-value pairs that transactions recently read from the engine. Consecutive log entries
// read the same counters and bills, and each read of the engine takes several microseconds.
//
// It holds bytes instead of records, so a transaction gets exactly what the engine would return.
type readCache struct {
	tables []map[string]*lookupResult // by slot
	bytes  int
}

// lookupResult is the engine's result for one key.
type lookupResult struct {
	value  []byte
	exists bool
}

const (
	// maxReadCacheBytes is the size at which the cache is cleared. Pairs that are in use are soon cached again.
	maxReadCacheBytes = 16 << 20
	// pairOverhead estimates the memory that a cached pair needs besides its key and value.
	pairOverhead = 96
)

// get is like snapshot.Get, but uses the cache. The snapshot must be the newest one.
func (r *readCache) get(snapshot Snapshot, t *table, key []byte) (value []byte, exists bool) {
	if p := r.tables[t.slot][string(key)]; p != nil {
		return p.value, p.exists
	}
	value, exists = snapshot.Get(key)
	if r.tables[t.slot] == nil {
		r.tables[t.slot] = make(map[string]*lookupResult)
	}
	r.tables[t.slot][string(key)] = &lookupResult{value, exists}
	r.grow(pairOverhead + len(key) + len(value))
	return value, exists
}

// write applies a table's committed writes to the pairs that are cached.
func (r *readCache) write(t *table, writes []Write) {
	for _, w := range writes {
		if p := r.tables[t.slot][string(w.Key)]; p != nil {
			r.grow(len(w.Value) - len(p.value))
			*p = lookupResult{value: append([]byte(nil), w.Value...), exists: !w.Delete}
		}
	}
}

func (r *readCache) grow(bytes int) {
	r.bytes += bytes
	if r.bytes > maxReadCacheBytes {
		clear(r.tables)
		r.bytes = 0
	}
}

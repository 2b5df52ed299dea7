package kv

// recent has the pairs of the engine that transactions read lately. Counters and bills are read
// by one entry after another, and the engine takes several microseconds each time.
//
// It holds bytes, not records, so a transaction gets exactly what the engine would give.
type recent struct {
	tables []map[string]*found // by slot
	bytes  int
}

// found is what the engine has at a key.
type found struct {
	value  []byte
	exists bool
}

const (
	// At maxRecentBytes all pairs are forgotten. Those in use are soon back.
	maxRecentBytes = 16 << 20
	// pairBytes is about what a pair takes besides its key and its value.
	pairBytes = 96
)

// get is Get of the snapshot, which must be the newest one.
func (r *recent) get(snapshot Snapshot, t *table, key []byte) (value []byte, exists bool) {
	if p := r.tables[t.slot][string(key)]; p != nil {
		return p.value, p.exists
	}
	value, exists = snapshot.Get(key)
	if r.tables[t.slot] == nil {
		r.tables[t.slot] = make(map[string]*found)
	}
	r.tables[t.slot][string(key)] = &found{value, exists}
	r.grow(pairBytes + len(key) + len(value))
	return value, exists
}

// write does to the pairs of a table what the engine does to them.
func (r *recent) write(t *table, writes []Write) {
	for _, w := range writes {
		if p := r.tables[t.slot][string(w.Key)]; p != nil {
			r.grow(len(w.Value) - len(p.value))
			*p = found{append([]byte(nil), w.Value...), !w.Delete}
		}
	}
}

func (r *recent) grow(bytes int) {
	if r.bytes += bytes; r.bytes > maxRecentBytes {
		clear(r.tables)
		r.bytes = 0
	}
}

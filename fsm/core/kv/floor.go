package kv

import (
	"bytes"
	"iter"
	"slices"
	"sync/atomic"
)

// Queue speeds up finding the first record of a stored table whose records are deleted from the front. Without
// it, the engine steps over every deleted key until they are compacted. It changes neither results nor counted
// work.
func (t *Table[K, V]) Queue() *Table[K, V] {
	t.t.queue = true
	return t
}

// A floor is a key below which one version of a queue has no record. Scans raise it.
type floor struct {
	table *table
	key   atomic.Pointer[[]byte]
}

func newFloors(tables []*table) []floor {
	queues := slices.DeleteFunc(slices.Clone(tables), func(t *table) bool { return !t.queue })
	floors := make([]floor, len(queues))
	for i, t := range queues {
		floors[i].table = t
		floors[i].key.Store(&t.prefix)
	}
	return floors
}

// floorsAfter returns the floors of the next version, given the writes to each table's slot.
func (v *version) floorsAfter(writesOf [][]Write) []floor {
	floors := make([]floor, len(v.floors))
	for i := range floors {
		t := v.floors[i].table
		lowest := v.floors[i].key.Load()
		for _, w := range writesOf[t.slot] {
			if !w.Delete && bytes.Compare(w.Key, *lowest) < 0 {
				lowest = new(bytes.Clone(w.Key))
			}
		}
		floors[i].table = t
		floors[i].key.Store(lowest)
	}
	return floors
}

// scannerOf returns the snapshot for scanning a table, which for a queue starts at its floor. The given
// snapshot must belong to this version.
func (v *version) scannerOf(t *table, snapshot Snapshot) Snapshot {
	if !t.queue {
		return snapshot
	}
	for i := range v.floors {
		if v.floors[i].table == t {
			return flooredSnapshot{snapshot, &v.floors[i]}
		}
	}
	return snapshot
}

// flooredSnapshot starts the scans of a queue at its floor.
type flooredSnapshot struct {
	Snapshot
	floor *floor
}

func (s flooredSnapshot) Scan(from, to []byte, backward bool) iter.Seq2[[]byte, []byte] {
	start := *s.floor.key.Load()
	includesFloor := bytes.Compare(from, start) <= 0 && bytes.Compare(start, to) <= 0
	if backward || !includesFloor {
		return s.Snapshot.Scan(from, to, backward)
	}
	return func(yield func(key, value []byte) bool) {
		found := false
		for key, value := range s.Snapshot.Scan(start, to, false) {
			if !found {
				found = true
				s.floor.key.Store(new(bytes.Clone(key)))
			}
			if !yield(key, value) {
				return
			}
		}
		if !found {
			s.floor.key.Store(new(bytes.Clone(to)))
		}
	}
}

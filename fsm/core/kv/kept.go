package kv

import (
	"slices"
	"sync"
)

// maxKept is how many values a version keeps. Adding another evicts the oldest.
const maxKept = 4

// keptValues caches values that queries have derived from one version.
type keptValues struct {
	mu     sync.Mutex
	values []keptValue
}

type keptValue struct {
	key   string
	value any
}

// Keep caches a value for later views of the same version, so it can never be stale. It may be evicted at any
// time. The caller must not use the value afterwards.
func (v *View) Keep(key string, value any) {
	kept := &v.v.kept
	kept.mu.Lock()
	defer kept.mu.Unlock()
	if len(kept.values) == maxKept {
		kept.values = slices.Delete(kept.values, 0, 1)
	}
	kept.values = append(kept.values, keptValue{key, value})
}

// Take removes and returns a value that was passed to Keep, or returns nil. A view whose reads are recorded gets
// nil, because the reads behind the value are unknown.
func (v *View) Take(key string) any {
	if v.reads != nil {
		return nil
	}
	kept := &v.v.kept
	kept.mu.Lock()
	defer kept.mu.Unlock()
	for i, entry := range kept.values {
		if entry.key == key {
			kept.values = slices.Delete(kept.values, i, i+1)
			return entry.value
		}
	}
	return nil
}

package token

import (
	"crypto/sha256"
	"sync"
)

// maxCached is the maximum number of tokens in a cache.
const maxCached = 4096

// A digest is a SHA-256 hash. Caches are keyed by digest, so that they hold no usable tokens.
type digest [sha256.Size]byte

// cache holds the parsed contents of recently verified tokens. The zero value is an empty cache.
// Eviction is FIFO rather than LRU, so that a hit needs only a read lock.
type cache[Value any] struct {
	mu     sync.RWMutex
	tokens map[digest]Value
	// order is a ring buffer of the keys in insertion order. Once it is full, order[next] is the oldest.
	order []digest
	next  int
}

func (c *cache[Value]) get(key digest) (Value, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	found, ok := c.tokens[key]
	return found, ok
}

// put adds a value unless the key is already cached. If the cache is full, it evicts the oldest entry.
func (c *cache[Value]) put(key digest, value Value) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.tokens[key]; ok {
		return
	}
	if c.tokens == nil {
		c.tokens = make(map[digest]Value)
	}
	c.tokens[key] = value
	if len(c.order) < maxCached {
		c.order = append(c.order, key)
		return
	}
	delete(c.tokens, c.order[c.next])
	c.order[c.next] = key
	c.next = (c.next + 1) % maxCached
}

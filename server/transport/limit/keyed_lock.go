package limit

import (
	"context"
	"sync"
)

// KeyedLock is a mutex for each key. The zero value is ready for use.
type KeyedLock struct {
	mu   sync.Mutex
	held map[string]chan struct{} // closed on unlock
}

// Lock waits until the key is free. ok is false if ctx ends first.
func (k *KeyedLock) Lock(ctx context.Context, key string) (unlock func(), ok bool) {
	for {
		k.mu.Lock()
		released, held := k.held[key]
		if !held {
			if k.held == nil {
				k.held = make(map[string]chan struct{})
			}
			released = make(chan struct{})
			k.held[key] = released
		}
		k.mu.Unlock()
		if !held {
			return func() {
				k.mu.Lock()
				defer k.mu.Unlock()
				delete(k.held, key)
				close(released)
			}, true
		}
		select {
		case <-released:
		case <-ctx.Done():
			return nil, false
		}
	}
}

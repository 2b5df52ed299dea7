// Package limit shares a node's memory and connections among its clients, so that no client can
// starve the others.
package limit

import (
	"context"
	"slices"
	"sync"
)

// Budget is a weighted semaphore with a total capacity and a capacity for each key.
type Budget struct {
	total, perKey int

	mu      sync.Mutex
	used    int
	held    map[string]int
	waiting []*waiter // oldest first
}

type waiter struct {
	key     string
	amount  int
	granted chan struct{}
}

// NewBudget returns an unused budget.
func NewBudget(total, perKey int) *Budget {
	return &Budget{total: total, perKey: perKey, held: make(map[string]int)}
}

// TryAcquire reserves one unit for key without waiting, and reports whether one was free.
func (b *Budget) TryAcquire(key string) (release func(), ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.hasRoom(key, 1) {
		return nil, false
	}
	b.add(key, 1)
	return func() { b.release(key, 1) }, true
}

// AcquireNow is Acquire without waiting. As in Acquire, the same amount must remain free afterwards.
func (b *Budget) AcquireNow(key string, amount int) (release func(), ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.hasRoom(key, 2*amount) {
		return nil, false
	}
	b.add(key, amount)
	return func() { b.release(key, amount) }, true
}

// Acquire reserves amount for key, waiting until it can or ctx is done. A reservation is granted
// only if the same amount remains free afterwards, so large reservations always leave room for
// smaller ones. The amount must therefore be at most half of the capacity of a key.
func (b *Budget) Acquire(ctx context.Context, key string, amount int) (release func(), err error) {
	release = func() { b.release(key, amount) }
	b.mu.Lock()
	if b.hasRoom(key, 2*amount) {
		b.add(key, amount)
		b.mu.Unlock()
		return release, nil
	}
	w := &waiter{key, amount, make(chan struct{})}
	b.waiting = append(b.waiting, w)
	b.mu.Unlock()

	select {
	case <-w.granted:
		return release, nil
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.waiting, w)
	if i < 0 { // granted in the meantime
		return release, nil
	}
	b.waiting = slices.Delete(b.waiting, i, i+1)
	return nil, ctx.Err()
}

// Used returns the sum of all reservations.
func (b *Budget) Used() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

func (b *Budget) hasRoom(key string, amount int) bool {
	return b.used+amount <= b.total && b.held[key]+amount <= b.perKey
}

func (b *Budget) add(key string, amount int) {
	b.used += amount
	if b.held[key] += amount; b.held[key] == 0 {
		delete(b.held, key)
	}
}

func (b *Budget) release(key string, amount int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(key, -amount)
	for i := b.nextWaiter(); i >= 0; i = b.nextWaiter() {
		w := b.waiting[i]
		b.waiting = slices.Delete(b.waiting, i, i+1)
		b.add(w.key, w.amount)
		close(w.granted)
	}
}

// nextWaiter returns the index of the waiter to serve, or -1 if none fits. The key that holds the
// least goes first, so a long queue of one key does not delay the others.
func (b *Budget) nextWaiter() int {
	next := -1
	for i, w := range b.waiting {
		if b.hasRoom(w.key, 2*w.amount) && (next < 0 || b.held[w.key] < b.held[b.waiting[next].key]) {
			next = i
		}
	}
	return next
}

package idp

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// An unauthenticated caller can cause a refresh by presenting an unknown key, so refreshes are rate limited.
const refreshEvery, refreshBurst = 10 * time.Second, 5

// Cache holds the last good copy of something that a provider publishes. Fetches run in the
// background, one at a time.
type Cache[T any] struct {
	start   func(func())
	fetch   func() (T, error)
	maxAge  time.Duration
	limiter *rate.Limiter

	mu      sync.Mutex
	value   T
	fetched time.Time
	err     error
	// done is closed when the running fetch ends. It is nil if none is running.
	done chan struct{}
}

// NewCache returns an empty cache, which runs its fetches with start.
func NewCache[T any](maxAge time.Duration, start func(func()), fetch func() (T, error)) *Cache[T] {
	return &Cache[T]{start: start, fetch: fetch, maxAge: maxAge, limiter: rate.NewLimiter(rate.Every(refreshEvery), refreshBurst)}
}

// Get returns the copy, and starts a refresh if it is old. It waits only if there is no copy yet.
func (c *Cache[T]) Get(ctx context.Context) (T, error) {
	c.mu.Lock()
	value, fetched := c.value, c.fetched
	c.mu.Unlock()
	if fetched.IsZero() {
		return c.Refresh(ctx)
	}
	if time.Since(fetched) > c.maxAge {
		c.begin()
	}
	return value, nil
}

// Refresh fetches a new copy. If that fails or takes longer than Timeout, it returns the old one.
func (c *Cache[T]) Refresh(ctx context.Context) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if done := c.begin(); done != nil {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !c.fetched.IsZero():
		return c.value, nil
	case c.err != nil:
		return c.value, c.err
	}
	return c.value, down("the provider", context.DeadlineExceeded)
}

// Peek returns the copy if there is one, and never fetches.
func (c *Cache[T]) Peek() (value T, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.value, !c.fetched.IsZero()
}

// Set stores a copy that the caller has fetched.
func (c *Cache[T]) Set(value T) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.value, c.fetched = value, time.Now()
}

// begin starts a fetch, unless one is running or the rate limit is reached. It returns a channel that is closed when
// the running fetch ends, or nil if no fetch is running.
func (c *Cache[T]) begin() (done chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.done != nil || !c.limiter.Allow() {
		return c.done
	}
	c.done = make(chan struct{})
	c.start(func() {
		value, err := c.fetch()
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.err = err; err == nil {
			c.value, c.fetched = value, time.Now()
		}
		close(c.done)
		c.done = nil
	})
	return c.done
}

package limit

import (
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// maxLimitedKeys is how many keys a Failures remembers.
const maxLimitedKeys = 1 << 14

// Failures allows a number of failures per minute for each key. Attempts that succeed, or
// have not finished, cost nothing.
type Failures struct {
	perMinute int

	mu sync.Mutex
	of map[string]*rate.Limiter
}

// NewFailures returns a limiter that has seen no failures.
func NewFailures(perMinute int) *Failures {
	return &Failures{perMinute: perMinute, of: make(map[string]*rate.Limiter)}
}

// Allows reports whether the key may make another attempt.
func (l *Failures) Allows(key string, now time.Time) bool { return l.Attempt(key, now, false) }

// Attempt reports whether an attempt was within the limit, and if so counts it if it failed.
func (l *Failures) Attempt(key string, now time.Time, failed bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	limiter := l.of[key]
	if !failed {
		return limiter == nil || limiter.TokensAt(now) >= 1
	}
	if limiter == nil {
		l.makeRoom(now)
		limiter = rate.NewLimiter(rate.Every(time.Minute/time.Duration(l.perMinute)), l.perMinute)
		l.of[key] = limiter
	}
	return limiter.AllowN(now, 1)
}

// makeRoom frees space in a full table, so that a full table cannot lock everybody out. It forgets the keys whose
// allowance has fully recovered, and then arbitrary keys until the table is at most three quarters full.
func (l *Failures) makeRoom(now time.Time) {
	if len(l.of) < maxLimitedKeys {
		return
	}
	maps.DeleteFunc(l.of, func(_ string, limiter *rate.Limiter) bool {
		return limiter.TokensAt(now) >= float64(l.perMinute)
	})
	maps.DeleteFunc(l.of, func(string, *rate.Limiter) bool { return len(l.of) > maxLimitedKeys*3/4 })
}

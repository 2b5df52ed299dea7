package bench

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// maxRate is more calls per second than any cluster can serve.
const maxRate = 10_000_000

// load says how hard to drive a cluster.
type load struct {
	callers int
	// rate is the number of calls to schedule per second. With 0, each caller starts a call as soon as it is
	// free.
	rate     float64
	duration time.Duration
}

// A call makes a caller's nth call, counting from 0. Each caller's calls are sequential. It returns the amount
// that it moved between accounts.
type call func(ctx context.Context, caller, n int) (moved uint64, err error)

// measured holds the results of a load's calls.
type measured struct {
	elapsed time.Duration
	// notMade counts the scheduled calls that never started, because no caller was free.
	notMade uint64

	mu        sync.Mutex
	latencies latencies
	moved     uint64
}

func (m *measured) add(latency time.Duration, moved uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.latencies.add(latency)
	m.moved += moved
}

// run starts calls until the duration is over, and waits for their responses. It stops at the first error.
func (l load) run(ctx context.Context, do call) (*measured, error) {
	m := new(measured)
	group, ctx := errgroup.WithContext(ctx)
	s := schedule{load: l, start: time.Now()}
	for caller := range l.callers {
		group.Go(func() error {
			for n := 0; ; n++ {
				due, ok := s.next(ctx)
				if !ok {
					return ctx.Err()
				}
				moved, err := do(ctx, caller, n)
				if err != nil {
					return err
				}
				m.add(time.Since(due), moved)
			}
		})
	}
	err := group.Wait()
	m.elapsed = time.Since(s.start)
	if due := uint64(math.Ceil(l.rate * l.duration.Seconds())); due > m.latencies.count {
		m.notMade = due - m.latencies.count
	}
	return m, err
}

// schedule says when calls are due.
type schedule struct {
	load
	start time.Time
	begun atomic.Int64
}

// next waits until the next call is due, and returns its scheduled time. ok is false once the run is over.
func (s *schedule) next(ctx context.Context) (due time.Time, ok bool) {
	now := time.Now()
	if s.rate == 0 {
		return now, ctx.Err() == nil && now.Sub(s.start) < s.duration
	}
	after := time.Duration(float64(s.begun.Add(1)-1) / s.rate * float64(time.Second))
	due = s.start.Add(after)
	if after >= s.duration || now.Sub(s.start) >= s.duration {
		return due, false
	}
	wait := time.NewTimer(due.Sub(now))
	defer wait.Stop()
	select {
	case <-wait.C:
		return due, true
	case <-ctx.Done():
		return due, false
	}
}

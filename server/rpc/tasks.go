package rpc

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Tasks runs one kind of the leader's background work, with at most one goroutine for each key, such as
// a destination's name. Work that exists only once has the empty key. A service starts its tasks from the
// tick of Service.Lead, whose context ends with the leadership.
type Tasks struct {
	server      *Server
	name        string
	retryDelay  time.Duration
	failures    prometheus.Counter
	lastSuccess prometheus.Gauge

	mu sync.Mutex
	// busy has the keys that are running, or pausing after a failure.
	busy map[string]bool
}

// A Round does some of a task's work, and reports whether to continue at once.
type Round func(context.Context) (more bool, err error)

// taskMetrics have no label for the key, as keys come and go.
type taskMetrics struct {
	failures    *prometheus.CounterVec
	lastSuccess *prometheus.GaugeVec
}

func newTaskMetrics() taskMetrics {
	return taskMetrics{
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "acquired_task_failures_total", Help: "Rounds of the leader's background tasks that failed on this node.",
		}, []string{"task"}),
		lastSuccess: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "acquired_task_last_success_seconds", Help: "Unix time at which a round of a background task last succeeded on this node, or 0.",
		}, []string{"task"}),
	}
}

// NewTasks returns the tasks of one kind. The name labels their metrics and log lines. After a failure, a
// key does not start again for retryDelay.
func (s *Server) NewTasks(name string, retryDelay time.Duration) *Tasks {
	return &Tasks{
		server: s, name: name, retryDelay: retryDelay, busy: make(map[string]bool),
		failures: s.taskMetrics.failures.WithLabelValues(name), lastSuccess: s.taskMetrics.lastSuccess.WithLabelValues(name),
	}
}

// Start runs rounds in the background until one has no more to do, unless the key is busy or due returns
// false. due must be quick. It never runs at the same time as a round of its key, so they can share variables.
func (t *Tasks) Start(ctx context.Context, key string, due func() bool, round Round) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.busy[key] || !due() {
		return
	}
	t.busy[key] = true
	t.server.Go(func() {
		t.run(ctx, key, round)
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.busy, key)
	})
}

func (t *Tasks) run(ctx context.Context, key string, round Round) {
	var retryAt time.Time
	for more := true; more && ctx.Err() == nil; {
		var err error
		more, err = round(ctx)
		switch {
		case ctx.Err() != nil: // the leadership ended, which is neither success nor failure
		case err != nil:
			retryAt = time.Now().Add(t.retryDelay)
			t.failures.Inc()
			t.server.Log.LogAttrs(ctx, slog.LevelWarn, "a background task failed and will be retried",
				slog.String("task", t.name), slog.String("key", key), slog.Any("error", err))
		default:
			t.lastSuccess.SetToCurrentTime()
		}
	}
	select {
	case <-time.After(time.Until(retryAt)):
	case <-ctx.Done():
	}
}

package rpc

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func newTestTasks(retryDelay time.Duration) *Tasks {
	s := &Server{Log: slog.New(slog.DiscardHandler), running: new(sync.WaitGroup), taskMetrics: newTaskMetrics()}
	return s.NewTasks("test", retryDelay)
}

func always() bool { return true }

func checkTaskMetrics(t *testing.T, tasks *Tasks, wantFailures float64, wantSuccess int64) {
	t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(tasks.failures, tasks.lastSuccess)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	failures, success := families[0].Metric[0].Counter.GetValue(), int64(families[1].Metric[0].Gauge.GetValue())
	if failures != wantFailures || success != wantSuccess {
		t.Errorf("got %v failures and a success at %d, want %v and %d", failures, success, wantFailures, wantSuccess)
	}
}

func TestAKeyRunsOnceAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks := newTestTasks(0)
		ctx, endLeadership := context.WithCancel(t.Context())
		started := make(map[string]int)
		for _, key := range []string{"a", "b", "a", "idle"} {
			tasks.Start(ctx, key, func() bool { return key != "idle" }, func(ctx context.Context) (bool, error) {
				started[key]++
				<-ctx.Done()
				return true, ctx.Err()
			})
			synctest.Wait()
		}
		endLeadership()
		synctest.Wait()
		if want := map[string]int{"a": 1, "b": 1}; !maps.Equal(started, want) {
			t.Errorf("got the rounds %v, want %v", started, want)
		}
		if len(tasks.busy) > 0 {
			t.Errorf("%v are still busy", tasks.busy)
		}
		checkTaskMetrics(t, tasks, 0, 0)
	})
}

func TestAFailedTaskPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const retryDelay = 5 * time.Second
		tasks, rounds := newTestTasks(retryDelay), 0
		tickAfter := func(pause time.Duration, wantRounds int) {
			t.Helper()
			time.Sleep(pause)
			synctest.Wait()
			tasks.Start(t.Context(), "", always, func(context.Context) (more bool, err error) {
				if rounds++; rounds == 1 {
					return false, errors.New("the store is down")
				}
				return rounds < 4, nil
			})
			synctest.Wait()
			if rounds != wantRounds {
				t.Errorf("got %d rounds, want %d", rounds, wantRounds)
			}
		}
		tickAfter(0, 1)
		tickAfter(retryDelay-time.Second, 1)
		checkTaskMetrics(t, tasks, 1, 0)
		tickAfter(time.Second, 4)
		checkTaskMetrics(t, tasks, 1, time.Now().Unix())
	})
}

package work_test

import (
	"context"
	"runtime"
	"strings"
	"testing"

	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
)

// crashes are jobs with a bug, by a text that their error output must have.
var crashes = map[string]func(context.Context, *work.Task) error{
	"panic: plain":       func(context.Context, *work.Task) error { panic("plain") },
	"panic: long long":   func(context.Context, *work.Task) error { panic(strings.Repeat("long ", 1000)) },
	"panic_test.go":      func(_ context.Context, t *work.Task) error { return []error{}[len(t.Payload)] },
	"nil pointer":        func(context.Context, *work.Task) error { return (*work.Failure)(nil) },
	"runtime.Goexit":     func(context.Context, *work.Task) error { runtime.Goexit(); return nil },
	"said\npanic: later": func(_ context.Context, t *work.Task) error { t.Tail = "said"; panic("later") },
	"panic: storing":     func(_ context.Context, t *work.Task) error { t.BeginStoring(); panic("storing") },
	"panic: streaming": func(ctx context.Context, t *work.Task) error {
		t.Stream(ctx, strings.NewReader("output"))
		panic("streaming")
	},
	"panic: in callbacks too": func(ctx context.Context, t *work.Task) error {
		t.Settled = func() { panic("settled") }
		_ = t.Stream(ctx, (*strings.Reader)(nil))()
		panic("in callbacks too")
	},
}

func TestAJobThatPanicsFailsAlone(t *testing.T) {
	inSite(t, func(t *testing.T, s *site) {
		finish := make(chan struct{})
		defer s.work(s.Dial(), work.Worker{}, func(ctx context.Context, task *work.Task) error {
			if crash := crashes[string(task.Payload)]; crash != nil {
				return crash(ctx, task)
			}
			<-finish
			return nil
		})()
		neighbour := s.submit(&pb.JobSpec{})
		s.await(neighbour, "running")
		for want := range crashes {
			j := s.await(s.submit(&pb.JobSpec{Payload: []byte(want)}), "ended")
			if j.Outcome != "failed" || j.Losses != 0 || !strings.Contains(j.Tail, want) {
				t.Errorf("got %v, want it failed with %q", j, want)
			}
		}
		close(finish)
		if j := s.await(neighbour, "ended"); j.Outcome != "succeeded" || j.Losses != 0 {
			t.Errorf("the other job is %v, want it to succeed undisturbed", j)
		}
	})
}

package bench

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestLoad(t *testing.T) {
	const took = 150 * time.Millisecond
	for _, test := range []struct {
		name           string
		load           load
		calls, notMade uint64
		max            time.Duration
	}{
		{"one after the other", load{callers: 2, duration: time.Second}, 14, 0, took},
		{"as they are due", load{callers: 2, rate: 10, duration: time.Second}, 10, 0, took},
		// Call i is due after i*100 ms, and begins when the one before is answered.
		{"later than they are due", load{callers: 1, rate: 10, duration: time.Second}, 7, 3, took + 6*50*time.Millisecond},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, err := test.load.run(t.Context(), func(context.Context, int, int) (uint64, error) {
					time.Sleep(took)
					return 2, nil
				})
				if err != nil {
					t.Fatal(err)
				}
				if got := m.latencies; got.count != test.calls || m.notMade != test.notMade || got.max != test.max || m.moved != 2*test.calls {
					t.Errorf("got %d calls that moved %d, %d not made, the longest %s; want %d, %d, %d, %s",
						got.count, m.moved, m.notMade, got.max, test.calls, 2*test.calls, test.notMade, test.max)
				}
			})
		})
	}
}

func TestAFailedCallEndsTheLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("refused")
		_, err := load{callers: 3, duration: time.Hour}.run(t.Context(), func(_ context.Context, caller, n int) (uint64, error) {
			time.Sleep(time.Second)
			if caller == 1 && n == 2 {
				return 0, refused
			}
			return 0, nil
		})
		if !errors.Is(err, refused) {
			t.Errorf("got %v, want %v", err, refused)
		}
	})
}

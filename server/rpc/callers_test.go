package rpc

import (
	"fmt"
	"testing"
	"time"
)

// TestBusyCallersSurviveACrowd: the table stays bounded, and a busy caller that arrives when it is full is still counted.
func TestBusyCallersSurviveACrowd(t *testing.T) {
	t.Parallel()
	now := time.Unix(6000, 0)
	var counts callerCounts
	add := func(caller string) {
		counts.add(&callRecord{caller: caller, method: "/m", kind: kindOK, begin: now}, 1)
	}
	var late uint64
	for i := range 10 * maxCallerCounts {
		add(fmt.Sprint("/user/quiet", i))
		if i > 2*maxCallerCounts && i%100 == 0 {
			add("/user/late")
			late++
		}
	}
	recent := counts.recent(now)
	if len(recent) > maxCallerCounts {
		t.Errorf("got %d counts, want at most %d", len(recent), maxCallerCounts)
	}
	var got uint64
	for _, count := range recent {
		if count.Caller == "/user/late" {
			got = count.Calls
		}
	}
	if got != late {
		t.Errorf("the busy caller has %d calls, want %d", got, late)
	}
}

func TestCallerCountsCoverTwoMinutes(t *testing.T) {
	t.Parallel()
	var counts callerCounts
	// Each step adds its calls at its second, and then reads the sum.
	for _, step := range []struct{ second, calls, want uint64 }{
		{0, 1, 1}, {59, 2, 3}, {60, 4, 7}, {119, 0, 7}, {120, 0, 4}, {121, 8, 12}, {240, 0, 0}, {300, 16, 16},
		{60, 32, 32}, // the clock is set back
	} {
		now := time.Unix(6000+int64(step.second), 0)
		if step.calls > 0 {
			counts.add(&callRecord{caller: "/user/a", method: "/m", kind: kindOK, begin: now}, step.calls)
		}
		var got uint64
		for _, count := range counts.recent(now) {
			got += count.Calls
		}
		if got != step.want {
			t.Errorf("at second %d: got %d calls, want %d", step.second, got, step.want)
		}
	}
}

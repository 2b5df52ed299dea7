package store

import (
	"testing"
	"time"
)

func TestGapBetweenRounds(t *testing.T) {
	const us, ms = time.Microsecond, time.Millisecond
	for _, test := range []struct {
		name                  string
		quickest, usual, want time.Duration
	}{
		{"idle nodes in one rack", 150 * us, 170 * us, minRoundGap},
		{"idle nodes at two sites", 16 * ms, 17 * ms, 2 * ms},
		{"a fairly busy CPU", 1000 * us, 1400 * us, 400 * us},
		{"a CPU that is the limit", 200 * us, 900 * us, readIndexTimeout},
	} {
		var durations roundDurations
		for range roundsPerSample { // an earlier sample has no influence
			durations.add(us)
		}
		durations.add(test.quickest)
		durations.add(time.Second) // nor has one stall
		for range roundsPerSample - 2 {
			durations.add(test.usual)
		}
		if durations.gap != test.want {
			t.Errorf("%s: got a gap of %v, want %v", test.name, durations.gap, test.want)
		}
	}
}

func TestHintKeepsTheLaterEntry(t *testing.T) {
	var hint commitHint
	for _, step := range []struct{ reported, want entryID }{
		{entryID{7, 2}, entryID{7, 2}},
		{entryID{6, 2}, entryID{7, 2}},
		{entryID{8, 2}, entryID{8, 2}},
		{entryID{9, 3}, entryID{9, 3}},
		{entryID{8, 2}, entryID{9, 3}},
	} {
		hint.set(step.reported)
		if got := *hint.entry.Load(); got != step.want {
			t.Errorf("after %v: got %v, want %v", step.reported, got, step.want)
		}
	}
}

package store

import (
	"testing"
	"time"
)

func TestWhichDiskIsSlow(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		name           string
		writes         int
		interval, took time.Duration
		majority       time.Duration
		want           bool
	}{
		{"slow under load", 400, 100 * ms, 100 * ms, 4 * ms, true},
		{"slow with few writes", 12, time.Minute, 100 * ms, 4 * ms, true},
		{"a few unlucky writes", 3, time.Minute, 100 * ms, 4 * ms, false},
		{"a short burst", 200, 100 * ms, 100 * ms, 4 * ms, false},
		{"slower but fast", 400, 100 * ms, 5 * ms, ms / 10, false},
		{"a little slower", 400, 100 * ms, 30 * ms, 10 * ms, false},
		{"older nodes report nothing", 400, 100 * ms, 100 * ms, 0, false},
	} {
		var times writeTimes
		var speed diskSpeed
		for i := range test.writes {
			times.add(time.Unix(0, 0).Add(time.Duration(i)*test.interval), test.took)
			speed.update(times.reading(), test.majority)
		}
		if got := speed.isSlow(); got != test.want {
			t.Errorf("%s: slow is %t, want %t", test.name, got, test.want)
		}
	}
}

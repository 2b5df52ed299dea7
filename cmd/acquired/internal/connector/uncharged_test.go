package connector

import "testing"

// A job with a billing of 60 has run for 1000 of its 3600 seconds, and Slurm counts every 300.
func TestCountedPartOfARunningJob(t *testing.T) {
	for _, c := range []struct {
		name        string
		limit       int64
		share       share
		wantSeconds int64
	}{
		{"counted after 900 seconds", 3600, share{used: 5900, running: 2700}, 900},
		{"no time limit", 0, share{used: 5900, running: 1 << 40}, 700},
		{"the usage was reset", 3600, share{used: 300, running: 2700}, 300},
		{"another job started after sshare", 7200, share{used: 5900, running: 2700}, 1000},
	} {
		sums := unchargedSums{atLeast: 60 * 700, soFar: 60 * 1000, atLimit: 60 * c.limit}
		if got := sums.countedIn(c.share); got != 60*c.wantSeconds {
			t.Errorf("%s: got %d billing seconds, want %d", c.name, got, 60*c.wantSeconds)
		}
	}
}

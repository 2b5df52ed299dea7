package clock

import (
	"testing"
	"time"
)

// unknown stands for a node that does not know the time.
const unknown = time.Duration(-1 << 62)

// during gives clocks of which the first few are wrong for a while.
func during(from, until time.Duration, by ...time.Duration) func(int, time.Duration) time.Duration {
	return func(clock int, at time.Duration) time.Duration {
		if clock >= len(by) || at < from || at >= until {
			return 0
		}
		return by[clock]
	}
}

// TestClockFollowsTheTime: what is wrong for a while, or at one of several nodes, does not
// change the time in the log, which never goes back and comes to the time again.
func TestClockFollowsTheTime(t *testing.T) {
	t.Parallel()
	const day, ever = 24 * time.Hour, 1 << 60
	for _, test := range []struct {
		name   string
		clocks int
		// away is how old the last time in the log is at the start; 0 is a new cluster.
		away time.Duration
		// offset is how far a clock is ahead, so long after the start.
		offset func(clock int, at time.Duration) time.Duration
		// want is how far the time in the log is ahead of the time, so long after the start.
		want map[time.Duration]time.Duration
	}{
		{"one, right", 1, 0, during(0, 0), map[time.Duration]time.Duration{0: 0, time.Minute: 0}},
		{"one, ahead for three seconds", 1, 0, during(10*time.Second, 13*time.Second, 2*time.Hour),
			map[time.Duration]time.Duration{11 * time.Second: 0, 13 * time.Second: 0, 5 * time.Minute: 0}},
		{"one, days ahead for most of a minute", 1, 0, during(10*time.Second, 69*time.Second, 10*day),
			map[time.Duration]time.Duration{68 * time.Second: 0, 5 * time.Minute: 0}},
		{"one, suspended", 1, 0, during(10*time.Second, ever, 8*time.Hour),
			map[time.Duration]time.Duration{69 * time.Second: 0, 70 * time.Second: 8 * time.Hour}},
		{"one, set back", 1, 0, during(10*time.Second, ever, -time.Hour),
			map[time.Duration]time.Duration{70 * time.Second: 0, 670 * time.Second: -5 * time.Minute, 4 * time.Hour: -time.Hour}},
		{"one, three times as fast", 1, 0, func(_ int, at time.Duration) time.Duration { return 2 * at },
			map[time.Duration]time.Duration{time.Minute: 0, time.Hour: 0}},
		{"one, away for minutes", 1, 10 * time.Minute, during(0, 0), map[time.Duration]time.Duration{0: 0}},
		{"one, away for a weekend", 1, 60 * time.Hour, during(0, 0),
			map[time.Duration]time.Duration{9 * time.Second: unknown, 10 * time.Second: 0}},
		{"one, wrong when it starts", 1, time.Hour, during(0, 5*time.Second, 10*day),
			map[time.Duration]time.Duration{14 * time.Second: unknown, 15 * time.Second: 0}},
		{"three, away for a weekend, one wrong", 3, 60 * time.Hour, during(0, ever, 10*day), map[time.Duration]time.Duration{0: 0, time.Hour: 0}},
		{"three, one behind", 3, 0, during(10*time.Second, ever, -30*time.Minute), map[time.Duration]time.Duration{time.Minute: 0, time.Hour: 0}},
		{"three, two wrong alike for seconds", 3, 0, during(10*time.Second, 15*time.Second, 2*time.Hour, 2*time.Hour),
			map[time.Duration]time.Duration{14 * time.Second: 0, time.Minute: 0}},
		{"three, two wrong in two ways", 3, 0, during(10*time.Second, time.Hour, 2*time.Hour, -day),
			map[time.Duration]time.Duration{59 * time.Minute: 0, 2 * time.Hour: 0}},
		{"three, two wrong in two ways when they start", 3, day, during(0, ever, 10*day, 2*time.Hour),
			map[time.Duration]time.Duration{9 * time.Second: unknown, 10 * time.Second: 0}},
		{"three, suspended together", 3, 0, during(10*time.Second, ever, 8*time.Hour, 8*time.Hour, 8*time.Hour),
			map[time.Duration]time.Duration{19 * time.Second: 0, 20 * time.Second: 8 * time.Hour}},
		{"three, with a log that is ahead", 3, -2 * time.Hour, during(0, 0),
			map[time.Duration]time.Duration{0: 2 * time.Hour, time.Hour: 90 * time.Minute, 4 * time.Hour: 0, 5 * time.Hour: 0}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			start := time.Now()
			c := New(func() time.Time { return time.Time{} })
			least, last, before := int64(0), time.Duration(0), int64(0)
			if test.away != 0 {
				least = start.Add(-test.away).UnixNano()
			}
			for at := range test.want {
				last = max(last, at)
			}
			for at := time.Duration(0); at <= last; at += time.Second {
				moment := start.Add(at)
				var told []int64
				for clock := range test.clocks {
					told = append(told, moment.Add(test.offset(clock, at)).UnixNano())
				}
				c.Follow(moment, told, test.clocks, least)
				ahead := unknown
				if c.IsKnown() {
					now := c.Logged(moment).UnixNano()
					if now < before {
						t.Fatalf("after %s the time in the log goes back by %s", at, time.Duration(before-now))
					}
					before, ahead = now, time.Duration(now-moment.UnixNano())
				}
				if want, asked := test.want[at]; asked && (ahead-want).Abs() > Slack {
					t.Errorf("after %s the time in the log is %s ahead, want %s", at, ahead, want)
				}
			}
		})
	}
}

func TestOnlyRecentReadingsCount(t *testing.T) {
	t.Parallel()
	moment := time.Now()
	c := New(func() time.Time { return moment })
	c.RecordPeer("new", Reading{moment.UnixNano(), moment})
	c.RecordPeer("gone", Reading{moment.UnixNano(), moment.Add(-2 * clockHeardFor)})
	for _, test := range []struct {
		voters []string
		told   int
	}{
		{[]string{"self"}, 1},
		{[]string{"self", "new"}, 2},
		{[]string{"self", "silent", "gone"}, 1},
		{[]string{"new", "silent"}, 1},
	} {
		if told := c.VoterTimes(moment, "self", test.voters); len(told) != test.told {
			t.Errorf("of %v %d tell a time, want %d", test.voters, len(told), test.told)
		}
	}
}

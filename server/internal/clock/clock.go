// Package clock provides the time that a majority of the cluster agrees on, and the log time.
package clock

import (
	"slices"
	"sync"
	"time"
)

// A node asks two things of its clock.
//
// What time is it? The system clock of one node may be wrong, so this is what more
// than half of the voters say. Between two comparisons the time advances by what
// passed on the monotonic clock. A time that is far from the one before is taken only
// after it was told for a while.
//
// What time is it in the log? Entries, credentials and whatever is compared with them
// have that time. It never goes back. When it is ahead of the time, it runs at half
// speed until the time has caught up.
//
// docs/adr/0019-clocks.md says why.

const (
	// Slack is how much two clocks may differ and still be considered in agreement.
	Slack = 2 * time.Second
	// A node reads its own clock every clockInterval, and asks the others for theirs
	// every askClocksInterval, or each time while it is in doubt.
	Interval     = time.Second
	PollInterval = 10 * time.Second
	FirstRetry   = 100 * time.Millisecond
	// A clock that was heard longer ago does not count.
	clockHeardFor = 3 * PollInterval

	// How long a large time jump must persist before it is accepted: when reported by a majority of
	// several voters, by the only voter, and by the only voter at startup.
	jumpOfMajority = 10 * time.Second
	jumpOfOne      = time.Minute
	startOfOne     = 10 * time.Second
	// MaxIdle is how old the log time becomes when nothing is written. A node alone
	// that was away for less than twice as long starts at once.
	MaxIdle = 15 * time.Minute
)

// Reading is a clock's time at a moment of this process's monotonic clock.
type Reading struct {
	Nanos  int64 // since 1970
	Moment time.Time
}

// at extrapolates the reading to another moment.
func (r Reading) at(moment time.Time) int64 { return r.Nanos + int64(moment.Sub(r.Moment)) }

// Clock is the clock of the cluster at one node.
type Clock struct {
	// System reads the clock of the machine.
	System func() time.Time
	// Known is closed when the node knows the time.
	Known chan struct{}

	mu sync.Mutex
	// time is the time, as the voters agreed on it last.
	time Reading
	// doubted is the first reading of a large jump that is not yet accepted, or zero.
	doubted Reading
	// log is the time in the log, and behind how far it was behind the time.
	log    Reading
	behind time.Duration
	// heard holds the other nodes' clock readings. Nanos are 0 for a release that does not report
	// its clock.
	heard map[string]Reading
}

func New(system func() time.Time) *Clock {
	return &Clock{System: system, Known: make(chan struct{}), heard: make(map[string]Reading)}
}

// Read returns a reading of the system clock. It retries if the process was paused between reading
// the two clocks.
func (c *Clock) Read() (told Reading) {
	for {
		told.Moment = time.Now()
		told.Nanos = c.System().UnixNano()
		if time.Since(told.Moment) < Slack/10 {
			return told
		}
	}
}

func (c *Clock) IsKnown() bool {
	select {
	case <-c.Known:
		return true
	default:
		return false
	}
}

// Real returns the time at a moment. A node that does not know it yet believes its own clock.
func (c *Clock) Real(moment time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.IsKnown() {
		return c.System().Round(0)
	}
	return time.Unix(0, c.time.at(moment))
}

// Logged returns the time in the log at a moment.
func (c *Clock) Logged(moment time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.IsKnown() {
		return c.System().Round(0)
	}
	return time.Unix(0, c.logAt(moment))
}

// Now returns the time in the log.
func (c *Clock) Now() time.Time { return c.Logged(time.Now()) }

func (c *Clock) logAt(moment time.Time) int64 {
	return c.log.at(moment) + int64(slew(c.behind, moment.Sub(c.log.Moment)))
}

// slew returns how much of a difference a clock makes up for in the time that passed: it
// runs at half its speed at least, and at one and a half at most.
func slew(difference, passed time.Duration) time.Duration {
	most := max(0, passed/2)
	return min(max(difference, -most), most)
}

// Agreement returns the time that a majority of the voters agree on: the middle of the closest
// readings.
func Agreement(told []int64, voters int) (nanos int64, ok bool) {
	slices.Sort(told)
	quorum := voters/2 + 1
	closest := Slack
	for i := 0; i+quorum <= len(told); i++ {
		if spread := time.Duration(told[i+quorum-1] - told[i]); spread <= closest && (!ok || spread < closest) {
			nanos, closest, ok = told[i+(quorum-1)/2], spread, true
		}
	}
	return nanos, ok
}

// Follow updates the clock from the voters' readings at a moment. The log time never falls below
// least, the newest that the node knows.
func (c *Clock) Follow(moment time.Time, told []int64, voters int, least int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known, before := c.IsKnown(), c.time.at(moment)
	target, agreed := Agreement(told, voters)
	switch {
	case known && !agreed: // nobody knows better than what passed since
		c.doubted = Reading{}
	case known && near(target, before):
		c.doubted = Reading{}
		made := slew(time.Duration(target-before), moment.Sub(c.time.Moment))
		c.time = Reading{before + int64(made), moment}
	case known:
		if c.toldFor(target, moment) >= patience(voters) {
			c.time = Reading{target, moment}
		}
	case agreed && (voters > 1 || startsAtOnce(target, least)):
		c.time = Reading{target, moment}
	case len(told) > voters/2: // more than half told a time, and not the same
		target = earliest(told, least)
		if c.toldFor(target, moment) >= startOfOne {
			c.time = Reading{target, moment}
		}
	}
	if c.time.Moment.IsZero() {
		return
	}
	if !known {
		c.log, c.doubted = Reading{least, moment}, Reading{}
		close(c.Known)
	}
	c.keepLog(moment, least)
}

// toldFor returns how long a large time jump has persisted.
func (c *Clock) toldFor(nanos int64, moment time.Time) time.Duration {
	if c.doubted.Moment.IsZero() || !near(nanos, c.doubted.at(moment)) {
		c.doubted = Reading{nanos, moment}
	}
	return moment.Sub(c.doubted.Moment)
}

// patience is how long a node that knows the time waits until it believes another.
func patience(voters int) time.Duration {
	if voters > 1 {
		return jumpOfMajority
	}
	return jumpOfOne
}

// startsAtOnce reports whether the only voter can believe its clock when it starts: the
// cluster is new, or was not away for long.
func startsAtOnce(nanos, least int64) bool {
	return least == 0 || near(nanos, least) || nanos > least && nanos-least < int64(2*MaxIdle)
}

// earliest returns the first of the times that is not before least, as a time that is too
// late cannot be taken back. If all are before it, it gives the last.
func earliest(told []int64, least int64) int64 {
	slices.Sort(told)
	for _, nanos := range told {
		if nanos > least || near(nanos, least) {
			return nanos
		}
	}
	return told[len(told)-1]
}

func near(a, b int64) bool { return time.Duration(a-b).Abs() <= Slack }

// keepLog makes the time in the log follow the time. It jumps only forwards.
func (c *Clock) keepLog(moment time.Time, least int64) {
	now := max(c.logAt(moment), least)
	behind := time.Duration(c.time.at(moment) - now)
	if behind > Slack {
		now, behind = now+int64(behind), 0
	}
	c.log, c.behind = Reading{now, moment}, behind
}

// Offset is how far the clock of the machine is ahead of the time. ok is false until the
// node knows the time.
func (c *Clock) Offset() (ahead time.Duration, ok bool) {
	own := c.Read()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.IsKnown() {
		return 0, false
	}
	return time.Duration(own.Nanos - c.time.at(own.Moment)), true
}

// IsWrong reports whether the system clock differs from the agreed time.
func (c *Clock) IsWrong() bool {
	ahead, ok := c.Offset()
	return ok && ahead.Abs() > Slack
}

// InDoubt reports whether the node does not know the time, or a clock disagrees with it.
func (c *Clock) InDoubt() bool {
	wrong := c.IsWrong()
	c.mu.Lock()
	defer c.mu.Unlock()
	return wrong || !c.IsKnown() || !c.doubted.Moment.IsZero()
}

// LogAhead is how far the time in the log is ahead of the time at a moment; 0 is not
// by more than clocks differ.
func (c *Clock) LogAhead(moment time.Time) time.Duration {
	if ahead := c.Logged(moment).Sub(c.Real(moment)); ahead > Slack {
		return ahead
	}
	return 0
}

// OffsetOf is offset for another node, as far as it was heard lately.
func (c *Clock) OffsetOf(node string) (ahead time.Duration, ok bool) {
	moment := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	told, heard := c.heard[node]
	if !c.IsKnown() || !heard || told.Nanos == 0 || moment.Sub(told.Moment) > clockHeardFor {
		return 0, false
	}
	return time.Duration(told.at(moment) - c.time.at(moment)), true
}

// RecordPeer stores a node's clock reading.
func (c *Clock) RecordPeer(node string, told Reading) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.heard[node] = told
}

// VoterTimes returns the voters' times at a moment, and how many voters count. Voters whose release
// does not report its clock are excluded.
func (c *Clock) VoterTimes(moment time.Time, self string, voters []string) (told []int64, count int) {
	own := c.Read()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, voter := range voters {
		heard, ok := c.heard[voter]
		switch {
		case voter == self:
			told = append(told, own.at(moment))
		case !ok || moment.Sub(heard.Moment) > clockHeardFor:
		case heard.Nanos == 0:
			continue
		case near(heard.at(moment), own.at(moment)):
			told = append(told, own.at(moment)) // they differ by how long the answer took, too
		default:
			told = append(told, heard.at(moment))
		}
		count++
	}
	return told, count
}

// Package clock provides the time that a majority of the cluster agrees on, and the log time.
package clock

import (
	"slices"
	"sync"
	"time"
)

// A Clock provides two times.
//
// The agreed time (Real) is what a majority of the voters' system clocks say, because one node's clock may be wrong.
// Between two comparisons it advances with the monotonic clock. A large jump is accepted only after it has persisted
// for a while.
//
// The log time (Logged, Now) is used for log entries, credentials and everything that is compared with them. It never
// goes back. When it is ahead of the agreed time, it runs at half speed until the agreed time has caught up.
//
// A "moment" is a reading of this process's monotonic clock. docs/adr/0019-clocks.md explains the design.

const (
	// Slack is how much two clocks may differ and still be considered in agreement.
	Slack = 2 * time.Second
	// A node reads its own clock every Interval. It asks the other nodes for their clocks every PollInterval, or at
	// every reading while it is in doubt (see InDoubt).
	Interval     = time.Second
	PollInterval = 10 * time.Second
	FirstRetry   = 100 * time.Millisecond
	// clockHeardFor is how long another node's reading counts.
	clockHeardFor = 3 * PollInterval

	// How long a large time jump must persist before it is accepted: when reported by a majority of
	// several voters, by the only voter, and by the only voter at startup.
	jumpOfMajority = 10 * time.Second
	jumpOfOne      = time.Minute
	startOfOne     = 10 * time.Second
	// MaxIdle is how old the log time may become when nothing is written. A single node that was down for less than
	// twice as long trusts its clock at once when it starts.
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
	// Known is closed once the node has an agreed time.
	Known chan struct{}

	mu sync.Mutex
	// time is the latest agreed time.
	time Reading
	// doubted is the first reading of a large jump that is not yet accepted, or zero.
	doubted Reading
	// log is the log time at the latest update. behind is how far it then lagged the agreed time; it is negative if
	// the log time was ahead.
	log    Reading
	behind time.Duration
	// heard holds the other nodes' clock readings.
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

// Real returns the agreed time at a moment. Until there is an agreed time, it returns the system clock.
func (c *Clock) Real(moment time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.IsKnown() {
		return c.System().Round(0)
	}
	return time.Unix(0, c.time.at(moment))
}

// Logged returns the log time at a moment.
func (c *Clock) Logged(moment time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.IsKnown() {
		return c.System().Round(0)
	}
	return time.Unix(0, c.logAt(moment))
}

// Now returns the current log time.
func (c *Clock) Now() time.Time { return c.Logged(time.Now()) }

func (c *Clock) logAt(moment time.Time) int64 {
	return c.log.at(moment) + int64(slew(c.behind, moment.Sub(c.log.Moment)))
}

// slew returns how much of a difference a clock corrects in the time that passed. The correction is at most half of
// that time, so the clock runs at between half and one and a half times its normal speed.
func slew(difference, passed time.Duration) time.Duration {
	most := max(0, passed/2)
	return min(max(difference, -most), most)
}

// Agreement returns the time that a majority of the voters agree on. It finds the majority whose readings are closest
// together, and returns their median. ok is false if no majority is within Slack.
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

// Follow updates the clock from the voters' readings at a moment. The log time never falls below least, which is the
// newest log time that the node has seen.
func (c *Clock) Follow(moment time.Time, told []int64, voters int, least int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known, before := c.IsKnown(), c.time.at(moment)
	target, agreed := Agreement(told, voters)
	switch {
	// Without a majority, keep advancing with the monotonic clock.
	case known && !agreed:
		c.doubted = Reading{}
	// Correct a small difference gradually.
	case known && near(target, before):
		c.doubted = Reading{}
		made := slew(time.Duration(target-before), moment.Sub(c.time.Moment))
		c.time = Reading{before + int64(made), moment}
	// Accept a large jump only after it has persisted.
	case known:
		if c.jumpDuration(target, moment) >= patience(voters) {
			c.time = Reading{target, moment}
		}
	// In this case and the next, the node is starting and has no agreed time yet.
	case agreed && (voters > 1 || startsAtOnce(target, least)):
		c.time = Reading{target, moment}
	// A majority has answered, but the readings disagree, or the only voter's clock is implausible.
	case len(told) > voters/2:
		target = earliest(told, least)
		if c.jumpDuration(target, moment) >= startOfOne {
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

// jumpDuration records a reading that is far from the agreed time, and returns how long that jump has persisted.
func (c *Clock) jumpDuration(nanos int64, moment time.Time) time.Duration {
	if c.doubted.Moment.IsZero() || !near(nanos, c.doubted.at(moment)) {
		c.doubted = Reading{nanos, moment}
	}
	return moment.Sub(c.doubted.Moment)
}

// patience returns how long a large jump must persist before a node that has an agreed time accepts it.
func patience(voters int) time.Duration {
	if voters > 1 {
		return jumpOfMajority
	}
	return jumpOfOne
}

// startsAtOnce reports whether the only voter can trust its clock at startup, which it can if the cluster is new or
// was not down for long.
func startsAtOnce(nanos, least int64) bool {
	return least == 0 || near(nanos, least) || nanos > least && nanos-least < int64(2*MaxIdle)
}

// earliest returns the earliest reading that is not before least, allowing for Slack. It prefers early readings
// because a log time that is too late cannot be taken back. If all readings are before least, it returns the latest.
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

// keepLog makes the log time follow the agreed time. The log time can jump forwards, but never backwards.
func (c *Clock) keepLog(moment time.Time, least int64) {
	now := max(c.logAt(moment), least)
	behind := time.Duration(c.time.at(moment) - now)
	if behind > Slack {
		now, behind = now+int64(behind), 0
	}
	c.log, c.behind = Reading{now, moment}, behind
}

// Offset returns how far the system clock is ahead of the agreed time. ok is false until there is an agreed time.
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

// InDoubt reports whether the node has no agreed time, its system clock is wrong, or a large jump is pending.
func (c *Clock) InDoubt() bool {
	wrong := c.IsWrong()
	c.mu.Lock()
	defer c.mu.Unlock()
	return wrong || !c.IsKnown() || !c.doubted.Moment.IsZero()
}

// LogAhead returns how far the log time is ahead of the agreed time at a moment, or 0 if that is within Slack.
func (c *Clock) LogAhead(moment time.Time) time.Duration {
	if ahead := c.Logged(moment).Sub(c.Real(moment)); ahead > Slack {
		return ahead
	}
	return 0
}

// OffsetOf is Offset for another node's clock. ok is false if there is no recent reading from that node.
func (c *Clock) OffsetOf(node string) (ahead time.Duration, ok bool) {
	moment := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	told, heard := c.heard[node]
	if !c.IsKnown() || !heard || moment.Sub(told.Moment) > clockHeardFor {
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

// VoterTimes returns the voters' times at a moment. It leaves out the voters without a recent reading.
func (c *Clock) VoterTimes(moment time.Time, self string, voters []string) (told []int64) {
	own := c.Read()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, voter := range voters {
		heard, ok := c.heard[voter]
		switch {
		case voter == self:
			told = append(told, own.at(moment))
		case !ok || moment.Sub(heard.Moment) > clockHeardFor:
			continue
		case near(heard.at(moment), own.at(moment)):
			told = append(told, own.at(moment)) // a small difference may just be network delay
		default:
			told = append(told, heard.at(moment))
		}
	}
	return told
}

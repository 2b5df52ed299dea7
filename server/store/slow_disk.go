package store

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// Every write waits for the leader's disk, but only for the fastest of the followers' disks. A slow disk therefore
// hurts most on the leader. Each node compares the duration of its log writes with the durations that the other
// voters report in Hello, and a leader whose disk is slow transfers the leadership.

const (
	// A disk lags if its writes take longer than minSlowWrite, and slowFactor times as long as on a
	// majority of the voters.
	minSlowWrite = 10 * time.Millisecond
	slowFactor   = 4
	// A disk counts as slow once it has lagged for slowAfter and for at least minSlowWrites writes. The duration
	// outlasts most backups, and the count ignores a few unlucky writes in an idle cluster.
	slowAfter     = 30 * time.Second
	minSlowWrites = 10
	// slowHandoverInterval is the minimum time between handovers by a node whose disk recovered in between. If the
	// leader's own load is what slows a disk down, the leadership would otherwise keep moving.
	slowHandoverInterval = time.Hour
)

// diskSpeed is the result of comparing this node's disk with the others.
type diskSpeed struct {
	mu sync.Mutex
	// lagBegan is the first reading of the current lag, or nil.
	lagBegan *writeReading
	slow     bool
	// own and majority are the times that were last compared.
	own, majority time.Duration
}

// update compares a reading with the write time of a majority, which is 0 if that is unknown. It reports
// whether the disk has become slow, or has recovered.
func (d *diskSpeed) update(own writeReading, majority time.Duration) (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	wasSlow := d.slow
	// Keep the previous value while the majority's is unknown, so that a voter's restart does not clear the lag.
	majority = cmp.Or(majority, d.majority)
	d.own, d.majority = own.median, majority
	lags := majority > 0 && own.median > max(minSlowWrite, slowFactor*majority)
	switch {
	case !lags:
		d.lagBegan, d.slow = nil, false
	case d.lagBegan == nil:
		d.lagBegan = &own
	default:
		d.slow = own.newest.Sub(d.lagBegan.newest) >= slowAfter && own.count-d.lagBegan.count >= minSlowWrites
	}
	return d.slow != wasSlow
}

func (d *diskSpeed) isSlow() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.slow
}

// callsForHandover reports whether the disk is slow and a handover is likely to help. last is the time of the
// previous attempt. If the disk has stayed slow since then, the node tries again soon. If it recovered in between,
// it may be slow only while its node leads, so the node waits much longer.
func (d *diskSpeed) callsForHandover(last time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.slow {
		return false
	}
	hasStayedSlow := d.lagBegan.newest.Before(last)
	if hasStayedSlow {
		return time.Since(last) >= slowAfter
	}
	return time.Since(last) >= slowHandoverInterval
}

// describeSlowDisk returns "" unless this node's disk is slow.
func (s *Store) describeSlowDisk() string {
	s.speed.mu.Lock()
	defer s.speed.mu.Unlock()
	if !s.speed.slow {
		return ""
	}
	return fmt.Sprintf("the disk of %s is slow: a write to the log takes %s, against %s on other voters",
		s.data.Path, s.speed.own.Round(time.Millisecond), s.speed.majority.Round(10*time.Microsecond))
}

// fastestMajority returns the other voters with the fastest disks, as many as a write needs, and the
// write time of the slowest of them. It returns nothing if too few report one.
func (s *Store) fastestMajority() (ids []string, writeTime time.Duration) {
	voters, err := s.voters(s.raft.Load())
	if err != nil {
		return nil, 0
	}
	quorum := len(voters)/2 + 1
	times := s.peerHealth.logWriteTimes()
	ids = slices.DeleteFunc(voters, func(id string) bool { return times[id] == 0 })
	if len(ids) < quorum {
		return nil, 0
	}
	slices.SortFunc(ids, func(a, b string) int { return cmp.Compare(times[a], times[b]) })
	return ids[:quorum], times[ids[quorum-1]]
}

// compareDiskSpeed updates diskSpeed, and logs a change.
func (s *Store) compareDiskSpeed() {
	own := s.metrics.recentWrites.reading()
	_, majority := s.fastestMajority()
	if !s.speed.update(own, majority) {
		return
	}
	level, message := slog.LevelInfo, "the disk no longer counts as slow"
	if s.speed.isSlow() {
		level, message = slog.LevelWarn, "the disk is much slower than those of the other voters"
	}
	s.log.LogAttrs(s.life, level, message,
		slog.String("data", s.data.Path), slog.Duration("write", own.median), slog.Duration("others", majority))
}

// stepDownIfDiskIsSlow transfers leadership to a voter with a fast disk and a correct clock.
func (s *Store) stepDownIfDiskIsSlow(ctx context.Context, leadingSince time.Time) {
	if time.Since(leadingSince) < slowAfter || !s.speed.callsForHandover(s.lastSlowHandover) {
		return
	}
	candidates, _ := s.fastestMajority()
	candidates = slices.DeleteFunc(candidates, func(id string) bool { return !s.hasCorrectClock(id) })
	if len(candidates) == 0 {
		return
	}
	s.lastSlowHandover = time.Now()
	s.log.LogAttrs(ctx, slog.LevelWarn, "handing over the leadership, because the disk is slow")
	err := s.offerLeadership(ctx, func() string { return s.successor(ctx, candidates) })
	if err != nil && s.IsLeader() {
		s.log.LogAttrs(ctx, slog.LevelWarn, "the leadership was not handed over", slog.Any("error", err))
	}
}

package store

import (
	"context"
	"sync/atomic"
	"time"

	"acquired/server/internal/call"
)

const (
	// holdElections is for how many election timeouts a call is held. Followers need up to three to
	// notice that the leader's machine is gone, and each split vote costs up to two more.
	holdElections = 7
	// The pause between two attempts doubles within these bounds.
	firstHoldPause   = 5 * time.Millisecond
	longestHoldPause = 80 * time.Millisecond
)

// heldCalls tracks the calls that wait for a new leader.
type heldCalls struct {
	count atomic.Int64
	// leaderSeen is when the node last knew a leader, or else when it started Raft.
	leaderSeen atomic.Pointer[time.Time]
}

// Hold calls attempt, and repeats it for as long as it fails because the leader is changing. It returns
// the last error when the time or the number of held calls reaches its limit, or if the caller does not
// want to be held. attempt must be safe to repeat.
func (s *Store) Hold(ctx context.Context, attempt func() error) error {
	err := attempt()
	if !call.IsLeaderChange(err) || !call.MayHold(ctx) {
		return err
	}
	// Half of the slots stay free for calls that need no leader.
	defer s.held.count.Add(-1)
	if s.held.count.Add(1) > int64(s.config.Limits.Calls/2) {
		return err
	}
	began := time.Now()
	for pause := firstHoldPause; call.IsLeaderChange(err); pause = min(2*pause, longestHoldPause) {
		if pause >= s.holdTimeLeft(ctx, began) {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return err
		}
		err = attempt()
	}
	return err
}

// holdTimeLeft returns how much longer a call may be held that first failed at the given time.
func (s *Store) holdTimeLeft(ctx context.Context, began time.Time) time.Duration {
	leaderSeen := s.held.leaderSeen.Load()
	if leaderSeen == nil {
		return 0
	}
	election := max(time.Second, s.config.Timing.Heartbeat, s.config.Timing.Election)
	limit := holdElections * election
	if s.serving.Err() != nil {
		limit = election // enough for its own handover, and all nodes may be stopping
	}
	left := limit - max(time.Since(began), time.Since(*leaderSeen))
	if deadline, ok := ctx.Deadline(); ok {
		// A refusal tells the caller the reason and the outcome, which its own timeout would not.
		reserve := deadline.Sub(began) / 5
		left = min(left, time.Until(deadline)-reserve)
	}
	return left
}

package store

import (
	"context"
	"sync/atomic"
	"time"

	"acquired/proto/fault"
	"acquired/server/transport/call"
	"acquired/server/transport/limit"
)

// While the leader is changing, a node holds a call: it retries the call for a few seconds instead of returning an
// error. A client without retries of its own then sees an election only as a delay.

const (
	// holdElections is the longest that a call is held, in election timeouts. Followers need up to three timeouts
	// to notice that the leader's machine is gone, and each split vote costs up to two more.
	holdElections = 7
	// The pause between two attempts doubles within these bounds.
	firstHoldPause   = 5 * time.Millisecond
	longestHoldPause = 80 * time.Millisecond
)

// heldCalls tracks the calls that wait for a new leader.
type heldCalls struct {
	// byPrincipal limits held calls that are authenticated, and bySource the anonymous ones. Each allows half of
	// the node's limit for such calls, so that calls which need no leader can use the other half.
	byPrincipal, bySource *limit.Budget
	// leaderSeen is when the node last knew a leader, or else when it started Raft.
	leaderSeen atomic.Pointer[time.Time]
}

func newHeldCalls(l Limits) *heldCalls {
	return &heldCalls{
		byPrincipal: limit.NewBudget(l.Calls/2, l.PrincipalCalls/2),
		bySource:    limit.NewBudget(call.MaxAnonymousCalls/2, call.MaxAnonymousCallsPerSource/2),
	}
}

// admit reports whether there is room for the call.
func (h *heldCalls) admit(ctx context.Context) (release func(), ok bool) {
	if principal := call.PrincipalOf(ctx); principal != "" {
		return h.byPrincipal.TryAcquire(principal)
	}
	return h.bySource.TryAcquire(call.Source(ctx))
}

func (h *heldCalls) count() int { return h.byPrincipal.Used() + h.bySource.Used() }

// Hold calls attempt, and repeats it for as long as it fails because the leader is changing. It returns
// the last error when the time or the number of held calls reaches its limit, or if the caller does not
// want to be held. attempt must be safe to repeat.
func (s *Store) Hold(ctx context.Context, attempt func() error) error {
	err := attempt()
	if !call.IsLeaderChange(err) || !call.MayHold(ctx) {
		return err
	}
	release, ok := s.held.admit(ctx)
	if !ok {
		return err
	}
	defer release()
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

// HoldUnlessSent is Hold for an attempt that is safe to repeat only if it definitely had no effect.
func (s *Store) HoldUnlessSent(ctx context.Context, attempt func() error) (err error) {
	_ = s.Hold(ctx, func() error {
		err = attempt()
		if fault.OutcomeOf(err) != fault.Definite {
			return nil // this ends the hold, and the caller gets err
		}
		return err
	})
	return err
}

// holdTimeLeft returns how much longer a call may be held. began is when the call first failed.
func (s *Store) holdTimeLeft(ctx context.Context, began time.Time) time.Duration {
	leaderSeen := s.held.leaderSeen.Load()
	if leaderSeen == nil {
		return 0
	}
	election := max(time.Second, s.config.Timing.Heartbeat, s.config.Timing.Election)
	longest := holdElections * election
	if s.serving.Err() != nil {
		// This node is stopping. Wait only long enough for its own handover, because all nodes may be stopping.
		longest = election
	}
	// Time without a leader counts too, so that calls fail at once during a long outage.
	left := longest - max(time.Since(began), time.Since(*leaderSeen))
	if deadline, ok := ctx.Deadline(); ok {
		// Give up with a fifth of the caller's time to spare. Our error tells the caller the reason and whether
		// the write was applied, which the caller's own timeout would not.
		reserve := deadline.Sub(began) / 5
		left = min(left, time.Until(deadline)-reserve)
	}
	return left
}

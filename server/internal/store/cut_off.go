package store

import (
	"context"
	"time"

	"acquired/proto/fault"
)

// confirmTimeout is how long CheckRecent waits for the leader. It is well below the time that a
// client gives one attempt, so that the client learns why it should try another node.
const confirmTimeout = time.Second

// CheckRecent refuses unless the state has every write that was acknowledged more than maxReadyAge
// ago. That outlasts an election, and normally costs no message, because watchAge keeps asking.
func (s *Store) CheckRecent(ctx context.Context) error {
	limit := max(maxReadyAge, 5*s.config.Timing.Heartbeat, 5*s.config.Timing.Election)
	if s.confirmedWithin(limit) {
		return nil
	}
	// A node that has just started or resumed may be healthy, and only lack a confirmation.
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout+2*s.config.Timing.Commit)
	defer cancel()
	index, err := s.reads.index(ctx)
	if err == nil {
		err = s.applied.wait(ctx, index)
	}
	if err == nil {
		return nil
	}
	refusal := fault.Unserved(fault.Definite, "node %s cannot confirm that its permissions are at most %s old (%v): "+
		`use another node, or the read level "any" to accept old permissions`, s.config.Node, limit, err)
	return refusal.With("stale", s.config.Node)
}

// confirmedWithin reports whether a quorum has confirmed the state so recently, and since the node started.
func (s *Store) confirmedWithin(limit time.Duration) bool {
	s.fresh.mu.Lock()
	confirmed := s.fresh.holds
	s.fresh.mu.Unlock()
	// The monotonic clock stops while the machine is suspended, and the wall clock can be set back.
	now := time.Now()
	monotonicAge := now.Sub(confirmed)
	wallAge := now.Round(0).Sub(confirmed)
	return max(monotonicAge, wallAge) <= limit
}

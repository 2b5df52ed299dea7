package store

import (
	"context"
	"time"

	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// A node that is cut off from its cluster still has a state, but does not learn of new writes, such as a revoked
// permission. This file detects that condition. A state counts as confirmed when the node has applied an index
// that a quorum vouched for: see freshness.go.

// confirmTimeout is how long CheckRecent waits for the leader. It is well below the time that a
// client gives one attempt, so that the client learns why it should try another node.
const confirmTimeout = time.Second

// CheckRecent returns an error unless the state has every write that was acknowledged more than maxUnconfirmed
// ago. That limit is longer than an election. The check normally sends no message, because watchAge confirms the
// state continually in the background.
func (s *Store) CheckRecent(ctx context.Context) error {
	limit := s.maxUnconfirmed()
	if s.confirmedWithin(limit) {
		return nil
	}
	// A node that has just started or resumed may be healthy, and only lack a confirmation.
	err := s.Hold(ctx, func() error { return s.confirmState(ctx) })
	if err == nil {
		return nil
	}
	refusal := call.UnservedBecause(err, fault.Definite, "node %s cannot confirm that its copy of the permissions is at most %s old (%v): "+
		`use another node, or the read level "any" (--read any) to accept old permissions`, s.config.Node, limit, err)
	return refusal.With("stale", s.config.Node)
}

// confirmState catches up with the leader, within confirmTimeout.
func (s *Store) confirmState(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	index, err := s.reads.index(ctx)
	if err != nil {
		return err
	}
	return s.applied.wait(ctx, index)
}

// MarkIfCutOff adds the detail "stale" to an Unavailable fault if this node is cut off from the cluster. Without
// the detail, a client that has one address for all nodes would stay with this node and wait for an election.
func (s *Store) MarkIfCutOff(err error) error {
	f, ok := err.(*fault.Fault)
	if !ok || f.Kind != fault.Unavailable {
		return err
	}
	limit := s.maxUnconfirmed()
	if time.Since(s.fresh.started) <= limit || s.confirmedWithin(limit) {
		return err
	}
	return f.With("stale", s.config.Node)
}

// maxUnconfirmed returns how long a node may go without a confirmation before it counts as cut off.
func (s *Store) maxUnconfirmed() time.Duration {
	return max(maxReadyAge, 5*s.config.Timing.Heartbeat, 5*s.config.Timing.Election)
}

// confirmedWithin reports whether a quorum has confirmed the state within the limit. Confirmations from before the
// node started do not count.
func (s *Store) confirmedWithin(limit time.Duration) bool {
	s.fresh.mu.Lock()
	confirmed := s.fresh.asOf
	s.fresh.mu.Unlock()
	// The monotonic clock stops while the machine is suspended, and the wall clock can be set back, so use the
	// larger of the two ages. Round(0) strips the monotonic reading.
	now := time.Now()
	monotonicAge := now.Sub(confirmed)
	wallAge := now.Round(0).Sub(confirmed)
	return max(monotonicAge, wallAge) <= limit
}

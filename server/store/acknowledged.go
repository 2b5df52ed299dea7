package store

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/metadata"

	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// acknowledgedMark is the highest log index of any write whose response this process has relayed from the leader.
// A follower relays the response before it has applied the write itself. To let clients read their own writes,
// "seen" reads without an index wait until the node has applied the mark.
type acknowledgedMark struct {
	index atomic.Uint64

	mu sync.Mutex // held for all changes
	// sinceProbe is the highest index that was acknowledged after beginProbe.
	sinceProbe uint64
}

// advance raises the mark to index. It must be called before the client gets the response to that write.
func (m *acknowledgedMark) advance(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sinceProbe = max(m.sinceProbe, index)
	m.index.Store(max(m.index.Load(), index))
}

// beginProbe notes that the node is about to ask the leader for the committed index.
func (m *acknowledgedMark) beginProbe() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sinceProbe = 0
}

// endProbe takes the committed index that the leader reported. It lowers a mark that is beyond the leader's log,
// because reads would wait for that index in vain, but never below a write acknowledged since beginProbe. The mark
// can be too high after a restore that no later leader has in its history: see lostrestore.go.
func (m *acknowledgedMark) endProbe(committed uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	reachable := max(committed, m.sinceProbe)
	m.index.Store(min(m.index.Load(), reachable))
}

// AcknowledgeAnswer makes "seen" reads without an index wait for a write that the leader has answered. answer holds
// the headers and trailers of that call, and err is its fault.
func (s *Store) AcknowledgeAnswer(ctx context.Context, answer metadata.MD, err error) {
	if !call.IsBackground(ctx) && !errors.Is(err, fault.Unavailable) {
		s.acknowledged.advance(call.AppliedIndex(answer))
	}
}

// LacksAcknowledged reports whether the node has acknowledged a write that it has not applied yet.
func (s *Store) LacksAcknowledged() bool { return s.applied.index() < s.acknowledged.index.Load() }

// WaitAcknowledged waits until the state has every write that this node has acknowledged so far.
func (s *Store) WaitAcknowledged(ctx context.Context) error {
	beforeRestart := s.acknowledgedBeforeRestart(ctx)
	index := max(beforeRestart, s.acknowledged.index.Load())
	if s.applied.index() >= index {
		return nil
	}
	defer call.TracePart(ctx, "wait for state")()
	if err := s.canServe(ctx, &call.Info{Consistency: call.ReadSeen, Seen: index}); err != nil {
		return err
	}
	s.askForCommit(index)
	err := s.waitBriefly(ctx, index)
	if err == nil {
		return nil
	}
	if s.commitIndex() >= index && s.StaleReason() == "" {
		return s.applied.wait(ctx, index) // the node is only busy
	}
	return call.UnservedBecause(err, fault.Definite, `node %s may be missing a write that it has already acknowledged (%v): use another node, or the read level "any" to accept an old state`, s.config.Node, err)
}

// acknowledgedBeforeRestart returns an index that covers every write that the node acknowledged before it
// restarted. The mark is not persisted, so the node asks the leader. It returns 0 once the state has caught up, or
// if no leader answers. The result must not raise the mark, or the node would refuse reads throughout a later
// outage.
func (s *Store) acknowledgedBeforeRestart(ctx context.Context) uint64 {
	if !s.isUnconfirmedSinceStart() {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	index, err := s.reads.index(ctx)
	if err != nil {
		return 0
	}
	return index
}

// isUnconfirmedSinceStart reports whether the node serves the state on its disk, and no leader has confirmed it yet.
func (s *Store) isUnconfirmedSinceStart() bool {
	s.fresh.mu.Lock()
	defer s.fresh.mu.Unlock()
	return s.fresh.asOf.IsZero() && !s.fresh.incomplete
}

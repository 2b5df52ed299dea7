package store

import (
	"context"
	"errors"
	"log/slog"

	"google.golang.org/grpc/metadata"

	"acquired/proto/fault"
	"acquired/server/internal/call"
)

// A follower passes the leader's answer on before it has applied the write itself. So that a caller
// without an index of its own still reads that write, the node marks the newest index that it has
// acknowledged, and default reads wait for the mark. Writes do not wait.

// acknowledgedFile keeps the mark across a restart. It is synced only when the node stops.
const acknowledgedFile = "acknowledged"

// acknowledge makes default reads wait for the index. Call it before the caller gets its answer.
func (s *Store) acknowledge(index uint64) {
	_, err := s.acknowledged.advance(entryID{index: index})
	s.warnIfMarkUnsaved(err)
}

// warnIfMarkUnsaved does not stop the node, because the mark still holds in memory.
func (s *Store) warnIfMarkUnsaved(err error) {
	if err != nil {
		s.log.LogAttrs(s.life, slog.LevelWarn, "the acknowledged index was not saved", slog.Any("error", err))
	}
}

// AcknowledgeAnswer makes default reads wait for all that a call to the leader has written or seen.
// answer holds the headers and trailers of that call, and err is its fault.
func (s *Store) AcknowledgeAnswer(ctx context.Context, answer metadata.MD, err error) {
	if errors.Is(err, fault.Unavailable) {
		return
	}
	index := call.AppliedIndex(answer)
	if index == 0 { // a leader of an earlier release reports none for some calls
		s.acknowledgeLatest(ctx)
		return
	}
	s.acknowledge(index)
}

// acknowledgeLatest marks everything that the cluster has committed, if a leader confirms it.
func (s *Store) acknowledgeLatest(ctx context.Context) {
	if index, err := s.reads.index(ctx); err == nil {
		s.acknowledge(index)
	}
}

// LacksAcknowledged reports whether the node has acknowledged a write that it has not applied yet.
func (s *Store) LacksAcknowledged() bool { return s.applied.index() < s.acknowledged.load().index }

// WaitAcknowledged waits until the state has every write that this node has acknowledged, if the call
// is a default read.
func (s *Store) WaitAcknowledged(ctx context.Context, c *call.Info) error {
	if c.Consistency != call.ReadSeen || c.TracksIndex {
		return nil
	}
	if s.isUnconfirmedSinceStart() { // a power cut may have set the mark back
		s.acknowledgeLatest(ctx)
	}
	index := s.acknowledged.load().index
	if s.applied.index() >= index {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, seenTimeout)
	defer cancel()
	err := s.applied.wait(limited, index)
	if err == nil || !s.LacksAcknowledged() { // probeFreshness may have set the mark back
		return nil
	}
	r := s.raft.Load()
	if r != nil && r.CommitIndex() >= index && s.StaleReason() == "" {
		return s.applied.wait(ctx, index) // the node is only busy
	}
	return err
}

// isUnconfirmedSinceStart reports whether the node serves the state on its disk, and no leader has confirmed it yet.
func (s *Store) isUnconfirmedSinceStart() bool {
	s.fresh.mu.Lock()
	defer s.fresh.mu.Unlock()
	return s.fresh.holds.IsZero() && !s.fresh.incomplete
}

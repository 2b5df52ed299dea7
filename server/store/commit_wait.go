package store

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	statev1 "acquired/proto/acquired/state/v1"
)

// Raft tells a follower of a commit with the next entry, or after Timing.Commit. A follower on which somebody waits for
// changes does not wait that long. When an entry arrives, it asks the leader, which answers once it has applied the
// entry. The answer only becomes a commitHint, and never serves a read.

const (
	// maxCommitWait limits how long the leader delays an answer. Raft's own announcement remains as the fallback.
	maxCommitWait = 100 * time.Millisecond
	// busyPause is how long a follower stops asking after the next entry has overtaken an answer. Under such a load,
	// each entry soon brings the commit of the previous one, and asking would only cost CPU.
	busyPause = 50 * time.Millisecond
)

// commitAsker is the follower's side.
type commitAsker struct {
	// subscribers counts those who wait for changes on this node.
	subscribers atomic.Int32
	// newestCommand is the index of the last entry with commands that arrived while there were subscribers.
	newestCommand atomic.Uint64
	// arrived wakes askForCommits.
	arrived chan struct{}
}

// WantCommitsAtOnce makes a follower ask the leader for each commit, until stop is called.
func (s *Store) WantCommitsAtOnce() (stop func()) {
	s.asker.subscribers.Add(1)
	return func() { s.asker.subscribers.Add(-1) }
}

// noteEntries is called when entries arrive from the leader, before they are stored.
func (a *commitAsker) noteEntries(entries []*raft.Log) {
	if len(entries) == 0 || a.subscribers.Load() == 0 {
		return
	}
	last := entries[len(entries)-1]
	if last.Type != raft.LogCommand {
		return
	}
	a.newestCommand.Store(last.Index)
	select {
	case a.arrived <- struct{}{}:
	default:
	}
}

// askForCommits runs until the store stops. It has at most one request in flight.
func (s *Store) askForCommits() {
	for {
		select {
		case <-s.asker.arrived:
		case <-s.life.Done():
			return
		}
		index := s.asker.newestCommand.Load()
		s.askForCommitOf(index)
		if s.asker.newestCommand.Load() == index {
			continue
		}
		select {
		case <-time.After(busyPause):
		case <-s.life.Done():
			return
		}
	}
}

// askForCommitOf ignores failures, because Raft announces the commit anyway.
func (s *Store) askForCommitOf(index uint64) {
	leader := s.LeaderID()
	if index <= s.commitIndex() || leader == "" || leader == s.config.Node {
		return
	}
	ctx, cancel := context.WithTimeout(s.life, 2*maxCommitWait)
	defer cancel()
	res, err := s.peers.askReadIndex(ctx, leader, &statev1.ReadIndexRequest{Term: s.term(), AfterIndex: index})
	if err == nil {
		s.hint.set(entryID{res.Index, res.Term})
	}
}

// appliedAfter is the leader's side. It returns the newest applied entry, once that is at least index or after
// maxCommitWait. An applied entry is committed whoever leads now, so no quorum has to confirm it.
func (s *Store) appliedAfter(ctx context.Context, index uint64) (*statev1.ReadIndexResponse, error) {
	if !s.IsLeader() {
		return nil, s.NotLeader()
	}
	ctx, cancel := context.WithTimeout(ctx, maxCommitWait)
	defer cancel()
	_ = s.applied.wait(ctx, index) // an older entry is a valid answer too
	at := s.machine.Position()
	if err := checkCommitted(at.Index, s.commitIndex()); err != nil {
		return nil, err
	}
	return &statev1.ReadIndexResponse{Index: at.Index, Term: at.Term}, nil
}

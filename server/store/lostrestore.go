package store

import (
	"errors"
	"log/slog"

	"github.com/hashicorp/raft"

	"acquired/server/store/datadir"
)

// Raft restores a backup by installing it on the leader as a snapshot, at an index beyond the end of the
// log. Followers receive the snapshot afterwards. If the leader is deposed before a majority has the
// snapshot, the restore is lost: some nodes hold a snapshot that is not in any later leader's history. Such
// a node recovers like this:
//
//   - A node only serves an installed snapshot after a leader has confirmed it (freshness.go, readindex.go).
//     Later leaders never confirm the lost snapshot.
//   - The node refuses entries that contradict the lost snapshot, and sets NeedsSnapshot in its Hello
//     responses.
//   - The leader sends a new snapshot, taken in its own term. The node accepts the new snapshot even if
//     its index is lower than the lost snapshot's. The new snapshot covers everything committed earlier,
//     so the node loses nothing that it acknowledged.

// contradictsSnapshot reports whether a leader's request shows that the snapshot of this node comes
// from a lost restore. Terms never fall along a log, so no entry up to the snapshot's index can have a
// later term than the snapshot.
func (s *Store) contradictsSnapshot(req *raft.AppendEntriesRequest, snapshot datadir.SnapshotRecord) bool {
	if r := s.raft.Load(); r == nil || req.Term < r.CurrentTerm() {
		return false // The log of a deposed leader proves nothing.
	}
	index, term := snapshot.Index, snapshot.Term
	lost := req.PrevLogEntry <= index && req.PrevLogTerm > term
	for _, entry := range req.Entries {
		lost = lost || entry.Index <= index && entry.Term > term
	}
	if lost && s.lostTerm.Swap(term) != term {
		s.log.LogAttrs(s.life, slog.LevelWarn, "a restore did not complete: this node needs the state of the leader",
			slog.Uint64("index", index), slog.Uint64("term", term))
	}
	return lost
}

// needsSnapshot reports whether the node still has the state of a lost restore.
func (s *Store) needsSnapshot() bool {
	lostTerm := s.lostTerm.Load()
	return lostTerm != 0 && s.machine.Position().Term <= lostTerm
}

// forceSnapshotTransfer makes the leader send a snapshot from the current term to followers that refuse
// every entry of the leader's log.
func (s *Store) forceSnapshotTransfer() {
	r := s.raft.Load()
	term := r.CurrentTerm()
	if r.State() != raft.Leader || s.machine.Position().Term != term {
		return
	}
	record, _, err := s.states.Record()
	if err == nil && record.Term != term {
		err = awaitFuture(s.life, r.Snapshot())
	}
	// Raft retries a refusing follower with earlier and earlier entries, and only sends a snapshot when it
	// reaches an entry that the leader no longer has. That never happens if the log still starts at index 1,
	// so delete the first entry. The snapshot covers it.
	if first, _ := s.logs.FirstIndex(); err == nil && first == 1 {
		err = s.logs.DeleteRange(1, 1)
	}
	if err != nil && !errors.Is(err, raft.ErrRaftShutdown) {
		s.log.LogAttrs(s.life, slog.LevelWarn, "no snapshot was taken for a node that needs one", slog.Any("error", err))
	}
}

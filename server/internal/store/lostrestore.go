package store

import (
	"errors"
	"log/slog"

	"github.com/hashicorp/raft"

	"acquired/server/internal/datadir"
)

// Raft restores a backup by installing it on the leader as a snapshot, at an index beyond the log,
// before any other node has it. If the leader is deposed before a majority has installed it too, the
// restore is lost: some nodes hold a snapshot that no later leader has in its history. They recover
// like this:
//
//   - No installed snapshot is served until a leader confirms it (age.go, readindex.go), which no
//     later leader does.
//   - The node refuses entries that contradict its snapshot, and asks for a snapshot in Hello.
//   - The leader takes one in its own term. It covers everything committed before, so the node loses
//     nothing that it acknowledged, and the node accepts it although its index may be lower.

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
	lost := s.lostTerm.Load()
	return lost != 0 && s.machine.Position().Term <= lost
}

// forceSnapshotTransfer makes a leader send a snapshot of its own term to followers that refuse its
// whole log. Raft sends one only when it lacks the entry that a follower needs.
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
	if first, _ := s.logs.FirstIndex(); err == nil && first == 1 {
		err = s.logs.DeleteRange(1, 1)
	}
	if err != nil && !errors.Is(err, raft.ErrRaftShutdown) {
		s.log.LogAttrs(s.life, slog.LevelWarn, "no snapshot was taken for a node that needs one", slog.Any("error", err))
	}
}

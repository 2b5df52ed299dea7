package store

import (
	"bytes"
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"acquired/server/store/logstore"
)

// raftLogStore is the log as Raft uses it.
type raftLogStore struct {
	*logstore.Store
	store *Store
}

// StoreLogs implements raft.LogStore. The library replicates entries only after StoreLogs returns, so a leader
// saves time by syncing commands in the background: see commitIndex. Raft's own entries, such as configuration
// changes, are always synced first, because the library acts on them without waiting for a background sync.
func (s raftLogStore) StoreLogs(entries []*raft.Log) error {
	hasRaftEntry := slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type != raft.LogCommand })
	if s.store.IsLeader() && !hasRaftEntry {
		return s.StoreLogsAsync(entries)
	}
	if err := s.Store.StoreLogs(entries); err != nil || len(entries) == 0 {
		return err
	}
	s.store.hint.noteStored(entries[0].Index)
	return nil
}

// GetLog implements raft.LogStore. After installing a snapshot, the library deletes the whole log but remembers
// its last index. If that index is beyond the snapshot, the library rejects all new entries, because it cannot
// read the deleted entries that they would replace (hashicorp/raft#697). On a follower, GetLog therefore returns a
// placeholder of term 0 for each deleted entry, which conflicts with every real entry and so gets replaced.
// Placeholders are never sent to other nodes: see isPastTerm.
func (s raftLogStore) GetLog(index uint64, entry *raft.Log) error {
	err := s.Store.GetLog(index, entry)
	if errors.Is(err, raft.ErrLogNotFound) && s.isClearedBySnapshot(index) {
		*entry = raft.Log{Index: index, Type: raft.LogNoop}
		return nil
	}
	return err
}

func (s raftLogStore) isClearedBySnapshot(index uint64) bool {
	if r := s.store.raft.Load(); r == nil || r.State() == raft.Leader {
		return false
	}
	if last, err := s.LastIndex(); err != nil || last != 0 {
		return false
	}
	snapshot, ok, err := s.store.states.Record()
	return err == nil && ok && index > snapshot.Index
}

// voteStore writes the candidate of a vote before its term. The library writes the term first, so
// a crash in between would leave a vote in the new term for the previous candidate, whose log
// nobody checked. In this order a crash only alters the vote of a term that is already over.
type voteStore struct {
	raft.StableStore
	term uint64 // of the vote that is being written
}

// SetUint64 implements raft.StableStore.
func (s *voteStore) SetUint64(key []byte, value uint64) error {
	if bytes.Equal(key, lastVoteTerm) {
		s.term = value
		return nil
	}
	return s.StableStore.SetUint64(key, value)
}

// Set implements raft.StableStore.
func (s *voteStore) Set(key, value []byte) error {
	if err := s.StableStore.Set(key, value); err != nil || !bytes.Equal(key, lastCandidate) {
		return err
	}
	return s.StableStore.SetUint64(lastVoteTerm, s.term)
}

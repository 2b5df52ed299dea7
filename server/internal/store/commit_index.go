package store

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// commitIndex returns the newest index that this node knows to be on disk on a majority.
//
// Never use the library's commit index directly. A leader replicates entries while it still syncs
// them, and the library counts that copy too early. See docs/adr/0059.
func (s *Store) commitIndex() uint64 {
	r := s.raft.Load()
	if r == nil {
		return 0
	}
	return s.logs.Synced(r.CommitIndex())
}

// commitHint is the newest entry that a leader has reported as committed, in answer to a read. Raft
// would only tell the follower with the next entry, or after Timing.Commit.
type commitHint struct {
	entry atomic.Pointer[entryID]
	// due tells the receiver that the hint may be usable now.
	due chan struct{}
}

// set records a committed entry, which has the term of the leader that reported it.
func (h *commitHint) set(committed entryID) {
	h.entry.Store(&committed)
	h.signal()
}

// noteStored covers a hint that has arrived before its entry.
func (h *commitHint) noteStored(firstIndex uint64) {
	if hinted := h.entry.Load(); hinted != nil && hinted.index >= firstIndex {
		h.signal()
	}
}

func (h *commitHint) signal() {
	select {
	case h.due <- struct{}{}:
	default:
	}
}

// commitRequest returns the empty request with which the leader would announce a committed entry, or
// nil. To Raft it is like any delayed message, so the checks below need not be atomic with its delivery.
func (s *Store) commitRequest(committed entryID) *raft.AppendEntriesRequest {
	if committed.term != s.term() || committed.index <= s.commitIndex() {
		return nil
	}
	leader := s.LeaderID()
	if leader == "" || leader == s.config.Node {
		return nil
	}
	var own raft.Log
	if s.logs.GetLog(committed.index, &own) != nil || own.Term != committed.term {
		return nil
	}
	return &raft.AppendEntriesRequest{
		RPCHeader:         raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader), Addr: []byte(leader)},
		Term:              committed.term,
		PrevLogEntry:      committed.index,
		PrevLogTerm:       committed.term,
		LeaderCommitIndex: committed.index,
	}
}

// askForCommit makes a follower ask the leader how far the log is committed, for a read that waits
// for the index. It does not wait for the answer.
func (s *Store) askForCommit(index uint64) {
	if s.commitIndex() < index && !s.IsLeader() {
		s.reads.nextRound()
	}
}

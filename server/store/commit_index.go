package store

import (
	"cmp"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// commitIndex returns the newest index that this node knows to be on disk on a majority.
//
// Never use the Raft library's commit index directly. A leader replicates entries while it is still syncing them
// to its own disk, and the library counts the leader's copy before it is durable. See docs/adr/0059.
func (s *Store) commitIndex() uint64 {
	r := s.raft.Load()
	if r == nil {
		return 0
	}
	return s.logs.Synced(r.CommitIndex())
}

// commitHint speeds up reads on a follower. It holds the newest entry that a leader has reported as
// committed in response to a read. Raft itself would only tell the follower with the next entry, or after
// Timing.Commit, and the read would have to wait until then.
type commitHint struct {
	entry atomic.Pointer[entryID]
	// due wakes the loop in raft_receive.go, which then tries to pass the hint to Raft: see commitRequest.
	due chan struct{}
}

// set records a committed entry, which has the term of the leader that reported it. Rounds can end out of order, so
// it keeps an entry that is later.
func (h *commitHint) set(committed entryID) {
	for {
		known := h.entry.Load()
		isOutdated := known != nil && cmp.Or(cmp.Compare(known.term, committed.term), cmp.Compare(known.index, committed.index)) > 0
		if isOutdated || h.entry.CompareAndSwap(known, &committed) {
			break
		}
	}
	h.signal()
}

// noteStored is called when entries starting at firstIndex are stored in the local log. A hint that arrives
// before its entry cannot be used yet, so noteStored triggers another attempt if the new entries could
// include the hinted one.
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

// commitRequest builds the empty AppendEntries request that the leader would send to announce a committed
// entry. The follower delivers it to its own Raft instance, because the library has no call to advance the
// commit index. The result is nil if the hint is out of date, this node is not following a leader, or the
// entry is not in the local log.
//
// Raft validates the request like any delayed message from the leader, so it is safe for the state to change
// between the checks below and the delivery.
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

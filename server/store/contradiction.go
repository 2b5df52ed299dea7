package store

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// Raft lets a leader overwrite a follower's entries, on the assumption that every leader has all committed
// entries. The assumption fails if the leader was elected with the vote of a node whose disk had reverted to an
// earlier state. A follower of such a leader may have the only copy of acknowledged writes. It therefore checks
// each request before Raft sees it, and on a conflict quarantines itself: it marks its data directory as unfit to
// serve, and exits.

// stopIfContradicted quarantines the node if a leader's request contradicts a committed entry.
func (s *Store) stopIfContradicted(rpc raft.RPC) {
	// The mark is the newest entry known to be committed. Reading it before the term guarantees that it was
	// committed in currentTerm or earlier.
	mark := s.committed.load()
	currentTerm := s.term()
	check := func(leaderTerm uint64, theirs entryID) {
		// Ignore a leader of an earlier term: it has been deposed, so its log may legitimately differ.
		if leaderTerm >= currentTerm && s.contradictsCommitted(mark, theirs) {
			s.quarantine(fmt.Errorf("the leader contradicts committed entry %d: this may be the only copy of acknowledged writes, so save it first with `acquired cluster snapshot save FILE --data %s`",
				min(theirs.index, mark.index), s.data.Path))
		}
	}
	switch request := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		check(request.Term, entryID{request.PrevLogEntry, request.PrevLogTerm})
		for _, entry := range request.Entries {
			check(request.Term, entryID{entry.Index, entry.Term})
		}
	case *raft.InstallSnapshotRequest:
		check(request.Term, entryID{request.LastLogIndex, request.LastLogTerm})
	}
}

// contradictsCommitted reports whether the leader's log, which contains the entry theirs, must differ from this
// node's log at or before the mark. Terms never decrease along a log, so even an entry that this node does not
// have can prove a conflict. For example, if entry 10 was committed in term 5, no valid log has an entry 12 of
// term 4, or an entry 8 of term 6.
func (s *Store) contradictsCommitted(mark, theirs entryID) bool {
	if theirs.index > mark.index {
		return theirs.term < mark.term
	}
	if theirs.index == mark.index {
		return theirs.term != mark.term
	}
	var own raft.Log
	if s.logs.GetLog(theirs.index, &own) != nil {
		return theirs.term > mark.term
	}
	return theirs.term != own.Term
}

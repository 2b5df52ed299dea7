package store

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// Raft lets a leader overwrite any entry, because every leader has all committed ones. That is not true
// of a leader that was elected with the vote of a disk that had gone back. A node that meets such a
// leader may have the only copy of acknowledged writes, so it stops before Raft sees the request.

// stopIfContradicted quarantines the node if a leader's request contradicts a committed entry.
func (s *Store) stopIfContradicted(rpc raft.RPC) {
	// The mark is read first, so it was committed in the current term or before.
	mark := s.committed.load()
	currentTerm := s.term()
	check := func(leaderTerm uint64, theirs entryID) {
		// The log of a deposed leader proves nothing.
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

// contradictsCommitted reports whether a log with their entry must differ from this one up to the mark.
// Terms never fall along a log, so that can show in an entry that this node does not have.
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

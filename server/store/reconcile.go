package store

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"acquired/server/store/datadir"
	"acquired/server/store/logstore"
)

// reconcileLog checks at startup that the log, the stored term and the state are consistent with each other. A
// node that has lost entries or its term has forgotten which writes it acknowledged or how it voted, so it must
// not vote again.
func (s *Store) reconcileLog() error {
	record, _, err := s.states.Record()
	if err != nil {
		return err
	}
	if err := dropSupersededEntries(s.logs, record); err != nil {
		return err
	}
	first, last, err := logBounds(s.logs)
	if err != nil {
		return err
	}
	term, err := s.storedTerm(currentTerm)
	if err != nil {
		return err
	}
	end, committed := max(last.Index, record.Index), s.committed.load().index
	var problem string
	switch applied := s.machine.Position().Index; {
	case first > record.Index+1:
		problem = fmt.Sprintf("the log starts at entry %d, and the last snapshot is at %d", first, record.Index)
	case term < last.Term:
		problem = fmt.Sprintf("the stored term is %d, and the log has an entry of term %d", term, last.Term)
	// A state that came from another node can be ahead of its snapshot record, and of the log.
	case last.Index > 0 && applied > last.Index && s.states.Current() == datadir.FirstState:
		problem = fmt.Sprintf("the log ends at entry %d, and the state has applied %d", last.Index, applied)
	case committed > end:
		problem = fmt.Sprintf("the log ends at entry %d, and it once had the committed entry %d", end, committed)
	default:
		return nil
	}
	return fmt.Errorf("data directory %s: %w: %s; move it away and restart the node, which then rejoins and copies the state from the others",
		s.config.DataDir, logstore.ErrDamaged, problem)
}

// dropSupersededEntries finishes the installation of a snapshot that a crash interrupted: the state is
// switched first, and the old log is deleted afterwards. That log can hold entries that were never
// committed, which the node would pass on as a leader.
func dropSupersededEntries(logs *logstore.Store, record datadir.SnapshotRecord) error {
	first, last, err := logBounds(logs)
	if err != nil || last.Index == 0 || record.Index == 0 {
		return err
	}
	var entry raft.Log
	switch err := logs.GetLog(record.Index, &entry); {
	case err != nil && !errors.Is(err, raft.ErrLogNotFound):
		return err
	// The log ends in an earlier term than the snapshot, or disagrees with it. All of the log is obsolete.
	case last.Term < record.Term, err == nil && entry.Term != record.Term:
		return logs.DeleteRange(first, last.Index)
	case err != nil: // The log does not reach the snapshot, or has a gap there.
		return logs.DeleteRange(first, record.Index)
	}
	return nil
}

// logBounds returns the first index and the last entry, which are zero for an empty log.
func logBounds(logs *logstore.Store) (first uint64, last raft.Log, err error) {
	if first, err = logs.FirstIndex(); err != nil || first == 0 {
		return 0, last, err
	}
	index, err := logs.LastIndex()
	if err == nil {
		err = logs.GetLog(index, &last)
	}
	return first, last, err
}

package store

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"

	"acquired/fsm"
	"acquired/server/store/logstore"
)

// This file replays the log of a stopped node onto a state, to save a snapshot without a running cluster.

// offlineLog is the copy of a stopped node's log.
type offlineLog struct {
	store *logstore.Store
	// first and last are the indexes of its entries. In an empty log, first is last + 1.
	first, last uint64
	// end and lastTerm identify the node's newest entry. If the log was compacted, only the state has it.
	end, lastTerm uint64
	// committed is the newest entry that the node has and knows to be committed.
	committed uint64
	// applied is the index of the node's own state.
	applied uint64
}

// openOfflineLog checks that the log continues the node's state, which is at applied.
func openOfflineLog(logs *logstore.Store, source *stoppedDir, applied fsm.Position) (*offlineLog, error) {
	snapshot := source.snapshot
	if err := dropSupersededEntries(logs, snapshot); err != nil {
		return nil, err
	}
	first, last, err := logBounds(logs)
	if err != nil {
		return nil, err
	}
	// The state's index advances only with commands, while a snapshot also covers Raft's own entries. So the
	// snapshot's index can be the higher one.
	covered := max(applied.Index, snapshot.Index)
	switch {
	case applied.Index == 0 && snapshot.Index > 0 && first != 1:
		return nil, fmt.Errorf("the data directory is damaged: the state up to entry %d is missing", snapshot.Index)
	case first > covered+1:
		return nil, fmt.Errorf("the data directory is damaged: the state ends at entry %d, and the log starts at %d", covered, first)
	}
	l := &offlineLog{
		store: logs, first: first, last: last.Index, applied: applied.Index,
		end: max(last.Index, covered), lastTerm: max(last.Term, snapshot.Term, applied.Term),
	}
	if first == 0 {
		l.first, l.last = covered+1, covered
	}
	l.committed = max(covered, min(source.committed, l.end))
	return l, nil
}

// eachCommand calls visit for each entry with commands whose index is in (after, through]. It stops when visit
// returns false.
func (l *offlineLog) eachCommand(ctx context.Context, after, through uint64, visit func(*raft.Log) (bool, error)) error {
	for index := max(l.first, after+1); index <= min(l.last, through); index++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		var entry raft.Log
		if err := l.store.GetLog(index, &entry); err != nil {
			return fmt.Errorf("the data directory is damaged: log entry %d: %w", index, err)
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		more, err := visit(&entry)
		if err != nil {
			return fmt.Errorf("log entry %d cannot be applied: %w; %s", index, err, l.adviceFor(index))
		}
		if !more {
			break
		}
	}
	return nil
}

// adviceFor says what to do about an entry that cannot be applied.
func (l *offlineLog) adviceFor(index uint64) string {
	switch {
	case index <= l.applied:
		return "the node itself has applied it, so the backup may be from another site"
	// --until accepts only committed indexes, so it cannot stop right before this entry.
	case index-1 > l.committed:
		return fmt.Sprintf("prefer another node: --until %d works here, but leaves out %d earlier entries, whose writes may have been acknowledged",
			l.committed, index-1-l.committed)
	}
	return fmt.Sprintf("--until %d saves the state before it", index-1)
}

// replay advances a state to an index, and returns the number of entries that it applied.
func (l *offlineLog) replay(ctx context.Context, machine *fsm.Machine, through uint64) (count uint64, err error) {
	err = l.eachCommand(ctx, machine.Index(), through, func(entry *raft.Log) (bool, error) {
		count++
		return true, tryApply(machine, entry)
	})
	return count, err
}

// tryApply turns a panic of the state machine into an error.
func tryApply(machine *fsm.Machine, entry *raft.Log) (err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("%v", reason)
		}
	}()
	machine.Apply(entry.Index, entry.Term, entry.Data)
	return nil
}

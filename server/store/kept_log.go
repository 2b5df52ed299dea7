package store

import (
	"errors"
	"log/slog"
	"math"
	"time"

	"github.com/hashicorp/raft"

	"acquired/fsm"
)

// With Limits.KeepLog, a node keeps old entries for restores to a point in time. Raft can only keep a
// number of entries, so it is told to keep all, and the node deletes them itself.

// maxExpiredAtOnce limits how many entries one call of trimKeptLogOnce reads.
const maxExpiredAtOnce = 50_000

// trailingForRaft returns Raft's TrailingLogs, given the number of entries that followers may need.
func (s *Store) trailingForRaft(entries uint64) uint64 {
	if s.config.Limits.KeepLog > 0 {
		return math.MaxInt64
	}
	return entries
}

// trimKeptLog deletes the entries that exceed the limit of age or size, until the node stops.
func (s *Store) trimKeptLog() {
	if s.config.Limits.KeepLog <= 0 {
		return
	}
	ticker := time.NewTicker(compactionInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-s.life.Done():
			return
		}
		// Raft empties the log after it has installed a snapshot, so entries can vanish.
		if err := s.trimKeptLogOnce(); err != nil && !errors.Is(err, raft.ErrLogNotFound) {
			s.log.LogAttrs(s.life, slog.LevelWarn, "old log entries were not deleted", slog.Any("error", err))
		}
	}
}

func (s *Store) trimKeptLogOnce() error {
	s.replacing <- struct{}{}
	defer func() { <-s.replacing }()
	first, err := s.logs.FirstIndex()
	if err != nil || first == 0 {
		return err
	}
	unneeded, err := s.lastUnneededEntry()
	if err != nil {
		return err
	}
	// Each limit gives the last index to delete. Neither may go past the entries that Raft no longer needs.
	tooLarge := min(unneeded, s.logs.LastIndexBeyond(s.config.Limits.KeepLogBytes))
	tooOld, err := s.lastExpiredEntry(first, min(unneeded, first+maxExpiredAtOnce))
	return errors.Join(err, s.logs.DeleteRange(first, max(tooLarge, tooOld)))
}

// lastUnneededEntry returns the index up to which Raft itself would compact the log.
func (s *Store) lastUnneededEntry() (uint64, error) {
	snapshot, _, err := s.states.Record()
	if err != nil {
		return 0, err
	}
	last, err := s.logs.LastIndex()
	if err != nil {
		return 0, err
	}
	s.retention.mu.Lock()
	defer s.retention.mu.Unlock()
	trailing := min(last, s.retention.trailing)
	return min(snapshot.Index, last-trailing), nil
}

// lastExpiredEntry returns the newest entry between first and last that is older than Limits.KeepLog, or 0. Raft's
// own entries have no timestamp, so they expire together with the next command.
func (s *Store) lastExpiredEntry(first, last uint64) (expired uint64, err error) {
	// The age counts from the last write, so this node's clock alone cannot expire the whole log.
	oldest := s.machine.Position().Time - s.config.Limits.KeepLog.Nanoseconds()
	for index := first; index <= last; index++ {
		var entry raft.Log
		if err := s.logs.GetLog(index, &entry); err != nil {
			return 0, err
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		decoded, err := fsm.DecodeEntry(entry.Data)
		if err != nil {
			return 0, err
		}
		if decoded.UnixNanos >= oldest {
			break
		}
		expired = index
	}
	return expired, nil
}

// FirstKeptIndex returns the index from which the node has all entries.
func (s *Store) FirstKeptIndex() (uint64, error) {
	first, err := s.logs.FirstIndex()
	if err == nil && first == 0 {
		first = s.machine.Index() + 1
	}
	return first, err
}

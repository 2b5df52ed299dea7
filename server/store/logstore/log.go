package logstore

import (
	"fmt"
	"math"

	"github.com/hashicorp/raft"
)

// IsMonotonic returns true, which makes Raft delete the whole log when the node installs a snapshot, instead of
// leaving a gap in it.
func (s *Store) IsMonotonic() bool { return true }

// FirstIndex returns the index of the first entry, or zero if the log is empty.
func (s *Store) FirstIndex() (uint64, error) {
	return s.readIndex("read first index", s.log.FirstIndex)
}

// LastIndex returns the index of the last entry, or zero if the log is empty.
func (s *Store) LastIndex() (uint64, error) {
	return s.readIndex("read last index", s.log.LastIndex)
}

// LastIndexBeyond returns the index up to which entries must be deleted for the log's files to fit in
// that many bytes, or 0 if they fit. A log of format 1 never shrinks, so none of its entries fit.
func (s *Store) LastIndexBeyond(bytes uint64) uint64 {
	files, ok := s.log.(*segments)
	if !ok {
		return math.MaxUint64
	}
	return files.lastIndexBeyond(bytes)
}

func (s *Store) readIndex(operation string, read func() (uint64, error)) (index uint64, err error) {
	s.stopIfFailed()
	err = guard(func() (err error) {
		index, err = read()
		return err
	})
	if err != nil {
		return 0, s.checkFatal(operation, err)
	}
	return index, nil
}

// GetLog sets log to the entry at the index, or returns raft.ErrLogNotFound. The entry's Data is shared with
// the store and other callers, and must not be modified. A corrupt entry, on disk or in memory, is fatal.
func (s *Store) GetLog(index uint64, log *raft.Log) error {
	s.stopIfFailed()
	if cached, ok := s.cache.get(index); ok {
		*log = cached
	} else if err := s.readLog(index, log); err != nil {
		return s.checkFatal(fmt.Sprintf("read log entry %d", index), err)
	}
	if err := unseal(index, log); err != nil {
		return s.fail(err)
	}
	return nil
}

// readLog reads an entry from disk. It decodes into a new value, because the decoder would otherwise reuse the
// memory of log.Data, which may be shared.
func (s *Store) readLog(index uint64, log *raft.Log) error {
	var stored raft.Log
	err := guard(func() error { return s.log.GetLog(index, &stored) })
	if err == nil {
		*log = stored
	}
	return err
}

// StoreLog stores one entry: see StoreLogs.
func (s *Store) StoreLog(log *raft.Log) error {
	return s.StoreLogs([]*raft.Log{log})
}

// StoreLogs stores the entries atomically, and returns when they are on disk. An entry replaces any existing
// one at its index. The store does not modify the logs, but retains their Data, so the caller must not modify
// it afterwards. Entries with Extensions or with index zero are rejected.
//
// Checksums are local to this store. GetLog removes them, so a leader sends entries without one, and each
// follower's store adds its own.
func (s *Store) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	sealed, bytes, err := seal(logs)
	if err != nil {
		return err
	}
	operation := fmt.Sprintf("append log entries %d to %d", logs[0].Index, logs[len(logs)-1].Index)
	return s.write(operation, len(logs), bytes, func() error {
		if err := s.log.StoreLogs(sealed); err != nil {
			return err
		}
		s.cache.put(sealed)
		return nil
	})
}

// DeleteRange atomically deletes the entries from min to max, inclusive.
func (s *Store) DeleteRange(min, max uint64) error {
	if min > max {
		return nil
	}
	operation := fmt.Sprintf("delete log entries %d to %d", min, max)
	return s.write(operation, 0, 0, func() error {
		s.cache.delete(min, max)
		return s.log.DeleteRange(min, max)
	})
}

package logstore

import (
	"fmt"
	"runtime"

	"github.com/hashicorp/raft"
)

// unsyncedWrite holds entries that can be read, but that a power cut would lose.
type unsyncedWrite struct {
	first uint64
	// ended is closed when the sync has succeeded or failed.
	ended chan struct{}
}

// StoreLogsAsync is like StoreLogs for entries at the end of the log, but returns as soon as they can
// be read. They are synced in the background: see Synced and WaitSynced.
//
// Until then the write is still in progress, so Stalled reports it, and every other write and Close
// wait for it. A log of format 1 syncs before it returns.
func (s *Store) StoreLogsAsync(logs []*raft.Log) error {
	files, isSegmented := s.log.(*segments)
	if !isSegmented || len(logs) == 0 {
		return s.StoreLogs(logs)
	}
	sealed, bytes, err := seal(logs)
	if err != nil {
		return err
	}
	operation := fmt.Sprintf("append log entries %d to %d", logs[0].Index, logs[len(logs)-1].Index)
	pending := &unsyncedWrite{first: logs[0].Index, ended: make(chan struct{})}
	readable := make(chan struct{})
	writeAndSync := func() error {
		s.unsynced.Store(pending)
		err := files.storeLogsEarly(sealed, func() {
			s.cache.put(sealed)
			close(readable)
			runtime.Gosched() // let the caller resume before the sync blocks this thread
		})
		if err == nil {
			s.unsynced.Store(nil)
		}
		return err
	}
	var writeErr error
	go func() {
		defer close(pending.ended)
		writeErr = s.write(operation, len(sealed), bytes, writeAndSync)
	}()
	select {
	case <-readable:
		return nil
	case <-pending.ended:
		s.stopIfFailed()
		return writeErr
	}
}

// Synced returns the given index of a stored entry or, if that entry is not yet on disk, the index of the
// newest one that is.
func (s *Store) Synced(index uint64) uint64 {
	if pending := s.unsynced.Load(); pending != nil {
		return min(index, pending.first-1)
	}
	return index
}

// WaitSynced blocks until the stored entries up to the index are on disk. A failed sync is fatal.
func (s *Store) WaitSynced(index uint64) {
	if pending := s.unsynced.Load(); pending != nil && pending.first <= index {
		<-pending.ended
		s.stopIfFailed()
	}
}

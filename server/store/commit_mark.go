package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"acquired/server/shared/durable"
)

const (
	commitMarkFile = "committed"
	// commitMarkSize is the size of the file: an index, a term and a checksum of both.
	commitMarkSize = 8 + 8 + 4
	// commitSyncInterval is how often the file is synced, and so how much progress a voter's mark can lose in a
	// power cut.
	commitSyncInterval = time.Second
)

// entryID identifies a log entry.
type entryID struct{ index, term uint64 }

// commitMark is the newest entry that the node knows to be committed, which Raft forgets at a restart.
//
// The state is flushed to disk rarely, so a crash loses applied entries. With the mark, a restarted node can apply
// those entries again without waiting for a leader, and can detect a leader that would overwrite them. A mark that
// is missing or old is safe.
type commitMark struct {
	file    *os.File
	writing sync.Mutex
	newest  atomic.Pointer[entryID]
}

func (m *commitMark) load() entryID { return *m.newest.Load() }

// advance moves the mark to the given entry if that entry is newer, and reports whether it did. Older entries are
// expected, because Raft delivers them again after a restart.
func (m *commitMark) advance(to entryID) (bool, error) {
	m.writing.Lock()
	defer m.writing.Unlock()
	if to.index <= m.load().index {
		return false, nil
	}
	m.newest.Store(&to)
	record := binary.BigEndian.AppendUint64(make([]byte, 0, commitMarkSize), to.index)
	record = binary.BigEndian.AppendUint64(record, to.term)
	record = binary.BigEndian.AppendUint32(record, crc32.ChecksumIEEE(record))
	_, err := m.file.WriteAt(record, 0)
	return true, err
}

// read returns zeros if the file is empty or damaged.
func (m *commitMark) read() (index, term uint64, err error) {
	record := make([]byte, commitMarkSize)
	switch _, err := m.file.ReadAt(record, 0); {
	case errors.Is(err, io.EOF):
		return 0, 0, nil
	case err != nil:
		return 0, 0, err
	case binary.BigEndian.Uint32(record[16:]) != crc32.ChecksumIEEE(record[:16]):
		return 0, 0, nil
	}
	return binary.BigEndian.Uint64(record), binary.BigEndian.Uint64(record[8:]), nil
}

// markCommitted advances the mark. A standby (a permanent non-voter) syncs the file at once, which costs clients
// nothing because no write waits for a standby.
func (s *Store) markCommitted(entry entryID) {
	advanced, err := s.committed.advance(entry)
	if advanced && err == nil && s.config.Standby {
		err = s.committed.file.Sync()
	}
	if err != nil {
		s.fatal(fmt.Errorf("record the commit index: %w", err))
	}
}

// syncCommitMark makes the mark durable in the background, until the node stops.
func (s *Store) syncCommitMark() {
	ticker := time.NewTicker(commitSyncInterval)
	defer ticker.Stop()
	var synced entryID
	for {
		select {
		case <-ticker.C:
		case <-s.life.Done():
			return
		}
		mark := s.committed.load()
		if mark == synced {
			continue
		}
		if err := s.committed.file.Sync(); err != nil {
			s.fatal(fmt.Errorf("cannot sync the commit index: %w", err))
		}
		synced = mark
	}
}

// openCommitMark opens and reads the mark. If the node has no log, it clears the mark, which must be left over
// from data that was deleted.
func (s *Store) openCommitMark() error {
	flags := os.O_CREATE | os.O_RDWR
	if s.phase() == phaseFresh {
		flags |= os.O_TRUNC
	}
	file, err := os.OpenFile(s.data.Join(commitMarkFile), flags, 0o600)
	if err != nil {
		return err
	}
	s.committed = &commitMark{file: file}
	if err := errors.Join(file.Sync(), durable.SyncFolder(s.data.Path)); err != nil {
		return err
	}
	index, term, err := s.committed.read()
	s.committed.newest.Store(&entryID{index, term})
	return err
}

// replayThrough applies the log up to a committed entry. If the log has that entry, all entries before
// it are committed too.
func (s *Store) replayThrough(index, term uint64) error {
	applied := s.machine.Position().Index
	if index <= applied || !s.hasEntriesThrough(index, term) {
		return nil
	}
	defer replica{s}.stopOnPanic()
	for next := applied + 1; next <= index; next++ {
		var entry raft.Log
		switch err := s.logs.GetLog(next, &entry); {
		// A missing entry is covered by the last snapshot and held no command, so there is nothing to apply.
		case errors.Is(err, raft.ErrLogNotFound):
		case err != nil:
			return fmt.Errorf("log entry %d: %w", next, err)
		case entry.Type == raft.LogCommand:
			s.machine.Apply(entry.Index, entry.Term, entry.Data)
		}
	}
	_ = s.tryFlush() // a full disk need not delay the start, because the log keeps these entries
	s.log.LogAttrs(s.life, slog.LevelInfo, "committed entries applied again", slog.Uint64("from", applied), slog.Uint64("to", index))
	return nil
}

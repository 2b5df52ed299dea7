package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"

	"github.com/hashicorp/raft"

	"acquired/server/durable"
	"acquired/server/engine"
)

// commitMarkFile is in the data directory of a standby.
const commitMarkFile = "committed"

// commitMark is the newest entry that a standby knows to be committed.
//
// The state is flushed rarely. After a crash, a node applies the rest of its log again once a leader
// says that it is committed. A standby must do that when all voters are gone, so it makes each commit
// index durable before it applies the entries.
type commitMark struct{ file *os.File }

// commitMarkSize is that of the index, the term and their checksum.
const commitMarkSize = 8 + 8 + 4

func (m *commitMark) write(entry *raft.Log) error {
	record := binary.BigEndian.AppendUint64(make([]byte, 0, commitMarkSize), entry.Index)
	record = binary.BigEndian.AppendUint64(record, entry.Term)
	record = binary.BigEndian.AppendUint32(record, crc32.ChecksumIEEE(record))
	if _, err := m.file.WriteAt(record, 0); err != nil {
		return err
	}
	return m.file.Sync()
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

// openCommitMark brings the state of a standby back to where it was before a crash.
func (s *Store) openCommitMark() error {
	if !s.config.Standby {
		return nil
	}
	file, err := os.OpenFile(s.data.in(commitMarkFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	s.committed = &commitMark{file}
	if err := durable.SyncFolder(s.data.path); err != nil {
		return err
	}
	index, term, err := s.committed.read()
	if err != nil {
		return err
	}
	return s.replayThrough(index, term)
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
		case errors.Is(err, raft.ErrLogNotFound): // the last snapshot covers it, and it was no command
		case err != nil:
			return fmt.Errorf("log entry %d: %w", next, err)
		case entry.Type == raft.LogCommand:
			s.machine.Apply(entry.Index, entry.Term, entry.Data)
		}
	}
	s.engine.use((*engine.Pebble).Flush)
	s.log.LogAttrs(s.life, slog.LevelInfo, "committed entries applied again", slog.Uint64("from", applied), slog.Uint64("to", index))
	return nil
}

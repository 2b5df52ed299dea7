package logstore

import "time"

// Stats counts what was written since Open.
type Stats struct {
	Writes  uint64 // transactions: appends, deletions, and changes of term and vote
	Entries uint64 // log entries stored
	Bytes   uint64 // bytes of data in them
}

// Stats returns the current counters.
func (s *Store) Stats() Stats {
	return Stats{Writes: s.writes.Load(), Entries: s.entries.Load(), Bytes: s.bytes.Load()}
}

// Stalled returns how long the write in progress has been running at the given time, or zero if there is none.
// It never waits for the disk.
func (s *Store) Stalled(now time.Time) time.Duration {
	began := s.began.Load()
	if began == nil {
		return 0
	}
	return max(0, now.Sub(*began))
}

// write runs one transaction, and counts its entries and bytes if it succeeds.
func (s *Store) write(operation string, entries, bytes int, transact func() error) error {
	took, err := s.runLocked(operation, transact)
	if err != nil {
		return err
	}
	s.writes.Add(1)
	s.entries.Add(uint64(entries))
	s.bytes.Add(uint64(bytes))
	s.observeWrite(took, entries, bytes)
	return nil
}

// runLocked runs a transaction under the write lock, and returns its duration. After an error it calls Fatal
// with the lock still held, so that no waiting write is attempted.
func (s *Store) runLocked(operation string, transact func() error) (time.Duration, error) {
	defer s.lockWrites()()
	s.stopIfFailed()

	began := s.now()
	s.began.Store(&began)
	defer s.began.Store(nil)
	if err := guard(transact); err != nil {
		return 0, s.checkFatal(operation, err)
	}
	return s.now().Sub(began), nil
}

// lockWrites acquires the write lock. The lock is a channel because, unlike a mutex, that lets virtual time
// advance in tests while a goroutine waits.
func (s *Store) lockWrites() (unlock func()) {
	s.writeLock <- struct{}{}
	return func() { <-s.writeLock }
}

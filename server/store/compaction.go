package store

import (
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"acquired/server/store/logstore"
)

// This file decides when the Raft log is compacted, and how many entries stay in it for followers that lag. A
// follower that is too far behind receives a snapshot of the whole state, and then needs every entry written since
// that snapshot. Compaction is therefore suspended during the transfer, and for a while after it.

const (
	// compactionInterval is how often the size of the log is checked.
	compactionInterval = time.Second
	// minTrailing is the number of newest entries that stay in the log however large they are.
	minTrailing = 64
	// While a snapshot is being sent, the log may grow by maxKept times Limits.SnapshotBytes.
	maxKept = 8
	// minCatchUp is the minimum time that a follower gets, after receiving a snapshot, to fetch the later entries.
	minCatchUp = time.Minute
)

// compactLoop compacts the log whenever it has grown by Limits.SnapshotBytes. Raft's own threshold only counts
// entries, and an entry can be a few bytes or many megabytes.
func (s *Store) compactLoop() {
	ticker := time.NewTicker(compactionInterval)
	defer ticker.Stop()
	before := s.logs.Stats()
	for {
		select {
		case <-ticker.C:
		case <-s.life.Done():
			return
		}
		now := s.logs.Stats()
		s.setTrailingLogs()
		if now.Bytes-before.Bytes < s.config.Limits.SnapshotBytes || s.diskWait.IsWaiting() {
			continue
		}
		err := s.raft.Load().Snapshot().Error()
		if err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
			s.log.LogAttrs(s.life, slog.LevelWarn, "the log was not cut", slog.Any("error", err))
			continue
		}
		before = now
	}
}

// setTrailingLogs sets how many entries raft keeps at its next compaction.
func (s *Store) setTrailingLogs() {
	if s.raft.Load() == nil {
		return // Raft has not started, so there is nothing to compact
	}
	s.retention.mu.Lock()
	defer s.retention.mu.Unlock()
	entries, gaveUp := s.retention.entries(s.logs.Stats(), time.Now())
	s.retention.trailing = entries
	if gaveUp {
		s.log.LogAttrs(s.life, slog.LevelWarn, "the log grew too long while a state was sent: the node that gets it may need another")
	}
	if err := s.reloadRaftConfig(func(c *raft.ReloadableConfig) { c.TrailingLogs = s.trailingForRaft(entries) }); err != nil {
		s.log.LogAttrs(s.life, slog.LevelWarn, "the length of the log was not changed", slog.Any("error", err))
	}
}

// logRetention calculates how many of the newest entries stay in the log for followers that lag. Normally that is
// as many as fit the limits. While a follower is receiving a snapshot, all entries stay.
type logRetention struct {
	limits Limits
	mu     sync.Mutex
	// marks are samples of the total bytes and entries written to the log, oldest first.
	marks []logstore.Stats
	// sending holds the start time of each snapshot transfer in progress.
	sending map[*time.Time]struct{}
	// until is when the followers that have received a snapshot should have caught up.
	until time.Time
	// free is the total written at the last moment when no transfer was holding back compaction.
	free logstore.Stats
	// trailing is the last result of entries.
	trailing uint64
}

// entries returns how many entries to keep. gaveUp reports that the log has grown too much during a snapshot
// transfer, so that compaction resumes although the follower may still need the entries.
func (t *logRetention) entries(now logstore.Stats, at time.Time) (count uint64, gaveUp bool) {
	t.mark(now)
	if len(t.sending) > 0 || at.Before(t.until) {
		if now.Bytes-t.free.Bytes < maxKept*t.limits.SnapshotBytes {
			return math.MaxInt64, false
		}
		clear(t.sending)
		t.until, gaveUp = time.Time{}, true
	}
	t.free = now
	return t.fitting(now), gaveUp
}

// fitting returns how many of the newest entries are within the limits.
func (t *logRetention) fitting(now logstore.Stats) uint64 {
	// Find the oldest sample since which at most SnapshotBytes were written. The entries after it fit.
	oldest := slices.IndexFunc(t.marks, func(m logstore.Stats) bool { return now.Bytes-m.Bytes <= t.limits.SnapshotBytes })
	if oldest == 0 {
		return t.limits.TrailingEntries // even the oldest sample is within the byte limit
	}
	return min(t.limits.TrailingEntries, max(minTrailing, now.Entries-t.marks[oldest].Entries))
}

// mark records a sample of the total written so far. It drops an old sample once the next one already reaches back
// as far as either limit allows.
func (t *logRetention) mark(now logstore.Stats) {
	// Take a new sample only after more than 1/64 of the byte limit or of the entry limit has been written.
	const parts = 64
	if last := len(t.marks) - 1; last >= 0 &&
		now.Bytes-t.marks[last].Bytes <= t.limits.SnapshotBytes/parts && now.Entries-t.marks[last].Entries <= t.limits.TrailingEntries/parts {
		return
	}
	t.marks = append(t.marks, now)
	for len(t.marks) > 1 && (now.Entries-t.marks[1].Entries >= t.limits.TrailingEntries || now.Bytes-t.marks[1].Bytes > t.limits.SnapshotBytes) {
		t.marks = t.marks[1:]
	}
}

// keepLog suspends compaction for a snapshot transfer. Call sent when the transfer ends. Compaction then stays
// suspended for as long as the transfer took, and at least minCatchUp, so that the follower can catch up.
func (s *Store) keepLog() (sent func()) {
	began := new(time.Now())
	s.retention.mu.Lock()
	if s.retention.sending == nil {
		s.retention.sending = make(map[*time.Time]struct{})
	}
	s.retention.sending[began] = struct{}{}
	s.retention.mu.Unlock()
	s.setTrailingLogs()
	return func() {
		s.retention.mu.Lock()
		defer s.retention.mu.Unlock()
		if _, ok := s.retention.sending[began]; !ok {
			return
		}
		delete(s.retention.sending, began)
		until := time.Now().Add(max(time.Since(*began), minCatchUp))
		if until.After(s.retention.until) {
			s.retention.until = until
		}
	}
}

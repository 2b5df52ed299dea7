package store

import (
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"acquired/server/logstore"
)

const (
	// compactionInterval is how often the size of the log is looked at.
	compactionInterval = time.Second
	// minTrailing entries stay in the log whatever their size.
	minTrailing = 64
	// While a state is sent, the log may grow by this many times SnapshotBytes.
	maxKept = 8
	// minCatchUp is how long a node that got a state has at least to fetch the
	// entries after it.
	minCatchUp = time.Minute
)

// compactLoop cuts the log when it has grown by too many bytes. Raft itself counts
// entries only, and an entry can be a few bytes or many megabytes.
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
		if now.Bytes-before.Bytes < s.config.Limits.SnapshotBytes {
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
		return // it has nothing to cut yet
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

// logRetention works out how many of the newest entries stay in the log, for followers
// that lag: as many as fit the limits, or all while a follower gets a state,
// which is of no use to it without the entries after it.
type logRetention struct {
	limits Limits
	mu     sync.Mutex
	// marks are samples of the amount written, oldest first.
	marks []logstore.Stats
	// sending are when the states that are on their way began to be sent.
	sending map[*time.Time]struct{}
	// until is when the nodes that got one should have caught up.
	until time.Time
	// free is the amount written when the log could last be compacted.
	free logstore.Stats
	// trailing is the last result of entries.
	trailing uint64
}

// entries also says whether the log had to stop waiting for a state.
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
	oldest := slices.IndexFunc(t.marks, func(m logstore.Stats) bool { return now.Bytes-m.Bytes <= t.limits.SnapshotBytes })
	if oldest == 0 {
		return t.limits.TrailingEntries // all that was looked at
	}
	return min(t.limits.TrailingEntries, max(minTrailing, now.Entries-t.marks[oldest].Entries))
}

// mark records the amount written so far, and drops the marks beyond both limits.
func (t *logRetention) mark(now logstore.Stats) {
	const parts = 64 // of a limit that a mark covers at least
	if last := len(t.marks) - 1; last >= 0 &&
		now.Bytes-t.marks[last].Bytes <= t.limits.SnapshotBytes/parts && now.Entries-t.marks[last].Entries <= t.limits.TrailingEntries/parts {
		return
	}
	t.marks = append(t.marks, now)
	for len(t.marks) > 1 && (now.Entries-t.marks[1].Entries >= t.limits.TrailingEntries || now.Bytes-t.marks[1].Bytes > t.limits.SnapshotBytes) {
		t.marks = t.marks[1:]
	}
}

// keepLog keeps every entry from now on, until the state that is about to be
// sent has been, and the node that gets it has had as long again to catch up.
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

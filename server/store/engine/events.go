package engine

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// eventListener handles errors and write stalls that Pebble reports from its own goroutines.
func eventListener(p *Pebble) pebble.EventListener {
	return pebble.EventListener{
		BackgroundError: func(err error) {
			if errors.Is(err, ErrDiskFull) { // Close has given up, and Pebble discards the unfinished tables
				return
			}
			p.fail("flush or compaction", err)
		},
		// The read, flush or compaction that found the corruption also gets an error. Failing here does not depend
		// on how that error is handled, and can name the file.
		DataCorruption: func(info pebble.DataCorruptionInfo) {
			p.fail("read", fmt.Errorf("file %s: %w", filepath.Base(info.Path), info.Details))
		},
		WriteStallBegin: func(pebble.WriteStallBeginInfo) { p.stalls.begin() },
		WriteStallEnd:   p.stalls.end,
	}
}

// stalls measures how long commits had to wait for flushes and compactions.
type stalls struct {
	mu    sync.Mutex
	count int64
	total time.Duration // of those that are over
	since time.Time     // zero while commits do not wait
}

func (s *stalls) begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count++
	s.since = time.Now()
}

func (s *stalls) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total += time.Since(s.since)
	s.since = time.Time{}
}

func (s *stalls) read() (count int64, total time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	total = s.total
	if !s.since.IsZero() {
		total += time.Since(s.since)
	}
	return s.count, total
}

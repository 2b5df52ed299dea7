package store

import (
	"slices"
	"sync"
	"time"
)

// readingWindow limits a reading to recent writes, so that old writes do not dominate it on an idle node.
const readingWindow = 10 * time.Second

// writeTimes is a ring buffer with the durations of the last 64 writes to the log.
type writeTimes struct {
	mu     sync.Mutex
	writes [64]timedWrite
	count  int // all writes so far; the next one goes to count modulo 64
}

type timedWrite struct {
	ended time.Time
	took  time.Duration
}

// writeReading describes the disk at the time of its newest write.
type writeReading struct {
	newest time.Time
	// median covers the recorded writes in the readingWindow before the newest.
	median time.Duration
	// count is the number of all writes so far.
	count int
}

func (w *writeTimes) add(ended time.Time, took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writes[w.count%len(w.writes)] = timedWrite{ended, took}
	w.count++
}

// median returns the median duration of all writes in the buffer, or 0 if there are none.
func (w *writeTimes) median() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.medianAfter(time.Time{})
}

func (w *writeTimes) reading() writeReading {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.count == 0 {
		return writeReading{}
	}
	newest := w.writes[(w.count-1)%len(w.writes)].ended
	return writeReading{newest: newest, median: w.medianAfter(newest.Add(-readingWindow)), count: w.count}
}

func (w *writeTimes) medianAfter(start time.Time) time.Duration {
	var times []time.Duration
	for _, write := range w.writes {
		if write.ended.After(start) {
			times = append(times, write.took)
		}
	}
	if len(times) == 0 {
		return 0
	}
	slices.Sort(times)
	return times[len(times)/2]
}

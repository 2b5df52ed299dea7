package batcher

import (
	"sync"
	"time"
)

const (
	// An entry is sent once this many calls are waiting for each one that is still expected.
	waitingPerExpected = 6
	// entryTimeWeight is the inverse of the newest entry's weight in the moving average.
	entryTimeWeight = 8
)

// gatherer implements group commit. An entry costs much more than a command in it, and callers who
// have just been answered tend to call again at once. So the next entry waits for them, until most
// are back or about the time of one entry has passed since their answers.
//
// It counts calls, and does not know who made them. A lone caller is the only one expected, so it
// never waits. Neither do calls that arrive after a pause.
type gatherer struct {
	maxWait time.Duration

	mu sync.Mutex
	// expected is the number of callers that got a response and have not called again. It expires at
	// deadline.
	expected int
	deadline time.Time
	// newest counts the calls that the newest entry answered.
	newest int
	// waiting counts the calls that have arrived since the last entry was sent.
	waiting int
	// entryTime is a moving average of the time from proposing an entry to its results.
	entryTime time.Duration
	// ready is closed to end the current wait. It is nil if there is none.
	ready chan struct{}
}

// recordResponses records how many calls an entry completed, and how long it took.
func (g *gatherer) recordResponses(calls int, took time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if !now.Before(g.deadline) {
		g.expected = 0
	}
	g.expected += calls
	g.newest = calls
	g.entryTime += (took - g.entryTime) / entryTimeWeight
	g.deadline = now.Add(min(g.entryTime, g.maxWait))
}

// recordArrival records that a call has queued all its commands. A full entry ends the wait at once.
func (g *gatherer) recordArrival(entryIsFull bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting++
	g.expected = max(g.expected-1, 0)
	if entryIsFull {
		g.expected = 0
	}
	if g.ready != nil && g.enoughAreBack() {
		close(g.ready)
		g.ready = nil
	}
}

func (g *gatherer) enoughAreBack() bool { return g.expected*waitingPerExpected <= g.waiting }

// wait blocks until the next entry should be sent. Only one goroutine may call it at a time.
func (g *gatherer) wait() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if remaining := time.Until(g.deadline); remaining > 0 && !g.enoughAreBack() {
		ready := make(chan struct{})
		g.ready = ready
		g.mu.Unlock()
		timer := time.NewTimer(remaining)
		select {
		case <-ready:
		case <-timer.C:
		}
		timer.Stop()
		g.mu.Lock()
		if g.ready != nil {
			// The wait timed out, so the missing callers have probably left. Expect at most those of the
			// newest entry, which may have completed during the wait.
			g.ready = nil
			g.expected = min(g.expected, g.newest)
		}
	}
	g.waiting = 0
}

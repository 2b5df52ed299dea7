package batcher

import (
	"sync"
	"time"
)

const (
	// An entry is sent once this many calls are waiting for each one that is still expected.
	waitingPerExpected = 6
	// With one entry in flight, a caller that misses it waits for a whole entry, so nearly all are awaited.
	waitingPerExpectedAlone = 16
	// newestEntryWeight is the inverse of the newest entry's weight in the moving averages.
	newestEntryWeight = 8
	// minPromptShare is the share of recent entries that must be prompt for only one to be in flight.
	minPromptShare = 0.75
)

// gatherer implements group commit. An entry costs much more than a command in it, and callers who
// have just been answered tend to call again at once. So the next entry waits for them, until most
// are back or about the time of one entry has passed since their answers.
//
// An entry is prompt if it is small and most of its callers come back in that time. While recent entries
// are prompt, the next one also waits for the one in flight, so that all callers share each entry.
// Otherwise entries overlap, which is faster for large ones, and for callers who are far away or call at
// random.
//
// It counts calls, and does not know who made them. A lone caller is the only one expected, so it
// never waits. Neither do calls that arrive after a pause.
type gatherer struct {
	pace Pace

	mu sync.Mutex
	// expected is the number of callers that got a response and have not called again. It expires at
	// deadline.
	expected int
	deadline time.Time
	// newest counts the calls that the newest entry answered.
	newest int
	// waiting counts the calls that have arrived since the last entry was sent.
	waiting int
	// entryIsFull is set once an arrival has filled the next entry, which then waits for nothing.
	entryIsFull bool
	// inFlight counts the entries that were sent and are not finished.
	inFlight int
	// entryTime is a moving average of the time from proposing an entry to its results.
	entryTime time.Duration
	// newestIsSmall and newestReturned together say whether the newest entry is prompt.
	newestIsSmall  bool
	newestReturned bool
	// promptShare is a moving average, from 0 to 1, of whether the earlier entries were prompt.
	promptShare float64
	// ready is closed to end the current wait, as soon as isReady reports true. It is nil if there is no wait.
	ready   chan struct{}
	isReady func() bool
}

// recordResponses records how many calls an entry completed, how long it took, and whether it was small.
func (g *gatherer) recordResponses(calls int, took time.Duration, small bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if !now.Before(g.deadline) {
		g.expected = 0
	}
	g.expected += calls
	g.newest = calls
	g.entryTime += (took - g.entryTime) / newestEntryWeight
	g.deadline = now.Add(min(g.entryTime, g.pace.maxGatherTime))

	g.promptShare -= g.promptShare / newestEntryWeight
	if g.newestIsSmall && g.newestReturned {
		g.promptShare += 1.0 / newestEntryWeight
	}
	g.newestIsSmall = small
	g.newestReturned = false
}

// recordArrival records that a call has queued all its commands. A full entry ends the wait at once.
func (g *gatherer) recordArrival(entryIsFull bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting++
	g.expected = max(g.expected-1, 0)
	if entryIsFull {
		g.entryIsFull = true
		g.expected = 0
	}
	mostAreBack := g.expected*waitingPerExpected <= g.newest
	if mostAreBack && time.Now().Before(g.deadline) {
		g.newestReturned = true
	}
	g.wakeIfReady()
}

// recordSent records that an entry is in flight, until recordFinished is called.
func (g *gatherer) recordSent() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inFlight++
	g.entryIsFull = false
}

func (g *gatherer) recordFinished() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inFlight--
	g.wakeIfReady()
}

func (g *gatherer) keepsOneInFlight() bool {
	return g.pace.prefersOneInFlight && g.promptShare >= minPromptShare
}

func (g *gatherer) isFullOrAlone() bool { return g.entryIsFull || g.inFlight == 0 }

func (g *gatherer) enoughAreBack() bool {
	if g.keepsOneInFlight() {
		return g.expected*waitingPerExpectedAlone <= g.waiting
	}
	return g.expected*waitingPerExpected <= g.waiting
}

// wait blocks until the next entry should be sent. Only one goroutine may call it at a time.
func (g *gatherer) wait() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.keepsOneInFlight() {
		// The limit keeps an unusually slow entry from holding up the next.
		g.waitUntil(g.isFullOrAlone, 2*g.entryTime)
	}
	if !g.waitUntil(g.enoughAreBack, time.Until(g.deadline)) {
		// The missing callers have probably left. Expect at most those of the newest entry, which may have
		// completed during the wait.
		g.expected = min(g.expected, g.newest)
	}
	g.waiting = 0
}

// waitUntil releases the mutex until isReady reports true or the timeout passes, and reports whether it
// was the former.
func (g *gatherer) waitUntil(isReady func() bool, timeout time.Duration) bool {
	if isReady() {
		return true
	}
	if timeout <= 0 {
		return false
	}
	ready := make(chan struct{})
	g.ready = ready
	g.isReady = isReady

	g.mu.Unlock()
	timer := time.NewTimer(timeout)
	select {
	case <-ready:
	case <-timer.C:
	}
	timer.Stop()
	g.mu.Lock()

	woken := g.ready == nil
	g.ready = nil
	return woken
}

func (g *gatherer) wakeIfReady() {
	if g.ready != nil && g.isReady() {
		close(g.ready)
		g.ready = nil
	}
}

package batcher

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"acquired/fsm"
	statev1 "acquired/proto/acquired/state/v1"
)

// slowLog is a batcher whose entries each take the same virtual time.
type slowLog struct {
	*Batcher
	mu      sync.Mutex
	entries int
}

const slowEntryTime = 2 * time.Millisecond

func newSlowLog(t *testing.T) *slowLog {
	log := new(slowLog)
	log.Batcher = New(ForLog, 10_000, 1<<20, func(entry *statev1.Entry) ([]fsm.Result, error) {
		time.Sleep(slowEntryTime)
		log.mu.Lock()
		defer log.mu.Unlock()
		log.entries++
		return make([]fsm.Result, len(entry.Commands)), nil
	})
	t.Cleanup(func() {
		log.Stop()
		log.Wait()
	})
	return log
}

// call submits commands, and returns how much longer than one entry that took.
func (l *slowLog) call(t *testing.T, count int) (delay time.Duration) {
	commands := make([]*statev1.Command, count)
	for i := range commands {
		commands[i] = new(statev1.Command)
	}
	start := time.Now()
	for _, result := range l.SubmitAll(t.Context(), commands) {
		if result.Err != nil {
			t.Error(result.Err)
		}
	}
	return time.Since(start) - slowEntryTime
}

// crowd has each caller make its calls one after another. Each takes a different time to call again.
func (l *slowLog) crowd(t *testing.T, callers, calls int) {
	var running sync.WaitGroup
	for caller := range callers {
		running.Go(func() {
			for range calls {
				time.Sleep(time.Duration(caller+1) * slowEntryTime / time.Duration(2*callers))
				l.call(t, 1)
			}
		})
	}
	running.Wait()
}

func TestALoneCallerNeverWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newSlowLog(t)
		for i := range 100 {
			time.Sleep(time.Duration(i%7) * slowEntryTime / 4)
			if delay := log.call(t, 1); delay != 0 {
				t.Fatalf("call %d waited %v", i, delay)
			}
		}
	})
}

func TestReturningCallersShareEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const callers, calls = 16, 200
		log := newSlowLog(t)
		log.crowd(t, callers, calls)
		if perEntry := callers * calls / log.entries; perEntry < 6 {
			t.Errorf("got %d commands in an entry, want at least 6: without waiting there are 4", perEntry)
		}
	})
}

func TestCallersWhoLeftAreAwaitedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newSlowLog(t)
		log.gatherer.recordResponses(64, slowEntryTime)
		if delay := log.call(t, 1); delay <= 0 || delay > slowEntryTime {
			t.Errorf("the first call after the crowd waited %v, want up to %v", delay, slowEntryTime)
		}
		for range 10 {
			if delay := log.call(t, 1); delay != 0 {
				t.Fatalf("a later call waited %v", delay)
			}
		}
	})
}

func TestACallAfterAPauseOrAFullEntryDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newSlowLog(t)
		log.gatherer.recordResponses(64, slowEntryTime)
		time.Sleep(ForLog.maxGatherTime)
		if delay := log.call(t, 1); delay != 0 {
			t.Errorf("a call after a pause waited %v", delay)
		}
		log.gatherer.recordResponses(64, slowEntryTime)
		if delay := log.call(t, maxEntryCommands); delay != 0 {
			t.Errorf("a call that fills an entry waited %v", delay)
		}
	})
}

package batcher

import (
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"acquired/fsm"
	statev1 "acquired/proto/acquired/state/v1"
)

// slowLog is a batcher whose entries each take the same virtual time, one after the other, as syncs do.
type slowLog struct {
	*Batcher
	mu      sync.Mutex
	entries int
	// alone counts the entries that were sent while the batcher kept only one in flight.
	alone int
}

const slowEntryTime = 2 * time.Millisecond

func newSlowLog(t *testing.T) *slowLog {
	log := new(slowLog)
	disk := make(chan struct{}, 1)
	log.Batcher = New(ForLog, 10_000, 1<<20, func(entry *statev1.Entry) ([]fsm.Result, error) {
		log.gatherer.mu.Lock()
		alone := log.gatherer.keepsOneInFlight()
		log.gatherer.mu.Unlock()

		disk <- struct{}{}
		time.Sleep(slowEntryTime)
		<-disk
		log.mu.Lock()
		defer log.mu.Unlock()
		if alone {
			log.alone++
		}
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
		if perEntry := callers * calls / log.entries; perEntry < 14 {
			t.Errorf("got %d commands in an entry, want at least 14: with two in flight there are 8", perEntry)
		}
	})
}

func TestEntriesOverlapUnlessCallersReturnPromptly(t *testing.T) {
	soon := func(r *rand.Rand) time.Duration { return time.Duration(r.Int64N(int64(slowEntryTime / 2))) }
	late := func(r *rand.Rand) time.Duration { return 3*slowEntryTime + soon(r) }
	atRandom := func(r *rand.Rand) time.Duration { return time.Duration(r.ExpFloat64() * float64(10*slowEntryTime)) }
	for _, test := range []struct {
		name              string
		callers, commands int
		pause             func(*rand.Rand) time.Duration
		wantOverlap       bool
	}{
		{name: "near", callers: 16, commands: 1, pause: soon},
		{name: "far", callers: 16, commands: 1, pause: late, wantOverlap: true},
		{name: "at random", callers: 16, commands: 1, pause: atRandom, wantOverlap: true},
		{name: "large calls", callers: 4, commands: smallEntryCommands + 1, pause: soon, wantOverlap: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := newSlowLog(t)
				var running sync.WaitGroup
				for caller := range test.callers {
					running.Go(func() {
						random := rand.New(rand.NewPCG(1, uint64(caller)))
						time.Sleep(time.Duration(caller) * slowEntryTime / 3)
						for range 150 {
							time.Sleep(test.pause(random))
							log.call(t, test.commands)
						}
					})
				}
				running.Wait()
				percent := 100 * log.alone / log.entries
				if test.wantOverlap && percent > 20 {
					t.Errorf("%d%% of the entries could not overlap, want at most 20%%", percent)
				}
				if !test.wantOverlap && percent < 70 {
					t.Errorf("%d%% of the entries were kept alone, want at least 70%%", percent)
				}
			})
		})
	}
}

func TestAStuckEntryDelaysTheNextOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newSlowLog(t)
		log.crowd(t, 16, 50)
		log.gatherer.recordSent()
		if delay := log.call(t, 1); delay < slowEntryTime || delay > 3*slowEntryTime {
			t.Errorf("the call waited %v, want from %v to %v", delay, slowEntryTime, 3*slowEntryTime)
		}
	})
}

func TestAFullEntryDoesNotWaitForTheOneInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newSlowLog(t)
		log.crowd(t, 16, 50)
		log.gatherer.recordSent()
		var first sync.WaitGroup
		defer first.Wait()
		first.Go(func() { log.call(t, 1) })
		synctest.Wait() // the first call now waits for the entry in flight
		if delay := log.call(t, maxEntryCommands-1); delay != 0 {
			t.Errorf("a call that fills the entry waited %v", delay)
		}
	})
}

func TestCallersWhoLeftAreAwaitedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newSlowLog(t)
		log.gatherer.recordResponses(64, slowEntryTime, true)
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
		log.gatherer.recordResponses(64, slowEntryTime, true)
		time.Sleep(ForLog.maxGatherTime)
		if delay := log.call(t, 1); delay != 0 {
			t.Errorf("a call after a pause waited %v", delay)
		}
		log.gatherer.recordResponses(64, slowEntryTime, true)
		if delay := log.call(t, maxEntryCommands); delay != 0 {
			t.Errorf("a call that fills an entry waited %v", delay)
		}
	})
}

package paying

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"acquired/fsm/system"
)

var (
	histories = flag.Int64("histories", 100, "how many random histories to run")
	failures  = flag.Int64("failures", 1, "after how many failed histories to stop")
)

const (
	stepsPerHistory = 32
	// replayEvery is how often fsmtest also replays the log of a history, which doubles its time.
	replayEvery = 50
)

func TestHistoriesFollowTheRules(t *testing.T) {
	testHistories(t, system.Format, *histories, func(r *run, d *drawer) { r.takeRandom(d, stepsPerHistory) })
}

// testHistories runs random histories that start at a format, and shortens those that fail.
func testHistories(t *testing.T, format uint32, n int64, history func(*run, *drawer)) {
	forEachSeed(t, firstSeed(t, uint64(rand.Uint32())), n, func(seed uint64, counts map[string]int) string {
		steps, failure := play(format, func(r *run) {
			if seed%replayEvery != 0 {
				r.cleanups = nil
			}
			r.counts = counts
			history(r, newDrawer(seed))
		})
		if failure == "" {
			return ""
		}
		steps, failure = shorten(format, steps, failure)
		return describe(steps) + failure
	})
}

// forEachSeed tests a number of histories on all cores, and logs and returns what they have counted.
// The test returns how its history failed, or "".
func forEachSeed(t *testing.T, first uint64, seeds int64, test func(seed uint64, counts map[string]int) string) map[string]int {
	if testing.Short() {
		t.Skip("random histories take seconds")
	}
	counts := make(map[string]int)
	var mu sync.Mutex
	var started, failed atomic.Int64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			own := make(map[string]int)
			for n := started.Add(1); n <= seeds && failed.Load() < *failures; n = started.Add(1) {
				own["histories"]++
				seed := first + uint64(n-1)
				if failure := test(seed, own); failure != "" {
					failed.Add(1)
					t.Errorf("history %d, ACQUIRED_SEED=%d:\n%s", n, seed, failure)
				}
			}
			mu.Lock()
			defer mu.Unlock()
			for what, n := range own {
				counts[what] += n
			}
		})
	}
	workers.Wait()
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%8d %s", counts[what], what)
	}
	return counts
}

func firstSeed(t *testing.T, unlessSet uint64) uint64 {
	text := os.Getenv("ACQUIRED_SEED")
	if text == "" {
		return unlessSet
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("ACQUIRED_SEED: %v", err)
	}
	return seed
}

// shorten drops the steps of a failed history that it does not need to fail.
func shorten(format uint32, steps []step, failure string) ([]step, string) {
	for _, size := range []int{4, 1, 1} {
		for i := len(steps) - size; i >= 0; i = min(i, len(steps)) - size {
			fewer, stillFails := play(format, func(r *run) {
				r.cleanups = nil
				for _, s := range slices.Concat(steps[:i], steps[i+size:]) {
					r.take(s)
				}
			})
			if stillFails != "" {
				steps, failure = fewer, stillFails
			}
		}
	}
	return steps, failure
}

func nameOf(s step) string {
	if u, ok := s.(unsettled); ok {
		s = u.step
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", s), "paying.")
}

// describe lists steps with their times, without their empty fields.
func describe(steps []step) string {
	var text strings.Builder
	o := newOracle()
	for _, s := range steps {
		isSet := func(field string) bool {
			_, value, named := strings.Cut(field, ":")
			return !named || !slices.Contains([]string{"", "0", "0.00", "false", "[]", unlimited.String()}, value)
		}
		fields := filter(strings.Fields(strings.NewReplacer("{", " ", "}", " ").Replace(fmt.Sprintf("%+v", s))), isSet)
		fmt.Fprintf(&text, "%s %s %s\n", o.model.now, nameOf(s), strings.Join(fields, " "))
		if fits(s, o.model) && o.predict(s, "") && isSettled(s) {
			o.settle()
		}
	}
	return text.String()
}

package paying

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"acquired/fsm/system"
)

var (
	histories = flag.Int64("histories", 50, "how many random histories to run")
	failures  = flag.Int64("failures", 1, "after how many failed histories to stop")
)

const (
	stepsPerHistory = 32
	// replayEvery is how often fsmtest also replays the log of a history, which doubles its time.
	replayEvery = 25
	// nothingToDo is why a step is left out that does not fit the state, such as the end of a job that never started.
	nothingToDo = "the step has nothing to apply to"
)

// step is one thing that happens in a history.
type step interface {
	// predict applies it to the model.
	predict(m *model)
	// apply applies it to the state machine, and returns its refusal. The model is already past the step.
	apply(c *centre, m *model) error
}

func TestHistoriesFollowTheRules(t *testing.T) {
	first := firstSeed(t, uint64(rand.Uint32()))
	forEachSeed(t, first, *histories, func(seed uint64, counts map[string]int) string {
		steps, failure := runRandom(seed, counts)
		if failure == "" {
			return ""
		}
		steps, failure = shorten(steps, failure, playSteps)
		return describe(steps) + failure
	})
}

// forEachSeed tests a number of histories on all cores, and logs what they have counted. The test
// returns how its history failed, or "".
func forEachSeed(t *testing.T, first uint64, seeds int64, test func(seed uint64, counts map[string]int) string) {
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

// oracle keeps two models that make opposite choices.
type oracle struct {
	model, contrary *model
	accepted        []step
}

func newOracle() *oracle { return &oracle{model: newModel(false), contrary: newModel(true)} }

// predict applies a step to both models, unless they refuse it or cannot decide on its result.
func (o *oracle) predict(s step) (refused bool, undecided string) {
	s.predict(o.model)
	s.predict(o.contrary)
	refused, undecided = o.model.refused, cmp.Or(o.model.undecided, o.contrary.undecided)
	if undecided == "" && !o.model.agreesWith(o.contrary) {
		undecided = "the rules allow several results"
	}
	if !refused && undecided == "" {
		o.accepted = append(o.accepted, s)
		return false, ""
	}
	o.model, o.contrary = newModel(false), newModel(true)
	for _, earlier := range o.accepted {
		earlier.predict(o.model)
		earlier.predict(o.contrary)
	}
	return refused, undecided
}

// run is one history. It is the fsmtest.T of its state machine, so that a failure can be caught and shortened.
type run struct {
	*oracle
	centre   *centre
	steps    []step
	cleanups []func()
}

type mismatch string

func (r *run) Helper()                           {}
func (r *run) Failed() bool                      { return false }
func (r *run) Cleanup(f func())                  { r.cleanups = append(r.cleanups, f) }
func (r *run) Fatalf(format string, args ...any) { panic(mismatch(fmt.Sprintf(format, args...))) }

// play runs a history and the final checks, and returns its steps and how it failed, or "".
func play(format uint32, history func(*run)) (steps []step, failure string) {
	return catchFailure(format, func(r *run) {
		history(r)
		r.centre.compareStatements(r.model)
		r.centre.verify()
		for _, cleanup := range r.cleanups {
			cleanup()
		}
	})
}

// catchFailure is play without the final checks.
func catchFailure(format uint32, history func(*run)) (steps []step, failure string) {
	r := &run{oracle: newOracle()}
	defer func() {
		steps = r.steps
		switch cause := recover().(type) {
		case nil:
		case mismatch:
			failure = string(cause)
		default:
			failure = fmt.Sprintf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	r.centre = newCentre(r, format)
	history(r)
	return r.steps, ""
}

// take runs a step unless the rules leave its result open, and says what became of it.
func (r *run) take(s step) (outcome string) {
	refused, undecided := r.predict(s)
	if undecided != "" {
		return "left out: " + undecided
	}
	r.steps = append(r.steps, s)
	switch err := s.apply(r.centre, r.model); {
	case err != nil && !refused:
		r.Fatalf("the last step is refused: %v", err)
	case err == nil && refused:
		r.Fatalf("the last step is accepted, want a refusal")
	}
	r.centre.settle(projectPaths...)
	if r.centre.Position().Format >= 4 {
		r.centre.compare(r.model)
	}
	if refused {
		return "refused: " + nameOf(s)
	}
	return "done: " + nameOf(s)
}

func runRandom(seed uint64, counts map[string]int) (steps []step, failure string) {
	return play(system.Format, func(r *run) {
		if seed%replayEvery != 0 {
			r.cleanups = nil
		}
		for d := newDrawer(seed); len(r.steps) < stepsPerHistory; {
			if s := d.step(r.model); s != nil {
				counts[r.take(s)]++
			}
		}
	})
}

// playSteps runs the steps of a history again.
func playSteps(history []step) (steps []step, failure string) {
	return play(system.Format, func(r *run) {
		r.cleanups = nil
		for _, s := range history {
			r.take(s)
		}
	})
}

// shorten drops the steps of a failed history that it does not need to fail.
func shorten(steps []step, failure string, playAgain func([]step) ([]step, string)) ([]step, string) {
	for _, size := range []int{3, 1, 1} {
		for i := len(steps) - size; i >= 0; i = min(i, len(steps)) - size {
			fewer, stillFails := playAgain(slices.Delete(slices.Clone(steps), i, i+size))
			if stillFails != "" {
				steps, failure = fewer, stillFails
			}
		}
	}
	return steps, failure
}

func nameOf(s step) string { return strings.TrimPrefix(fmt.Sprintf("%T", s), "paying.") }

// describe lists steps with their dates.
func describe(steps []step) string {
	var text strings.Builder
	o := newOracle()
	for _, s := range steps {
		fields := strings.ReplaceAll(fmt.Sprintf("%+v", s), unlimited.String(), "none")
		fmt.Fprintf(&text, "%s %s%s\n", o.model.today, nameOf(s), fields)
		o.predict(s)
	}
	return text.String()
}

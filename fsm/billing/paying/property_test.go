package paying

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/system"
)

// This file tests properties that compare two runs of the state machine. The model only guides the
// choice of steps, and predicts nothing.

var pairs = flag.Int64("pairs", 40, "on how many pairs of histories to test each property")

// either is a place in a history where its two runs take different steps.
type either struct {
	// step is nil: oneRun replaces an either before it is taken.
	step
	first, second []step
}

// oneRun returns the steps of the first or second run of a history.
func oneRun(history []step, second bool) (steps []step) {
	for _, s := range history {
		switch fork, differs := s.(either); {
		case !differs:
			steps = append(steps, s)
		case second:
			steps = append(steps, fork.second...)
		default:
			steps = append(steps, fork.first...)
		}
	}
	return steps
}

// script is a history that is being drawn. Its model follows the first run.
type script struct {
	*drawer
	oracle  *oracle
	history []step
}

func newScript(seed uint64) *script {
	s := &script{drawer: newDrawer(seed), oracle: newOracle()}
	s.m, s.hasItems = s.oracle.model, true
	return s
}

// add appends a step, which may be an either.
func (s *script) add(next step) {
	s.history = append(s.history, next)
	for _, one := range oneRun([]step{next}, false) {
		if fits(one, s.oracle.model) && s.oracle.predict(one, "") && isSettled(one) {
			s.oracle.settle()
		}
	}
	s.m = s.oracle.model
}

// addRandom appends n random steps that suit a property. Each is settled. Some sums of open months are imported.
func (s *script) addRandom(n int, suits func(step) bool) {
	for end := len(s.history) + n; len(s.history) < end; {
		next := s.step(s.m)
		if u, ok := next.(unsettled); ok {
			next = u.step
		}
		if next == nil || !fits(next, s.m) || !suits(next) {
			continue
		}
		if u, ok := next.(use); ok && s.oneIn(3) && !s.m.isClosed(u.span(s.m).last.month()) {
			next = importUse{u}
		}
		s.add(next)
	}
}

// outcome is how a run has ended. Amounts are by the paths of accounts.
type outcome struct {
	*centre
	owed map[debtKey]cents
	// skipped has the steps that were refused, or did not fit.
	skipped []step
}

// outcomeOf runs steps with the checks that need no model. It also returns how those failed, or "".
func outcomeOf(steps []step) (o outcome, failure string) {
	_, failure = play(system.Format, func(r *run) {
		r.predicted, r.cleanups = false, nil
		for _, s := range steps {
			if !r.take(s) {
				o.skipped = append(o.skipped, s)
			}
		}
		r.centre.settle(projectPaths)
		o.centre, o.owed = r.centre, r.centre.debts(r.model.now)
	})
	return o, failure
}

// wantSameMoney fails unless two runs end with the same payments, balances and debts.
func wantSameMoney(first, second outcome) {
	wantAmounts(second.centre, "the payments of the second and first run", second.paid, first.paid)
	wantAmounts(second.centre, "the balances of the second and first run", second.balances, first.balances)
	wantAmounts(second.centre, "the debts of the second and first run", second.owed, first.owed)
}

// comparison checks the outcomes of a history's two runs, and counts what they have exercised. It fails
// through either centre.
type comparison func(first, second outcome, counts map[string]int)

// failureOn runs a history both ways, and returns how it failed, or "".
func (compare comparison) failureOn(history []step, counts map[string]int) (failure string) {
	first, failure := outcomeOf(oneRun(history, false))
	if failure != "" {
		return "in the first run, " + failure
	}
	second, failure := outcomeOf(oneRun(history, true))
	if failure != "" {
		return "in the second run, " + failure
	}
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case mismatch:
			failure = string(cause)
		default:
			panic(cause)
		}
	}()
	compare(first, second, counts)
	return ""
}

// explain drops the common steps that a history does not need to fail, and describes the rest. Time passes as before.
func (compare comparison) explain(history []step, failure string) string {
	problem, _, _ := strings.Cut(failure, ":")
	for i := len(history) - 1; i >= 0; i-- {
		switch history[i].(type) {
		case either, wait:
			continue
		}
		fewer := slices.Concat(history[:i], history[i+1:])
		if still := compare.failureOn(fewer, make(map[string]int)); strings.HasPrefix(still, problem) {
			history, failure = fewer, still
		}
	}
	return fmt.Sprintf("first run:\n%ssecond run:\n%s%s", describe(oneRun(history, false)), describe(oneRun(history, true)), failure)
}

// testProperty tests a property on random histories. draw writes one, and returns how to compare its runs.
// The comparisons must count each of the exercised cases once in 20 histories, or the test proves too little.
func testProperty(t *testing.T, draw func(*script) comparison, exercised ...string) {
	counts := forEachSeed(t, firstSeed(t, 1), *pairs, func(seed uint64, counts map[string]int) string {
		s := newScript(seed)
		compare := draw(s)
		if failure := compare.failureOn(s.history, counts); failure != "" {
			return compare.explain(s.history, failure)
		}
		return ""
	})
	if t.Failed() {
		return
	}
	for _, what := range exercised {
		if want := int(*pairs / 20); counts[what] < want {
			t.Errorf("%d histories count %q %d times, want at least %d", *pairs, what, counts[what], want)
		}
	}
}

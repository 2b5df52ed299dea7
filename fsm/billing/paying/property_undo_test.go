package paying

import (
	"testing"

	"acquired/fsm/system"
)

// TestPropertyUndoKeepsCredits undoes imports in a month with credits. The state machine decides before it changes
// anything, and must agree with the model, which looks at the result.
func TestPropertyUndoKeepsCredits(t *testing.T) {
	counts := forEachSeed(t, firstSeed(t, 1), *pairs, func(seed uint64, counts map[string]int) string {
		s := newScript(seed)
		f := drawFundedMonth(s, funding(s.IntN(int(fundings))), slurm)
		jobs := filter(f.m.recordsOf(f.m.project(lab), slurm), func(r *record) bool { return r.id != "" })
		if s.oneIn(2) {
			f.add(credit{Bill: f.bill(), Asset: "USD", Amount: f.amount(1), Day: pick(f.drawer, jobs...).last})
		}
		f.add(f.drawMonthCredit(f.creditable()))
		for range 3 {
			f.add(undoImport{void{ID: pick(f.drawer, jobs...).id}})
		}
		steps, failure := play(system.Format, func(r *run) {
			r.cleanups, r.counts = nil, counts
			for _, next := range oneRun(s.history, false) {
				if nameOf(next) != "gpuJob" { // the model has no second plan
					r.take(next)
				}
			}
		})
		if failure == "" {
			return ""
		}
		return describe(steps) + failure
	})
	for _, what := range []string{"undoImport", "undoImport refused"} {
		if want := int(*pairs / 10); !t.Failed() && counts[what] < want {
			t.Errorf("%d histories count %q %d times, want at least %d", *pairs, what, counts[what], want)
		}
	}
}

package history

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"acquired/client"
)

// Result is the judgement of a run.
type Result string

const (
	// Valid means that the models explain every answer, and that the run covered enough.
	Valid Result = "VALID"
	// Invalid means that the cluster broke a promise.
	Invalid Result = "INVALID"
	// Inconclusive means that the run proves too little. It is never a pass.
	Inconclusive Result = "INCONCLUSIVE"
)

// Verdict is a Result with its reasons.
type Verdict struct {
	Result  Result
	Reasons []string
}

// Violation is a broken promise, with the operations that show it.
type Violation struct {
	Reason string
	Ops    []*Op
}

// Error returns the reason, and a line for each operation.
func (v *Violation) Error() string {
	lines := []string{v.Reason}
	for _, op := range v.Ops {
		lines = append(lines, "    "+op.String())
	}
	return strings.Join(lines, "\n")
}

// Check judges a history. It reports the first violation of each check and of each workload.
// models has the initial state of every workload.
func Check(h *History, models map[string]Model) Verdict {
	violations := []*Violation{checkRepeats(h), checkRealTime(h), checkOwnWrites(h)}
	workloads := slices.Sorted(maps.Keys(models))
	for _, name := range workloads {
		violations = append(violations, replay(h, name, models[name]))
	}
	var reasons []string
	for _, v := range violations {
		if v != nil {
			reasons = append(reasons, v.Error())
		}
	}
	if len(reasons) > 0 {
		return Verdict{Invalid, reasons}
	}
	if gaps := coverageGaps(h, workloads); len(gaps) > 0 {
		return Verdict{Inconclusive, gaps}
	}
	return Verdict{Result: Valid}
}

// checkRepeats checks that a write that is sent again gets its first answer.
func checkRepeats(h *History) *Violation {
	first := make(map[string]*Op)
	for _, op := range h.Ops {
		if !op.Write() || op.Outcome != Answered {
			continue
		}
		if !op.Repeat {
			first[op.RequestID] = op
		} else if was := first[op.RequestID]; was != nil && (was.Index != op.Index || was.Refusal != op.Refusal) {
			return &Violation{"a repeated write got a different answer", []*Op{was, op}}
		}
	}
	return nil
}

// checkRealTime checks the indexes, which the nodes report themselves, against the clock of the
// run. Together with replay, it shows that writes, latest reads and default reads are linearizable.
func checkRealTime(h *History) *Violation {
	byReturn := slices.DeleteFunc(slices.Clone(h.Ops), func(op *Op) bool { return op.Outcome != Answered })
	for _, r := range h.Restores {
		byReturn = append(byReturn, &Op{Method: "restore", Index: r.Index, Call: r.Call, Return: r.Return, Repeat: true})
	}
	byCall := slices.Clone(byReturn)
	slices.SortStableFunc(byReturn, func(a, b *Op) int { return int(a.Return - b.Return) })
	slices.SortStableFunc(byCall, func(a, b *Op) int { return int(a.Call - b.Call) })
	newest := &Op{} // has the highest index of those that returned before op was called
	for _, op := range byCall {
		for ; len(byReturn) > 0 && byReturn[0].Return < op.Call; byReturn = byReturn[1:] {
			if byReturn[0].Index > newest.Index {
				newest = byReturn[0]
			}
		}
		switch {
		case op.Index == 0:
			return &Violation{"an answer has no index", []*Op{op}}
		case op.Write() && !op.Repeat && op.Index <= newest.Index:
			return &Violation{"a write took effect at an index that was visible before it was sent", []*Op{newest, op}}
		case op.Default && op.Index < newest.Index:
			return &Violation{"a default read is older than an earlier answer", []*Op{newest, op}}
		case !op.Default && op.Read == client.Latest && op.Index < newest.Index:
			return &Violation{"a latest read is older than an earlier answer", []*Op{newest, op}}
		case op.Index < op.Seen:
			return &Violation{fmt.Sprintf("a seen read is older than index %d, which it asked for", op.Seen), []*Op{op}}
		}
	}
	return nil
}

// Phase is a part of a run.
type Phase string

// The phases are before the first fault, after the last recovery, and in between.
const (
	Before Phase = "before"
	During Phase = "during"
	After  Phase = "after"
)

// PhaseOf returns the phase in which an operation returned.
func (h *History) PhaseOf(op *Op) Phase {
	switch {
	case len(h.Faults) == 0 || op.Return < h.Faults[0].Start:
		return Before
	case op.Return > h.Faults[len(h.Faults)-1].Recovered:
		return After
	}
	return During
}

// coverageGaps returns the reasons why a history without violations proves too little.
func coverageGaps(h *History, workloads []string) (gaps []string) {
	if len(h.Faults) == 0 {
		return []string{"no fault was injected"}
	}
	for _, f := range h.Faults {
		if f.Proof == "" {
			gaps = append(gaps, fmt.Sprintf("fault %s at %.1fs has no proof of its effect", f.Name, f.Start.Seconds()))
		}
	}
	type cell struct {
		workload string
		phase    Phase
		write    bool
	}
	covered, unknown := make(map[cell]bool), 0
	for _, op := range h.Ops {
		if op.Outcome == Unknown {
			unknown++
		}
		if op.Accepted() && !op.Repeat {
			covered[cell{op.Workload, h.PhaseOf(op), op.Write()}] = true
		}
	}
	if unknown > 0 {
		gaps = append(gaps, fmt.Sprintf("the outcome of %d writes is unknown", unknown))
	}
	for _, name := range workloads {
		for _, phase := range []Phase{Before, During, After} {
			if !covered[cell{name, phase, true}] || !covered[cell{name, phase, false}] {
				gaps = append(gaps, fmt.Sprintf("workload %s lacks an accepted write or read %s the faults", name, phase))
			}
		}
	}
	return gaps
}

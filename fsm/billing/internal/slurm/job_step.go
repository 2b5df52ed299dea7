package slurm

import (
	"cmp"
	"iter"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/proto/fault"
)

// A refund or a move of many jobs is made in steps, one for each call. It works on runs: a run is one execution of a
// job, and has one usage record, or several if it was voided and submitted again.

// Other writes wait for a correction, so one step has at most maxStepRuns runs on maxStepBills bills,
// and reads at most schema.MaxReadPerPage records.
const (
	maxStepRuns  = 500
	maxStepBills = 30
)

// findRuns returns one record for each run that a call is to correct, the oldest first: the counted
// record, or else a voided one. next is where the following step begins, or empty.
func findRuns(tx *command.Tx, req correctionRequest) (runs []bill.Record, next string, err error) {
	if tx.Format < meter.SlurmSelectorFormat {
		runs, err = findRunsFormat4(tx, req.GetResource(), req.GetCluster(), req.GetJobs())
		return runs, "", err
	}
	s, err := newSelector(tx, req, req.GetJobs())
	if err != nil {
		return nil, "", err
	}
	s.wholeArrays = req.GetWholeArrays()
	before := bill.RecordKey{End: schema.MaxTime}
	if req.GetNextStep() != "" {
		before, _ = schema.DecodeCursor(req.GetNextStep(), (*bill.RecordKey).Fields)
	}
	if len(s.jobs) == 0 {
		return readStep(s, req, s.candidates([]meter.RecordIndexes{meter.CountedIndexes, meter.VoidedIndexes}, before))
	}
	named := findNamedJobs(s)
	runs, next, err = readStep(s, req, mergeStreams(named.streams(), before))
	if err != nil {
		return nil, "", err
	}
	return runs, next, named.check(req, runs, next)
}

// readStep selects the runs of one step from candidates, which go back in time. A moved run gets a later key, so no
// following step sees it again.
func readStep(s *selector, req correctionRequest, candidates iter.Seq[bill.Record]) (runs []bill.Record, next string, err error) {
	room := stepRoom{runs: int(cmp.Or(req.GetStepSize(), maxStepRuns)), bills: make(map[schema.BillKey]bool)}
	read := 0
	var last bill.RecordKey
	for r := range candidates {
		read++
		selected := !r.Paid && s.matches(&r) && standsForRun(s, &r)
		// Jobs that are named one by one are all changed at once, whatever their runs and bills.
		exempt := req.GetStepSize() == 0 && (s.hasID(r.ID) || s.hasID(meter.SlurmJobOf(r.ID)) || s.hasID(r.Slurm.Task))
		if read > schema.MaxReadPerPage || selected && !exempt && !room.take(&r, s.seriesOf(&r)) {
			next = schema.EncodeCursor(last.Fields)
			break
		}
		if selected {
			runs = append(runs, r)
		}
		last = r.Key
	}
	if next != "" && req.GetStepSize() == 0 {
		return nil, "", fault.Exhausted.New("too much to correct in one call (the limits are %d runs, %d bills and %d records read): select fewer jobs, or work in steps with step_size", maxStepRuns, maxStepBills, schema.MaxReadPerPage).With("limit", "step")
	}
	slices.Reverse(runs)
	return runs, next, nil
}

// standsForRun reports whether r is the record that represents its run. That is the counted record if there is one, and
// otherwise the latest voided record.
func standsForRun(s *selector, r *bill.Record) bool {
	if r.Void.When == 0 {
		return true
	}
	if _, corrected := bill.RecordsSeen.Find(s.r, r.Seen); corrected {
		return false
	}
	for other := range meter.VoidedByContent.WithPrefix(s.r, r.Seen) {
		if other.Key.ID.Index > r.Key.ID.Index {
			return false
		}
	}
	return true
}

// stepRoom is how many more runs a step can take, and the bills that it already has.
type stepRoom struct {
	runs  int
	bills map[schema.BillKey]bool
}

// take adds a run to the step, and reports whether the step is still within its limits.
func (room *stepRoom) take(r *bill.Record, s *bill.Series) bool {
	room.runs--
	if r.Void.When == 0 {
		room.bills[schema.BillKey{Month: r.BillMonth(), ProjectPlanKey: s.PlanKey()}] = true
	}
	return room.runs >= 0 && len(room.bills) <= maxStepBills
}

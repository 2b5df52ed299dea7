package accounting

import (
	"errors"
	"maps"
)

// HTCondor's scheduler and local universes run on the submit host, and hold no slot. DAGMan is such a job.
const (
	schedulerUniverse = "7"
	localUniverse     = "12"
)

// isUnset reports whether a cell of HTCondor has no time.
func isUnset(cell string) bool { return isNull(cell) || cell == "0" }

// checkHTCondor returns why a row of condor_history is not counted.
func checkHTCondor(r row) error {
	if universe := r.get("jobuniverse"); universe == schedulerUniverse || universe == localUniverse {
		return Skip{Reason: "the job ran on the submit host, as DAGMan does, and held no slot"}
	}
	if isUnset(r.get("jobstartdate")) {
		return errNotStarted
	}
	return nil
}

// convertHTCondor is convert for condor_history. A removed job has no CompletionDate, and may have been held for months
// since it first started, so it ends when it entered its last status.
func (m *mapping) convertHTCondor(r row) Line {
	if !isUnset(m.field(r, "end")) || m.fields["elapsed"] != "" || checkHTCondor(r) != nil {
		return m.convert(r)
	}
	if isUnset(r.get("enteredcurrentstatus")) {
		return Line{Err: errors.New("the job was removed, and the file does not say when: add EnteredCurrentStatus to condor_history"), understood: true}
	}
	removed := *m
	removed.fields = maps.Clone(m.fields)
	removed.fields["end"] = "enteredcurrentstatus"
	return removed.convert(r)
}

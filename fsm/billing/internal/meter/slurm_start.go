package meter

import (
	"strconv"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
)

// Records are ordered by their end, so a Slurm job (a run) that overlaps a period can be stored anywhere after that
// period. Long runs are therefore also indexed by the time slot in which they started. Longer runs use wider slots, so
// that a few dozen slots contain all runs that were active at any one time.

// LongestShortRun is the greatest length of a run that is not indexed by its start.
const LongestShortRun = 6 * schema.Hour

// lengthClasses gives the slot width for each length. For example, a run of three days is indexed in a six-hour slot.
var lengthClasses = [...]struct{ longest, slot int64 }{
	{calendar.Day, 2 * schema.Hour},
	{4 * calendar.Day, 6 * schema.Hour},
	{16 * calendar.Day, calendar.Day},
	{64 * calendar.Day, 4 * calendar.Day},
	{schema.MaxTime, schema.MaxTime},
}

// startTerm returns the index key of a slot. It cannot collide with the key of a job, because no job id has a hyphen.
func startTerm(resource uint64, class int, slot int64) SlurmTerm {
	return JobTerm(resource, "-"+strconv.Itoa(class)+"-"+strconv.FormatInt(slot, 10))
}

func addStartTerm(r *bill.Record, add func(SlurmTerm)) {
	length := r.Key.End - r.Start
	if length <= LongestShortRun {
		return
	}
	for i, class := range lengthClasses {
		if length <= class.longest {
			add(startTerm(r.Seen.Resource, i, r.Start/class.slot))
			return
		}
	}
}

// LongRunTerms returns the terms of all long runs that started before a time, and had not ended by then.
func LongRunTerms(resource uint64, at int64) (terms []SlurmTerm) {
	for i, class := range lengthClasses {
		earliest := max(at-class.longest, 0)
		for slot := earliest / class.slot; slot <= (at-1)/class.slot; slot++ {
			terms = append(terms, startTerm(resource, i, slot))
		}
	}
	return terms
}

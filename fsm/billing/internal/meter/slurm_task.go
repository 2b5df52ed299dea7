package meter

import (
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/billing/internal/bill"
	"acquired/proto/fault"
)

// A task of a Slurm array (12_3), like a component of a heterogeneous job (12+1), also has a raw job id of its own. A
// record's id uses the raw id, unless the record comes from an accounting file that lacks it. The same run can therefore
// arrive under two ids, and this file matches them.

// SlurmArrayOf returns 12 for the task 12_3 or 12+1, and "" for any text that is not a task's id.
func SlurmArrayOf(task string) string {
	at := strings.IndexAny(task, "_+")
	if at < 0 || !isSlurmNumber(task[:at]) || !isSlurmNumber(task[at+1:]) {
		return ""
	}
	return task[:at]
}

func isSlurmNumber(text string) bool {
	_, err := strconv.ParseUint(text, 10, 64)
	return err == nil && len(text) <= 20
}

func (s *SubmittedRecord) setSlurmTask(task string) error {
	switch {
	case task == "":
		job := SlurmJobOf(s.ID)
		if IsSlurmSource(s.Source) && SlurmArrayOf(job) != "" {
			s.SlurmTask = job
		}
	case !IsSlurmSource(s.Source):
		return fault.Invalid.New("slurm_task requires a source that starts with %s", SlurmSourcePrefix)
	case SlurmArrayOf(task) == "":
		return fault.Invalid.New("slurm_task is %s: expected an id such as 12_3 or 12+1", fault.Quote(task))
	default:
		s.SlurmTask = task
	}
	return nil
}

// matchSlurmTask returns the record, with its id changed if the same run is already stored under its other id. A task is
// thus counted once, whichever id arrives first. It also adds the task's id to the stored records of the run.
func (batch *Batch) matchSlurmTask(s *SubmittedRecord, resource uint64) *SubmittedRecord {
	if batch.setTaskOfStoredRun(SeenKeyOf(resource, s.Source, s.ID), s.SlurmTask) {
		return s
	}
	other := *s
	other.ID = batch.otherIDOfRun(s, resource)
	if other.ID != "" && batch.setTaskOfStoredRun(SeenKeyOf(resource, s.Source, other.ID), s.SlurmTask) {
		return &other
	}
	return s
}

// otherIDOfRun turns RAWID-SUBMITTIME into TASK-SUBMITTIME and back. It returns "" if the raw id is unknown.
func (batch *Batch) otherIDOfRun(s *SubmittedRecord, resource uint64) string {
	job, submitted, _ := strings.Cut(s.ID, "-")
	if job != s.SlurmTask {
		return s.SlurmTask + "-" + submitted
	}
	for _, indexes := range []RecordIndexes{CountedIndexes, VoidedIndexes} {
		for r := range indexes.BySlurmTerm.Scan(batch.tx, JobTerm(resource, s.SlurmTask), nil, true) {
			if r.Source == s.Source && r.ID == SlurmJobOf(r.ID)+"-"+submitted {
				return r.ID
			}
		}
	}
	return ""
}

// setTaskOfStoredRun gives the task's id to the records of a run that have none. It reports whether the run
// has any record, counted or voided.
func (batch *Batch) setTaskOfStoredRun(key bill.SeenKey, task string) bool {
	var stored []bill.Record
	if batch.hasVoided(key.Resource) {
		stored = slices.Collect(VoidedByContent.WithPrefix(batch.tx, key))
	}
	if counted, ok := bill.RecordsSeen.Find(batch.tx, key); ok {
		stored = append(stored, counted)
	}
	for _, r := range stored {
		if r.Slurm.Task != "" {
			continue
		}
		r.Slurm.Task = task
		batch.markSlurmRun(bill.AllSeries.Ref(batch.tx, r.Series), &r)
		if r.Void.When == 0 {
			bill.Records.Put(batch.tx.Tx, r)
		} else {
			voided.Put(batch.tx.Tx, r)
		}
	}
	return len(stored) > 0
}

package job

import (
	"errors"
	"fmt"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/proto/fault"
)

// After its process exits, a run uploads its results to a drive. This file explains, for queries, why such an
// upload is stuck. The worker often cannot tell, because a run share (its temporary access to the output folder)
// that it may no longer use gives the same error as a share that does not exist.

// workerMargin is how long before the end of MaxStoring a worker gives up, so that it can still report why.
const workerMargin = 3600 * second

// stuckRun is a finished run that cannot store its results.
type stuckRun struct {
	// task is the number of the task, if the run stands for an array.
	task *uint64
	// discardAt is the log time at which the results will be discarded. It is an estimate, because the deadline is
	// in lease time (see worker.go), which stands still while the cluster has no leader.
	discardAt int64
	// The problem and its remedy can name files.
	problem, remedy string
}

// findStuckRun returns the job's run if it is stuck. For an array, it looks at the oldest active task.
func (j *record) findStuckRun(v *command.ReadView) (stuck stuckRun, ok bool) {
	if j.isArray() && j.state != ended {
		task, _ := j.oldestTask(v)
		if task.reason != reasonStoring {
			return stuck, false
		}
		stuck, ok = task.findStuckRun(v)
		stuck.task = new(mustOrder(v, task.id).task)
		return stuck, ok
	}
	if j.state != running || j.reason != reasonStoring {
		return stuck, false
	}
	r, _ := runs.Get(v, j.id)
	if r.stopping {
		return stuck, false
	}
	hasWorker := workers.Ref(v, numberKey(r.worker)) != nil
	stuck.problem, stuck.remedy = j.diagnoseStoring(v, hasWorker)
	stuck.discardAt = v.Time + int64(r.maxExpiry) - int64(loadCounters(v).leaseTime)
	if hasWorker {
		stuck.discardAt -= workerMargin
	}
	return stuck, stuck.problem != ""
}

// diagnoseStoring returns the reason why a run cannot store its results, and a remedy. Both are empty if no problem
// is known.
func (j *record) diagnoseStoring(v *command.ReadView, hasWorker bool) (problem, remedy string) {
	o := mustOrder(v, j.id)
	if o.isTask() {
		o = mustOrder(v, o.array)
	}
	submitter := o.submitter.currentPath(v)
	reported := transfersOf(v, j.id).waitsFor
	switch {
	case identity.Disabled(v, submitter):
		return "its submitter is disabled", "ask an administrator to enable the submitter"
	case !o.submitter.isActive(v) && !o.storesAfterRevocation(v):
		return "its submitter was revoked or removed", "that cannot be undone: cancel the job, and submit it again"
	case !j.worker.may(v, v.Time, command.Work, o.queue):
		return "its worker may no longer take jobs from the queue", "ask an administrator to restore the worker's access"
	case !hasWorker:
		problem = "the worker that has the results is offline"
		if reported != "" {
			problem += ", and last reported: " + reported
		}
		return problem, "ask an administrator to start that worker again"
	case reported == "":
		return "", ""
	}
	drive, err := j.checkOutputFolder(v, &o)
	isMissing := errors.Is(err, fault.NotFound)
	switch {
	case isMissing && drive != "":
		return fmt.Sprintf("its output folder %s was moved or removed", o.output), "create that folder again, for example with acquired drive mkdir"
	case isMissing || errors.Is(err, fault.Denied):
		return fmt.Sprintf("its submitter may no longer use the output folder %s, or its drive was removed", o.output),
			"ask a manager of the drive to give the submitter Read and Write again"
	}
	return reported, "if the drive or its quota is full, free some space or raise the limit; otherwise ask an administrator"
}

// checkOutputFolder repeats the access check that the worker's upload must pass: first with the submitter's current
// roles, and then with the roles from the start of the run. It returns the folder's drive if the submitter can see
// it.
func (j *record) checkOutputFolder(v *command.ReadView, o *order) (drive string, err error) {
	submitter := o.submitter.caller(v)
	use := command.FileUse{Path: o.output, Write: true}
	found, err := command.CheckFileUse(v, v.Hooks, &submitter, v.Time, use)
	if err != nil && len(j.startRoles) > 0 {
		submitter.FormerRoles = j.startRoles
		found, err = command.CheckFileUse(v, v.Hooks, &submitter, v.Time, use)
	}
	return string(found), err
}

// explain returns the text for the Why query. Unless withFiles is set, it omits the problem and the remedy, which
// can name files.
func (s *stuckRun) explain(withFiles bool) string {
	text := "it has finished, but cannot store its results"
	if s.task != nil {
		text = fmt.Sprintf("task %d: %s", *s.task, text)
	}
	if withFiles {
		text += ": " + s.problem + ". Remedy: " + s.remedy
	}
	return text + ". The results are discarded at about " + calendar.Format(s.discardAt) + ", or if the job is cancelled"
}

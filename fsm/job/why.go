package job

import (
	"fmt"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// This file explains a job's state to users. Each answer has a short reason for programs, and a sentence for
// people.

// Why explains why a job is not running, or how it ended.
var Why = command.DefineQuery(&Commands, "job.why", mayAskWhy, why)

func mayAskWhy(_ kv.Reader, req *pb.WhyJobRequest) ([]command.Need, error) {
	if _, err := parseJobRef(req.Id); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

func why(v *command.ReadView, req *pb.WhyJobRequest) (*pb.WhyJobResponse, error) {
	j, o, access, err := visibleJobByRef(v, &v.Caller, v.Time, req.Id)
	if err == nil && !access.status {
		err = jobNotFound(j.id)
	}
	if err != nil {
		if state := stateForWorker(v, req.Id); state != nil {
			return state, nil
		}
		return nil, err
	}
	reason, text := j.why(v, &o)
	if waitsFor := j.waitsFor(v); waitsFor != "" && access.full { // the message can contain file names
		text += ": " + waitsFor
	}
	if stuck, ok := j.findStuckRun(v); ok {
		text = stuck.explain(access.full)
	}
	text += j.explainDiversion(access.full)
	return &pb.WhyJobResponse{State: stateNames[j.shownState(v)], Reason: reason, Text: text}, nil
}

// stateForWorker returns a reduced response for a caller who cannot see a job, but has Work on its queue.
// Other callers get nil. A worker uses the job's state to decide whether results left in a shared
// directory are still needed.
func stateForWorker(v *command.ReadView, id string) *pb.WhyJobResponse {
	ref, err := parseJobRef(id)
	if err != nil || ref.isTask {
		return nil
	}
	j, ok := jobs.Get(v, ref.id)
	if !ok {
		return nil
	}
	o := mustOrder(v, j.id)
	if acl.Allow(v, &v.Caller, v.Time, []command.Need{{Operation: command.Work, Path: o.queue}}) != nil {
		return nil
	}
	res := &pb.WhyJobResponse{State: stateNames[j.shownState(v)], Text: "the details require Read on " + string(o.queue)}
	if j.state == running {
		res.Reason, _ = j.why(v, &o)
	}
	return res
}

// why returns a machine-readable reason for the job's state, and an explanation for users.
func (j *record) why(v *command.ReadView, o *order) (reason, text string) {
	switch j.state {
	case waiting:
		return j.whyWaiting(v, o)
	case ready:
		return j.whyReady(v, o)
	case running:
		switch r, _ := runs.Get(v, j.id); {
		case r.stopping:
			return "stopping", "it was cancelled, and its worker is stopping it"
		case r.storing:
			return reasonStoring, "it has finished, and its worker is storing the results"
		}
		return "running", "it has been running since " + calendar.Format(j.started)
	}
	return j.whyEnded(v, o)
}

func (j *record) whyWaiting(v *command.ReadView, o *order) (reason, text string) {
	if j.doubtful {
		return reasonRestore, "a backup was restored, and the job may have run since the backup was taken: it is held until an operator runs acquired cluster resume"
	}
	switch j.reason {
	case reasonFunds:
		if !j.mayReserve(v, v.Time) {
			return "spend", "its submitter may no longer reserve money from its payer; the next check is at " + calendar.Format(j.due)
		}
		if j.checkCapForRun(v, v.Time) != nil {
			return "cap", "another run could exceed its submitter's cap in the project; the next check is at " + calendar.Format(j.due)
		}
		return reasonFunds, "there are not enough funds for another run; the next check is at " + calendar.Format(j.due)
	case reasonTasks:
		return j.whyArray(v, o)
	case reasonArray:
		return reasonArray, "its array has reached its limit of tasks that run at once"
	case reasonDependency:
		if unfinished, _ := o.unmetDependencies(v); len(unfinished) > 0 {
			return reasonDependency, fmt.Sprintf("it waits for job %s (%d of %d dependencies have not ended)", unfinished[0].String(), len(unfinished), len(o.after))
		}
		return reasonDependency, "its dependencies have just ended"
	case reasonFiles:
		return reasonFiles, "its worker could not start it; it will be retried at " + calendar.Format(j.due)
	case reasonRetry:
		return reasonRetry, fmt.Sprintf("its last run exited with status %d; it will be retried at %s", j.exit, calendar.Format(j.due))
	}
	return reasonTime, "it is scheduled to start after " + calendar.Format(j.due)
}

// whyArray explains an array by its oldest unfinished task, unless tasks are running.
func (j *record) whyArray(v *command.ReadView, arrayOrder *order) (reason, text string) {
	if a := mustArray(v, j.id); a.tasks[running] > 0 && !j.oldestTaskIsStoring(v) {
		text = fmt.Sprintf("%d of its tasks are running, and %d are waiting", a.tasks[running], a.pending+a.tasks[waiting]+a.tasks[ready])
		if quota := j.explainQuota(v, arrayOrder); quota != "" && a.tasks[ready] > 0 {
			text += "; to start another, " + quota
		}
		return "running", text
	}
	for _, category := range []uint64{activeTasks, parkedTasks} {
		for task := range unfinishedTasks.Scan(v, numberedKey{j.id, category}, nil, false) {
			o := mustOrder(v, task.id)
			reason, text = task.why(v, &o)
			return reason, fmt.Sprintf("task %d: %s", o.task, text)
		}
	}
	return reasonTasks, "it waits for its tasks"
}

func (j *record) whyReady(v *command.ReadView, o *order) (reason, text string) {
	q := mustQueue(v, j.queue)
	switch {
	case q.paused:
		return "paused", fmt.Sprintf("%s is paused", q.path)
	case o.submitter.isGone(v):
		return "submitter", "its submitter was removed: cancel the job"
	case identity.Disabled(v, o.submitter.currentPath(v)):
		return "submitter", "its submitter is disabled: enable the submitter, or cancel the job"
	case !o.submitter.isActive(v):
		return "revoked", "all of its submitter's credentials were revoked after it was submitted: cancel it, and submit it again"
	case o.submitter.hasLeft(v, v.Time, o.project):
		return reasonMembership, "its submitter is no longer a member of its project: add the submitter again, or cancel the job"
	case project.IsArchived(v, o.project):
		return "archived", "its project is archived: unarchive the project, or cancel the job"
	case !o.submitter.maySubmit(v, v.Time, &q, &o.requirements):
		return "right", fmt.Sprintf("%s no longer has permission to Submit to %s, or to Read the job's data", o.submitter.currentPath(v), q.path)
	case runningLimit.Reached(v, o.submitter.user()):
		limit, _ := runningLimit.For(v, o.submitter.user())
		return "user_limit", fmt.Sprintf("its submitter has reached the per-user limit %s of %d: %s, or ask an admin to raise the limit", runningLimit.Name, limit, runningLimit.Remedy)
	}
	if quota := j.explainQuota(v, o); quota != "" {
		return reasonQuota, quota
	}
	return j.whyNotTaken(v, o, q)
}

// whyNotTaken explains why no worker has taken a job that is allowed to start.
func (j *record) whyNotTaken(v *command.ReadView, o *order, q queue) (reason, text string) {
	// Each flag means that some worker passes this check and all earlier checks. The first flag that stays
	// false gives the reason.
	var anyWorker, anyCertified, anyFits, anyHealthy, anyUndrained, anyInTime bool
	for w := range workersByQueue.Scan(v, q.path, nil, false) {
		if !w.reaches(j.partner) {
			continue
		}
		certified := w.certifiedLevels(v, v.Time).Reaches(o.requiredLevels(v, &q))
		suitable := certified && o.size.fits(w.size)
		anyWorker, anyCertified, anyFits, anyHealthy = true, anyCertified || certified, anyFits || suitable, anyHealthy || suitable && w.fault == ""
		available := suitable && w.fault == "" && w.understands(o) && o.endsBy(v.Time, w.drainedAt(v, &q))
		anyUndrained, anyInTime = anyUndrained || available, anyInTime || available && o.endsBy(v.Time, w.until)
	}
	switch {
	case !anyWorker && j.partner != "":
		return "partner", fmt.Sprintf("it may be running at a partner cluster, and waits for a forwarder of %s with the same login there, or with --adopt", q.path)
	case !anyWorker:
		return "workers", fmt.Sprintf("no worker is currently serving %s", q.path)
	case !anyCertified:
		return "levels", fmt.Sprintf("no worker of %s is certified for %s", q.path, o.requiredLevels(v, &q))
	case !anyFits:
		return "size", fmt.Sprintf("no worker of %s is large enough: the job needs %s cores, %d MiB and %d GPUs", q.path, money.Amount{Lo: o.cores}.Format(3), o.memory, o.gpus)
	case !anyHealthy:
		return "fault", fmt.Sprintf("every worker of %s that could run it is out of service", q.path)
	case !anyUndrained:
		return "drained", fmt.Sprintf("every worker of %s that could run it is drained, will be drained before the job's time limit ends, or needs an upgrade", q.path)
	case !anyInTime:
		return "ending", fmt.Sprintf("every worker of %s that could run it will stop before its time limit of %d seconds ends", q.path, o.limitMillis/1000)
	}
	if isPromised(v, &q, j.id) {
		return "reserved", "a worker is reserved for it, and starts it when enough running jobs have ended"
	}
	class, _ := jobClassesByNumber.Find(v, numberKey(j.class))
	jobsAhead := 0
	for entry := range readyJobs.From(v, readyJob{class.number, class.first}) { // the job is in this class, so the scan stays within it
		if entry.job == j.id || jobsAhead == command.MaxLines {
			break
		}
		jobsAhead++
	}
	return "busy", fmt.Sprintf("its workers are busy, or other jobs have priority; %d of its submitter's jobs are ahead of it", jobsAhead)
}

func (j *record) whyEnded(v *command.ReadView, o *order) (reason, text string) {
	switch j.reason {
	case reasonTasks:
		return reasonTasks, fmt.Sprintf("%d of its %d tasks failed", mustArray(v, j.id).outcomes[failed], o.count())
	case reasonDependency:
		if _, broken := o.unmetDependencies(v); broken != nil {
			return reasonDependency, fmt.Sprintf("it was cancelled because job %s did not meet the condition %q", broken.job.String(), broken.when)
		}
		return reasonDependency, "it was cancelled because a job that it depends on did not meet its condition"
	case reasonRefused:
		if o.isBrokered() {
			return reasonRefused, "its provider refused it, and no other is left"
		}
		return reasonRefused, "its provider refused it"
	case reasonCost:
		return reasonCost, "another run could exceed its maximum cost of " + o.maxCost
	case reasonFunds:
		if j.isTask() {
			return reasonFunds, fmt.Sprintf("there was no money for another run, and %d tasks of its array were waiting for money already", maxParked)
		}
		return reasonFunds, "there was no money for the next provider"
	case reasonExit:
		if j.failures == 1 {
			return reasonExit, fmt.Sprintf("it failed with status %d", j.exit)
		}
		return reasonExit, fmt.Sprintf("it failed %d times, the last with status %d", j.failures, j.exit)
	case reasonTimeout:
		return reasonTimeout, fmt.Sprintf("it reached its time limit of %d seconds", o.limitMillis/1000)
	case reasonAgain:
		return reasonAgain, fmt.Sprintf("it asked %d times to be tried again", j.requestedReruns)
	case reasonLost:
		if o.failWhenLost {
			return reasonLost, "its worker was lost or shut down, and it must not run twice"
		}
		return reasonLost, fmt.Sprintf("its worker was lost %d times while running it", j.losses)
	case reasonUnstored:
		return reasonUnstored, fmt.Sprintf("it finished, but its results were not stored within %d days", MaxStoring/day)
	case reasonCancelled:
		return reasonCancelled, "it was cancelled"
	case reasonSubmitterRemoved:
		return reasonSubmitterRemoved, "it was cancelled because its submitter was removed"
	case reasonMembership:
		return reasonMembership, "it was cancelled because its submitter lost the project membership or role that it needed"
	case reasonLate:
		if j.runs > 0 {
			return reasonLate, "its next run did not start before " + calendar.Format(j.startBy)
		}
		return reasonLate, "it did not start before " + calendar.Format(j.startBy)
	}
	return outcomeNames[j.outcome], "it succeeded"
}

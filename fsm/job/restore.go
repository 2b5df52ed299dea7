package job

import (
	"fmt"
	"iter"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/pause"
	pb "acquired/proto/acquired/v1"
)

// Restoring a backup brings back jobs that were unfinished when it was saved. Such a job is marked as
// doubtful if it might have run or ended since, because starting it could repeat its work.
//
// A doubtful job's current run can still complete, but no new run starts until an operator resumes the
// cluster. A doubtful array creates no tasks. Doubtful jobs are never in the ready state, so workers,
// forwarders and scalers need no special handling for them.

// reasonRestore is stored: never change it.
const reasonRestore = "restore"

// allDoubtful is the only key of doubtfulJobs.
const allDoubtful = numberKey(0)

var doubtfulJobs = kv.NewIndex(&Schema, jobs, "job/doubtful", func(j record, add func(numberKey)) {
	if j.doubtful {
		add(allDoubtful)
	}
})

func init() {
	pause.Define(pause.Effect{
		Kind: "jobs", What: "jobs that may have run or ended since the backup", Action: "run them", CanDiscard: true,
		Hold: holdDoubtful, Waiting: describeDoubtful, Release: releaseDoubtful,
	})
}

// holdDoubtful marks the backup's unfinished jobs as doubtful, except for jobs known to be unchanged.
func holdDoubtful(tx *command.Tx, r *command.Restore) bool {
	reportDroppedJobs(r)
	for _, q := range slices.Collect(queues.All(tx)) {
		for _, s := range []state{waiting, ready, running} {
			for saved := range jobsByState.Scan(r.Backup, stateKey{q.number, s}, nil, false) {
				if saved.isUnchanged(r) {
					continue
				}
				markDoubtful(tx, &q, saved.id)
				if saved.isTask() {
					markDoubtful(tx, &q, saved.array)
				}
			}
		}
		queues.Put(tx.Tx, q)
	}
	return true
}

// isUnchanged reports whether a job of the backup is known not to have started, ended or been cancelled since.
func (j *record) isUnchanged(r *command.Restore) bool {
	current, ok := jobs.Get(r.Cluster, j.id)
	switch {
	case !ok || !pause.KnowsSince(r):
		return false
	case current.doubtful || current.state == ended || current.runs != j.runs:
		return false
	case j.isArray():
		return mustArray(r.Cluster, j.id).pending == mustArray(r.Backup, j.id).pending
	}
	currentRun, _ := runs.Get(r.Cluster, j.id)
	return !currentRun.stopping
}

func markDoubtful(tx *command.Tx, q *queue, id command.ID) {
	j, ok := jobs.Get(tx, id)
	if !ok || j.doubtful || j.state == ended {
		return
	}
	j.doubtful = true
	if j.state != ready {
		jobs.Put(tx.Tx, j)
		return
	}
	o := mustOrder(tx, id)
	j.waitForResume(tx, q, &o)
}

// reportDroppedJobs adds the number of jobs missing from the backup to the restore report. The report
// might already have a count from the audit log, which records only submissions that opened or raised a
// hold on money. The larger of the two counts is kept.
func reportDroppedJobs(r *command.Restore) {
	dropped := &pb.DroppedCount{Command: Submit.Name}
	for j := range jobs.From(r.Cluster, command.ID{Index: r.SharedIndex + 1}) {
		if !j.isTask() && jobs.Ref(r.Backup, j.id) == nil {
			dropped.Count++
		}
	}
	for _, audited := range r.Report.Dropped {
		if audited.Command == dropped.Command {
			audited.Count = max(audited.Count, dropped.Count)
			return
		}
	}
	if dropped.Count > 0 {
		r.Report.Dropped = append(r.Report.Dropped, dropped)
	}
}

// waitForResume makes a doubtful job wait instead of becoming ready. It extends the start deadline, so
// that the job does not expire just because the backup is old. The deadline stays unchanged if the
// submitter chose it, or if the submitter was removed.
func (j *record) waitForResume(tx *command.Tx, q *queue, o *order) {
	deadline := o.startBy
	if o.isTask() {
		deadline = mustOrder(tx, o.array).startBy
	}
	if deadline == 0 && !o.submitter.isGone(tx) {
		j.extendDeadline(tx, tx.Time)
	}
	j.wait(tx, q, j.startBy, reasonRestore)
}

func (j *record) waitsForResume() bool { return j.state == waiting && j.reason == reasonRestore }

func describeDoubtful(r kv.Reader) iter.Seq[string] {
	return func(yield func(string) bool) {
		for j := range doubtfulJobs.Scan(r, allDoubtful, nil, false) {
			o := mustOrder(r, j.id)
			if !yield(fmt.Sprintf("%s of %s in %s, %s", j.id.String(), o.submitter.currentPath(r), o.queue, stateNames[j.state])) {
				return
			}
		}
	}
}

// releaseDoubtful lets a batch of doubtful jobs continue, or cancels them if discard is set.
func releaseDoubtful(tx *command.Tx, discard bool) (done bool) {
	page := pause.Take(doubtfulJobs.Scan(tx, allDoubtful, nil, false), pause.Step)
	for _, listed := range page {
		j, _ := jobs.Get(tx, listed.id) // reload: releasing an array can change its tasks
		j.doubtful = false
		jobs.Put(tx.Tx, j)
		q := mustQueue(tx, j.queue)
		switch {
		case discard:
			j.stop(tx, &q, reasonCancelled)
		case j.waitsForResume():
			j.wake(tx, &q)
		case j.isArray() && j.reason == reasonTasks:
			advanceArray(tx, &q, j.id)
		}
		queues.Put(tx.Tx, q)
		if tx.StepDone() {
			return false
		}
	}
	return len(page) < pause.Step
}

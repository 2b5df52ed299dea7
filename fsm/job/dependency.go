package job

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A job can depend on other jobs. It then waits until they have ended with the required outcome, and is cancelled
// if one of them ends differently.

// MaxDependencies is how many jobs one job can wait for.
const MaxDependencies = 64

// The conditions of a dependency. They are stored.
const afterOK, afterFailed, afterAny = "ok", "failed", "any"

var conditions = []string{afterOK, afterFailed, afterAny}

// dependency makes a job wait until another one has ended in a certain way.
type dependency struct {
	job  command.ID
	when string
}

func (d *dependency) fields(f kv.Fields) kv.Fields { return f.With(d.job.Fields).Text(&d.when) }

// dependent records that a job is waiting for a prerequisite job. Rows sort by prerequisite, so that the
// waiting jobs can be found when it ends.
type dependent struct{ prerequisite, job command.ID }

func (d *dependent) fields(f kv.Fields) kv.Fields { return f.With(d.prerequisite.Fields, d.job.Fields) }

// AppendKey implements kv.Key.
func (d dependent) AppendKey(b []byte) []byte { return d.job.AppendKey(d.prerequisite.AppendKey(b)) }

var dependents = kv.NewTable(&Schema, "job/dependent", (*dependent).fields, func(d dependent) dependent { return d }, 0)

// checkDependencies validates a job's dependencies without looking them up. Each names either an existing
// job by id, or an earlier job of the same submission by position, counted from 1.
func checkDependencies(after []*pb.JobDependency, earlierJobs int) error {
	if err := checkRange("the number of dependencies", uint64(len(after)), 0, MaxDependencies); err != nil {
		return err
	}
	for _, d := range after {
		switch {
		case !slices.Contains(conditions, cmp.Or(d.GetWhen(), afterOK)):
			return fault.Invalid.New("dependency condition %s: use one of %s", fault.Quote(d.GetWhen()), strings.Join(conditions, ", "))
		case d.GetPosition() == 0:
			if _, err := parseJobRef(d.GetJob()); err != nil {
				return err
			}
		case d.Job != "":
			return fault.Invalid.New("a dependency must have either a job id or a position, not both")
		case uint64(d.Position) > uint64(earlierJobs):
			return fault.Invalid.New("dependency on position %d is not valid: a job can only depend on the %d jobs before it in the same submission", d.Position, earlierJobs)
		}
	}
	return nil
}

// resolveDependencies converts a new job's dependencies to job ids. A dependency by position gets a zero
// id if the earlier job has no id yet. A dependency by id reveals that job's outcome, so the caller must
// be allowed to see its status.
func resolveDependencies(r kv.Reader, caller *command.Caller, now int64, after []*pb.JobDependency, earlier []*draft) (all []dependency, err error) {
	for _, d := range after {
		resolved := dependency{when: cmp.Or(d.When, afterOK)}
		if d.Position != 0 {
			resolved.job = earlier[d.Position-1].order.id
		} else {
			j, _, access, err := visibleJobByRef(r, caller, now, d.Job)
			if err == nil && !access.status {
				err = jobNotFound(j.id)
			}
			if err != nil {
				return nil, err
			}
			resolved.job = j.id
		}
		all = append(all, resolved)
	}
	return all, nil
}

// unmetDependencies returns the prerequisite jobs that have not ended, or else the first dependency whose
// job ended with the wrong outcome. A deleted job counts as having met its condition, because otherwise
// its dependents would have been cancelled before the deletion.
func (o *order) unmetDependencies(r kv.Reader) (unfinished []command.ID, broken *dependency) {
	for _, d := range o.after {
		switch other, ok := jobs.Get(r, d.job); {
		case !ok:
		case other.state != ended:
			unfinished = append(unfinished, d.job)
		case d.when == afterOK && other.outcome != succeeded, d.when == afterFailed && other.outcome == succeeded:
			return nil, &d
		}
	}
	return unfinished, nil
}

// release makes a job ready, unless it must wait for its dependencies or its start time. It cancels
// a job whose dependencies can no longer be met.
func (j *record) release(tx *command.Tx, q *queue, o *order) {
	unfinished, broken := o.unmetDependencies(tx)
	switch {
	case broken != nil:
		j.end(tx, q, cancelled, reasonDependency)
	case len(unfinished) > 0:
		for _, id := range unfinished {
			dependents.Put(tx.Tx, dependent{id, j.id})
		}
		j.wait(tx, q, j.startBy, reasonDependency)
	case o.startAfter > tx.Time:
		j.wait(tx, q, o.startAfter, reasonTime)
	case j.isArray():
		j.openArray(tx, q)
	default:
		j.makeReady(tx, q, o)
	}
}

// dependentsOf returns up to limit jobs that wait for a job.
func dependentsOf(r kv.Reader, id command.ID, limit int) (all []dependent) {
	last := dependent{prerequisite: command.ID{Index: id.Index, Counter: id.Counter + 1}}
	for d := range dependents.Between(r, dependent{prerequisite: id}, last) {
		if all = append(all, d); len(all) == limit {
			break
		}
	}
	return all
}

// releaseDependents rechecks up to limit jobs that were waiting for the ended job j. It returns the number
// of dependents that it processed.
func (j *record) releaseDependents(tx *command.Tx, limit int) int {
	all := dependentsOf(tx, j.id, limit)
	if len(all) == 0 {
		return 0
	}
	for _, d := range all {
		dependents.Delete(tx.Tx, d)
		if other, ok := jobs.Get(tx, d.job); ok && other.state == waiting && other.reason == reasonDependency {
			q, o := mustQueue(tx, other.queue), mustOrder(tx, d.job)
			other.release(tx, &q, &o)
			queues.Put(tx.Tx, q)
		}
	}
	q := mustQueue(tx, j.queue)
	j.scheduleAfterEnd(tx, &q)
	jobs.Put(tx.Tx, *j)
	return len(all)
}

// scheduleAfterEnd sets an ended job's timer: to release its dependents, or else to delete the job after
// its retention period. Dependents are released by Expire, so that one command does bounded work.
func (j *record) scheduleAfterEnd(tx *command.Tx, q *queue) {
	next := j.ended + q.keep
	if tx.Format >= 3 && len(dependentsOf(tx, j.id, 1)) > 0 {
		next = tx.Time
	}
	j.due = resetTimer(tx, j.id, j.due, next)
}

func describeDependencies(all []dependency) (described []*pb.JobDependency) {
	for _, d := range all {
		described = append(described, &pb.JobDependency{Job: d.job.String(), When: d.when})
	}
	return described
}

package job

import (
	"cmp"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// This file implements backfill scheduling, which keeps a stream of small jobs from starving a large one.
// When a worker skips a job that has waited for promiseAfter, the worker is promised to that job. Until
// the job starts, the worker takes only jobs whose time limits end before enough capacity will be free.
//
// A chooser is one worker's search for jobs to start, and a class is a group of ready jobs with the same requirements.
const promiseAfter = 600 * second

// backfillDepth is how many jobs of a class are searched for one that ends in time.
const backfillDepth = 64

// maxHurriedRuns limits the runs that timeWhenFree examines when the search is short of work budget. A
// worker with more runs then loses its promise.
const maxHurriedRuns = 1000

var workersByPromise = kv.NewIndex(&Schema, workers, "job/worker_by_promise", func(w worker, add func(command.ID)) {
	if w.promised != (command.ID{}) {
		add(w.promised)
	}
})

// isPromised reports whether a worker that is in service is keeping capacity free for a job.
func isPromised(r kv.Reader, q *queue, id command.ID) bool {
	for w := range workersByPromise.Scan(r, id, nil, false) {
		if w.fault == "" && w.drainedAt(r, q) == 0 {
			return true
		}
	}
	return false
}

// promise is a large job for which the chooser's worker keeps capacity free.
type promise struct {
	candidate
	queue queue
	// startAt is the time by which the worker will have enough free capacity for the job.
	startAt int64
}

// promiseTo returns the promise to a job, or nil if the worker cannot start that job.
func (c *chooser) promiseTo(id command.ID) *promise {
	j, ok := jobs.Get(c.r, id)
	if !ok || j.state != ready || c.w.fault != "" {
		return nil
	}
	class, _ := jobClassesByNumber.Find(c.r, numberKey(j.class))
	p := &promise{
		candidate: candidate{submitterQueue: mustSubmitterQueue(c.r, class.submitterQueue), class: class, job: id},
		queue:     mustQueue(c.r, j.queue),
		startAt:   c.timeWhenFree(class.size),
	}
	if p.startAt == 0 || p.queue.paused || !c.isEligible(&p.queue, &p.submitterQueue, &class) || !c.w.who.may(c.r, c.now, command.Work, p.queue.path) {
		return nil
	}
	o := mustOrder(c.r, id)
	if !o.endsBy(p.startAt, c.w.deadlineIn(c.r, &p.queue)) || !c.w.understands(&o) || c.countStartable(&p.queue, &p.submitterQueue, &class) == 0 {
		return nil
	}
	return p
}

// timeWhenFree returns the time at which the worker will have the given capacity free, if its runs last
// until their time limits. It returns 0 if that will never happen, or if it gives up at maxHurriedRuns.
func (c *chooser) timeWhenFree(wanted size) int64 {
	type release struct {
		at int64
		size
	}
	releases := []release{{c.now, c.free}}
	for _, r := range c.w.runs(c.r) {
		if c.mustHurry() && len(releases) > maxHurriedRuns {
			return 0
		}
		if r.storing { // its cores are free already
			continue
		}
		j, _ := jobs.Get(c.r, r.job)
		o := mustOrder(c.r, r.job)
		releases = append(releases, release{max(c.now, j.started+int64(o.limitMillis)*1e6), o.size})
	}
	slices.SortStableFunc(releases, func(a, b release) int { return cmp.Compare(a.at, b.at) })
	var free size
	for _, next := range releases {
		if free = free.plus(next.size); wanted.fits(free) {
			return next.at
		}
	}
	return 0
}

// promiseIfStarving is called when the worker skips a class for lack of free capacity. It tries to promise
// the worker to the class's first job, if that job has waited for promiseAfter and has no promise yet.
func (c *chooser) promiseIfStarving(q *queue, class *jobClass) {
	if !c.mayPromise || c.promise != nil || !class.size.fits(c.w.size) {
		return
	}
	if j, _ := jobs.Get(c.r, class.first); c.now-j.submitted < promiseAfter {
		return
	}
	if !isPromised(c.r, q, class.first) {
		c.promise = c.promiseTo(class.first)
	}
}

// deadline returns the time by which jobs from the queue must end on this worker, or 0 if there is no
// limit. A promise does not restrict the queues that the worker prefers to the promised job's queue.
func (c *chooser) deadline(q *queue, endBy int64) int64 {
	if c.promise == nil || slices.Index(c.w.queues, q.path) < slices.Index(c.w.queues, c.promise.queue.path) {
		return endBy
	}
	return min(c.promise.startAt, cmp.Or(endBy, c.promise.startAt))
}

// isLegacyWorker reports whether the worker joined without a host name, as releases before format 3 do.
func (c *chooser) isLegacyWorker() bool { return c.w.host == "" }

// understands reports whether the worker's release supports all features that the job uses.
func (w *worker) understands(o *order) bool { return w.host != "" || !o.isTask() && !o.needsSetup() }

// firstEndingBy returns the first job of a class that the worker understands, and whose time limit
// ends by the deadline.
func (c *chooser) firstEndingBy(class *jobClass, deadline int64) (id command.ID, ok bool) {
	switch {
	case deadline == 0 && !c.isLegacyWorker():
		return class.first, true
	case deadline != 0 && deadline <= c.now:
		return id, false
	}
	searched := uint64(0)
	for entry := range readyJobs.From(c.r, readyJob{class.number, class.first}) {
		if o := mustOrder(c.r, entry.job); o.endsBy(c.now, deadline) && c.w.understands(&o) {
			return entry.job, true
		}
		if searched++; searched == min(class.jobs, backfillDepth) || c.mustHurry() {
			break
		}
	}
	return id, false
}

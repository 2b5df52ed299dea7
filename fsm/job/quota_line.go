package job

import (
	"iter"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// This file keeps small jobs from starving a large job under a quota. Suppose that a project has a quota
// of 8 cores, and an 8-core job is waiting. If a 1-core job started whenever a core became free, the large
// job would never fit.
//
// A job must therefore leave room in the quota for each larger job of its project that is ahead of it in
// scheduling order, in any queue, and is overdue (see isOverdue). quota_backfill.go makes an exception
// for short jobs. Two jobs never wait for each other, because the submitters' round-robin positions
// (submitterQueue.turn) are unique across all queues.
//
// The code compares job classes rather than single jobs. A class is a group of one submitter's ready jobs
// with the same requirements: see ready_queue.go.

// costOfComparison is charged to the work meter for comparing the quota needs of two job classes.
const costOfComparison = 10

// quotaSearch caches quota lookups while a chooser searches for jobs to start.
type quotaSearch struct {
	// quotas is valid until a job starts.
	quotas quotaCache
	// atQuota marks the submitter queues, by number, in which no class fits its quotas. A mark stays valid for
	// the whole search, because starting jobs never frees quota.
	atQuota map[uint64]bool
	// overdue caches isOverdue, by job class and the class's first job.
	overdue map[readyJob]bool
	// countingQueues caches activeCountingQueues. It is nil until first use.
	countingQueues []queue
	// mayBackfill enables quota_backfill.go, which caches its predictions in gaps (nil until first use).
	mayBackfill bool
	gaps        *gapSearch
}

func newQuotaSearch() quotaSearch {
	return quotaSearch{quotas: make(quotaCache), atQuota: make(map[uint64]bool), overdue: make(map[readyJob]bool)}
}

// quotaChooser returns a chooser without a worker, which can only answer questions about quotas.
func quotaChooser(v *command.ReadView) *chooser {
	r := v.CountingWork()
	c := &chooser{r: r, now: v.Time, meter: kv.MeterOf(r), quotaSearch: newQuotaSearch()}
	c.mayBackfill = true
	return c
}

// countStartable returns how many jobs of a class fit the quotas while leaving room for the larger,
// overdue jobs ahead of the class.
func (c *chooser) countStartable(q *queue, sq *submitterQueue, class *jobClass) uint64 {
	n := c.countWithinQuota(q, sq, class)
	if n == 0 || !q.appliesQuotasTo(class) {
		return n
	}
	for larger := range c.largerJobsAhead(q, sq, class) {
		if larger.maxSmallerJobs < n && c.isOverdue(larger.queue, &larger.candidate) {
			n = larger.maxSmallerJobs
		}
		if n == 0 {
			break
		}
	}
	return n
}

// largerJob is a job for which a later class of smaller jobs may have to leave room. It is the first job
// of its own class.
type largerJob struct {
	candidate
	queue  *queue
	quotas *jobQuotas
	// maxSmallerJobs is how many of the smaller jobs can start and still leave room for this job.
	maxSmallerJobs uint64
}

// largerJobsAhead yields the first job of each class that is ahead of the given class, belongs to the same
// project, is subject to quotas, and needs more cores, memory or GPUs. It yields nothing if no quota
// limits the given class.
func (c *chooser) largerJobsAhead(q *queue, sq *submitterQueue, class *jobClass) iter.Seq[largerJob] {
	return func(yield func(largerJob) bool) {
		ownQuotas := c.quotas.ofClass(c.r, q, sq, class)
		if !ownQuotas.headroom.IsLimited() {
			return
		}
		for aheadQueue, ahead := range c.classesAhead(sq, class) {
			if ahead.class.project != class.project || ahead.class.size.fits(class.size) || !aheadQueue.appliesQuotasTo(&ahead.class) {
				continue
			}
			c.meter.Charge(costOfComparison)
			quotas := c.quotas.ofClass(c.r, aheadQueue, &ahead.submitterQueue, &ahead.class)
			maxSmallerJobs := ownQuotas.headroom.CountBeside(c.r, ownQuotas.amountsOf(class.size), &quotas.headroom, quotas.amountsOf(ahead.class.size))
			if !yield(largerJob{ahead, aheadQueue, quotas, maxSmallerJobs}) {
				return
			}
		}
	}
}

// classesAhead yields the job classes that are scheduled before the given class within its fair share,
// each with its queue. It searches all of activeCountingQueues, but stops early once the search is short
// of work budget (mustHurry).
func (c *chooser) classesAhead(sq *submitterQueue, class *jobClass) iter.Seq2[*queue, candidate] {
	return func(yield func(*queue, candidate) bool) {
		for _, q := range c.activeCountingQueues() {
			if c.mustHurry() {
				return
			}
			for other := range submitterQueues.From(c.r, submitterQueueKey{queue: q.number, share: sq.share}) {
				if other.queue != q.number || other.share != sq.share || other.turn > sq.turn {
					break
				}
				// All classes of an earlier submitter queue are ahead. In sq itself, stop at the given class.
				end := jobClassKey{submitterQueue: other.number + 1}
				if other.number == sq.number {
					end = class.key()
				}
				for ahead := range jobClasses.Between(c.r, jobClassKey{submitterQueue: other.number}, end) {
					if c.mustHurry() || !yield(&q, candidate{submitterQueue: other, class: ahead, job: ahead.first}) {
						return
					}
				}
			}
		}
	}
}

// activeCountingQueues returns the unpaused queues that count jobs against quotas and have ready jobs.
func (c *chooser) activeCountingQueues() []queue {
	if c.countingQueues != nil {
		return c.countingQueues
	}
	c.countingQueues = []queue{}
	for q := range queues.All(c.r) {
		if q.countsJobs() && !q.paused && q.jobs[ready] > 0 {
			c.countingQueues = append(c.countingQueues, q)
		}
	}
	return c.countingQueues
}

// isOverdue reports whether smaller jobs should leave room for a job. The job must have been submitted at
// least promiseAfter ago, and be able to use the room: its submitter is below the limit of running jobs
// and still has permission to submit it, and the queue has a suitable worker.
func (c *chooser) isOverdue(q *queue, larger *candidate) bool {
	key := readyJob{larger.class.number, larger.job}
	if overdue, known := c.overdue[key]; known {
		return overdue
	}
	j, _ := jobs.Get(c.r, larger.job)
	submitter := &larger.submitterQueue.submitter
	c.overdue[key] = c.now-j.submitted >= promiseAfter && !runningLimit.Reached(c.r, submitter.user()) &&
		submitter.maySubmit(c.r, c.now, q, &larger.class.requirements) && c.hasWorkerFor(q, larger.job)
	return c.overdue[key]
}

// hasWorkerFor reports whether the queue has a worker that, once idle, could run the job. It gives up and
// returns false if the search is short of work budget.
func (c *chooser) hasWorkerFor(q *queue, id command.ID) bool {
	o := mustOrder(c.r, id)
	requiredLevels := o.requiredLevels(c.r, q)
	for w := range workersByQueue.Scan(c.r, q.path, nil, false) {
		if c.mustHurry() {
			break
		}
		isSuitable := w.fault == "" && o.size.fits(w.size) && w.understands(&o)
		if isSuitable && o.endsBy(c.now, w.deadlineIn(c.r, q)) && w.certifiedLevels(c.r, c.now).Reaches(requiredLevels) {
			return true
		}
	}
	return false
}

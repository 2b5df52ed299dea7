package job

import (
	"cmp"
	"iter"
	"strings"

	"acquired/fsm/claim"
	"acquired/fsm/core/command"
)

// Quota that is kept free for a large job (see quota_line.go) sits idle until enough running jobs have
// ended for the large job to start. This idle period is called the gap. A smaller job is allowed to
// backfill the gap if its time limit ends within it. For example, if the large job cannot start for
// another hour, a job with a 30-minute limit can start now.
//
// A class is a group of one submitter's ready jobs with the same requirements, and a chooser is one search for jobs
// to start. A claim is the amount of quota that a running job holds.

// quotaBackfillFormat is the first format that backfills quotas.
const quotaBackfillFormat = 7

// maxOutlookReads limits the claims that the search for one job reads to predict when quota becomes free.
const maxOutlookReads = 2000

// gapSearch caches a chooser's predictions of gaps. It is valid for one queue, until a job starts.
type gapSearch struct {
	outlook claim.Outlook
	// ends caches gapEnd, by the number of the job class.
	ends map[uint64]int64
}

// runEnd predicts when a run releases its quota claim: at its time limit, or now if the run is stopping or
// storing its results. It returns 0 for a claim that does not belong to a run.
func (c *chooser) runEnd(claimID string) int64 {
	jobID, isRun := strings.CutPrefix(claimID, runClaimPrefix)
	if !isRun {
		return 0
	}
	id, _ := parseID(jobID)
	if activeRun, _ := runs.Get(c.r, id); activeRun.stopping || activeRun.storing {
		return c.now
	}
	j, _ := jobs.Get(c.r, id)
	return j.started + int64(mustOrder(c.r, id).limitMillis)*1e6
}

// gapEnd returns the time by which a job of the class must end in order to backfill, or 0 if the class
// cannot backfill.
func (c *chooser) gapEnd(q *queue, sq *submitterQueue, class *jobClass) int64 {
	if !c.mayBackfill || c.countWithinQuota(q, sq, class) == 0 {
		return 0
	}
	if c.gaps == nil {
		c.gaps = &gapSearch{claim.Outlook{Reads: maxOutlookReads, EndOf: c.runEnd}, make(map[uint64]int64)}
	}
	if _, known := c.gaps.ends[class.number]; !known {
		c.gaps.ends[class.number] = c.firstLargerStart(q, sq, class)
	}
	return c.gaps.ends[class.number]
}

// firstLargerStart returns the earliest expected start of the larger jobs that block a class. It returns 0
// if no job blocks the class, or if a blocking job can start now or has an unknown start time.
func (c *chooser) firstLargerStart(q *queue, sq *submitterQueue, class *jobClass) (end int64) {
	for larger := range c.largerJobsAhead(q, sq, class) {
		if larger.maxSmallerJobs > 0 || !c.isOverdue(larger.queue, &larger.candidate) {
			continue
		}
		start := c.expectedStart(&larger)
		if start <= c.now {
			return 0
		}
		end = min(start, cmp.Or(end, start))
	}
	if c.mustHurry() { // the search was cut short, and might have missed a larger job
		return 0
	}
	return end
}

// expectedStart returns when the quotas will let a larger job start, or 0 if that is unknown.
func (c *chooser) expectedStart(larger *largerJob) int64 {
	fitsAt := c.gaps.outlook.RoomAt(c.r, c.now, &larger.quotas.headroom, larger.quotas.amountsOf(larger.class.size))
	if fitsAt != c.now || c.countStartable(larger.queue, &larger.submitterQueue, &larger.class) > 0 {
		return fitsAt
	}
	// The job fits now, but must itself leave room for a larger job. Unless it can backfill, it starts when
	// its own gap ends.
	end := c.gapEnd(larger.queue, &larger.submitterQueue, &larger.class)
	if o := mustOrder(c.r, larger.job); o.endsBy(c.now, end) {
		return c.now
	}
	return end
}

// overtakesOwnJob reports whether a job of the class would overtake a larger job of the same submitter.
func (c *chooser) overtakesOwnJob(q *queue, sq *submitterQueue, class *jobClass) bool {
	for larger := range c.largerJobsAhead(q, sq, class) {
		if larger.submitterQueue.number == sq.number {
			return true
		}
	}
	return c.mustHurry() // a search that was cut short might have missed such a job
}

// jobsFittingGap yields the jobs of a class whose time limits end within the gap. It examines only the
// first backfillDepth jobs.
func (c *chooser) jobsFittingGap(q *queue, sq *submitterQueue, class *jobClass) iter.Seq[order] {
	return func(yield func(order) bool) {
		end := c.gapEnd(q, sq, class)
		if end == 0 {
			return
		}
		searched := uint64(0)
		for entry := range readyJobs.From(c.r, readyJob{class.number, class.first}) {
			o := mustOrder(c.r, entry.job)
			if o.endsBy(c.now, end) && !yield(o) {
				return
			}
			searched++
			if searched == min(class.jobs, backfillDepth) {
				return
			}
		}
	}
}

// backfill returns the first job that fits the gap, ends by the worker's deadline, and is supported by the
// worker's release.
func (c *chooser) backfill(q *queue, sq *submitterQueue, class *jobClass, deadline int64) (id command.ID, ok bool) {
	for o := range c.jobsFittingGap(q, sq, class) {
		if o.endsBy(c.now, deadline) && c.w.understands(&o) {
			return o.id, true
		}
	}
	return id, false
}

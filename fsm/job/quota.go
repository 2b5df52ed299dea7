package job

import (
	"acquired/fsm/acl"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A queue can count its running jobs against quotas. Each run then holds a claim (an amount of quota in
// use: see package claim) in its submitter's name. The claim is released when the run ends or begins to
// store its results.
//
// A job that would exceed a quota stays ready, and workers skip its job class. No job has to be woken when
// quota is released, so a release costs the same however many jobs are waiting.
//
// Quota can be idle while a large job waits for the rest that it needs. quota_backfill.go calls that period
// the gap, and lets smaller jobs run in it.

// reasonQuota is computed by queries, and never stored.
const reasonQuota = "quota"

const runClaimPrefix = "run#"

func runClaimID(job command.ID) string { return runClaimPrefix + job.String() }

// jobQuotas is a snapshot of the quotas that apply to one submitter's jobs in one project and queue.
type jobQuotas struct {
	holding     claim.Holding
	conversions []conversion
	headroom    claim.Headroom
}

// quotasFor returns the quotas for a submitter's jobs in a project. Jobs without a project have none: they
// were submitted before the queue began to count against quotas.
func (q *queue) quotasFor(r kv.Reader, who *person, project path.Path) *jobQuotas {
	quotas := &jobQuotas{holding: claim.Holding{Project: project, Principal: who.ref()}}
	if !q.countsJobs() || project == "" || tree.Find(r, project) == nil {
		return quotas
	}
	for d, resource := range q.counting {
		if resource != "" {
			quotas.holding.Resources = append(quotas.holding.Resources, resource)
			quotas.conversions = append(quotas.conversions, conversionTo(claim.UnitOf(r, resource), dimension(d)))
		}
	}
	quotas.headroom = quotas.holding.Headroom(r)
	return quotas
}

// amountsOf converts a job's size to the amount that the job claims of each counted resource.
func (jq *jobQuotas) amountsOf(s size) []uint64 {
	amounts := make([]uint64, len(jq.conversions))
	for i, c := range jq.conversions {
		amounts[i] = c.amountOf(s)
	}
	return amounts
}

// roomFor returns how many more jobs of a size can run.
func (jq *jobQuotas) roomFor(s size) uint64 { return jq.headroom.Count(jq.amountsOf(s)) }

// holdQuota places the claim for a run. It does not check that the claim fits.
func (q *queue) holdQuota(tx *command.Tx, o *order) {
	if q.countsJobs() && o.hasProject(tx) {
		quotas := q.quotasFor(tx, &o.submitter, o.project)
		quotas.holding.Place(tx, runClaimID(o.id), quotas.amountsOf(o.size))
	}
}

func (q *queue) releaseQuota(tx *command.Tx, job command.ID) {
	if q.countsJobs() {
		claim.DropHolding(tx, runClaimID(job))
	}
}

// checkQuotas checks a new job. A probe, which only tests a partner cluster, has no size to check.
func (d *draft) checkQuotas(r kv.Reader, q *queue) error {
	if d.isProbe {
		return q.checkNamesProject(&d.order)
	}
	return q.checkQuotas(r, &d.order)
}

func (q *queue) checkNamesProject(o *order) error {
	if q.countsJobs() && o.project == "" {
		return fault.Conflict.New("%s counts jobs against the quotas of projects, so the job needs a project (--project), even if another account pays", q.path).
			With("path", string(q.path)).With("field", "project")
	}
	return nil
}

// checkQuotas refuses a job that exceeds a quota on its own, or would bypass a quota by omitting its
// project or memory.
//
// The kind of the refusal matters to a worker that forwards the job from another cluster. fault.Invalid tells
// it that only this job is at fault. With other kinds, it would wait for funds or go out of service.
func (q *queue) checkQuotas(r kv.Reader, o *order) error {
	if err := q.checkNamesProject(o); err != nil || !q.countsJobs() {
		return err
	}
	quotas := q.quotasFor(r, &o.submitter, o.project)
	if obstacle, isTooLarge := quotas.headroom.Obstacle(r, quotas.amountsOf(o.size)); isTooLarge {
		obstacle.Kind = fault.Invalid
		return obstacle.WithMessage("the job can never start: it %s", obstacle).With("reason", reasonQuota)
	}
	for i, c := range quotas.conversions {
		if c.dimension == dimensionMemory && o.memory == 0 && quotas.headroom.HasQuota(i) {
			return fault.Invalid.New("%s counts memory against a quota, so the job must say how much it needs (--memory)", q.path).
				With("path", string(q.path)).With("field", "memory_mib")
		}
	}
	return nil
}

// explainQuota returns why a quota keeps a ready job from starting, or "".
func (j *record) explainQuota(v *command.ReadView, o *order) string {
	q := mustQueue(v, j.queue)
	if !q.countsJobs() || j.partner != "" {
		return ""
	}
	quotas := q.quotasFor(v, &o.submitter, o.project)
	obstacle, isTooLarge := quotas.headroom.Obstacle(v, quotas.amountsOf(o.size))
	if obstacle == nil {
		return j.explainYielding(v, &q, o)
	}
	if !o.submitter.isCaller(v, &v.Caller) && !acl.MayOne(v, &v.Caller, v.Time, command.Read)(o.project) {
		return "it does not fit a quota of its project"
	}
	text := "it " + acl.NamesFor(v, &v.Caller, v.Time).In(fault.Message(obstacle))
	if isTooLarge {
		text += ": raise the quota, or cancel the job"
	}
	return text
}

// explainYielding returns why a job must leave its quota to a larger job, or "" if it need not. The caller
// has checked that the job fits its quotas.
func (j *record) explainYielding(v *command.ReadView, q *queue, o *order) string {
	class, hasClass := jobClassesByNumber.Find(v, numberKey(j.class))
	if !hasClass {
		return ""
	}
	sq := mustSubmitterQueue(v, class.submitterQueue)
	c := quotaChooser(v)
	if c.countStartable(q, &sq, &class) > 0 {
		return ""
	}
	for fitting := range c.jobsFittingGap(q, &sq, &class) {
		if fitting.id == j.id {
			return ""
		}
	}
	text := "the free quota is reserved for a larger job of its project, which is ahead of it"
	end := c.gapEnd(q, &sq, &class)
	if !o.endsBy(v.Time, end) {
		text += "; only a job whose time limit ends by " + calendar.Format(end) + " can pass"
	}
	return text
}

// describeQuotaWait adds the reason to the description of a job that is waiting for a quota.
func (j *record) describeQuotaWait(v *command.ReadView, described *pb.JobDescription) {
	if q := mustQueue(v, j.queue); !q.countsJobs() {
		return
	}
	o := mustOrder(v, j.id)
	if reason, text := j.why(v, &o); reason == reasonQuota {
		described.Reason, described.WaitsFor = reason, text
	}
}

// quotaCache reads the quotas once for all job classes that share them. It is valid until a job starts.
type quotaCache map[quotaCacheKey]*jobQuotas

type quotaCacheKey struct {
	submitterQueue uint64
	project        path.Path
}

func (c quotaCache) ofClass(r kv.Reader, q *queue, sq *submitterQueue, class *jobClass) *jobQuotas {
	key := quotaCacheKey{sq.number, class.project}
	if c[key] == nil {
		c[key] = q.quotasFor(r, &sq.submitter, class.project)
	}
	return c[key]
}

// appliesQuotasTo reports whether the jobs of a class must fit their quotas to start. Jobs bound to a
// partner cluster are exempt, because they might already be running there.
func (q *queue) appliesQuotasTo(class *jobClass) bool { return q.countsJobs() && class.partner == "" }

// countWithinQuota returns how many jobs of a class fit the quotas, ignoring any larger jobs ahead.
func (c *chooser) countWithinQuota(q *queue, sq *submitterQueue, class *jobClass) uint64 {
	if !q.appliesQuotasTo(class) {
		return class.jobs
	}
	return min(class.jobs, c.quotas.ofClass(c.r, q, sq, class).roomFor(class.size))
}

// addToForecast simulates starting the jobs of a class. It returns how many of them fit the quotas on top
// of the jobs that the forecast already contains.
func (c *chooser) addToForecast(forecast *claim.Forecast, q *queue, sq *submitterQueue, class *jobClass) uint64 {
	if !q.appliesQuotasTo(class) {
		return class.jobs
	}
	quotas := c.quotas.ofClass(c.r, q, sq, class)
	wanted := c.countStartable(q, sq, class)
	if wanted == 0 {
		for range c.jobsFittingGap(q, sq, class) {
			wanted++
		}
	}
	return forecast.Add(&quotas.headroom, quotas.amountsOf(class.size), wanted)
}

// countOverQuota returns how many ready jobs would still wait if the queue had enough workers.
func (q *queue) countOverQuota(v *command.ReadView) (over uint64) {
	if !q.countsJobs() {
		return 0
	}
	var forecast claim.Forecast
	c := quotaChooser(v)
	for sq := range submitterQueues.From(v, submitterQueueKey{queue: q.number}) {
		if sq.queue != q.number {
			break
		}
		for class := range jobClasses.Between(v, jobClassKey{submitterQueue: sq.number}, jobClassKey{submitterQueue: sq.number + 1}) {
			over += class.jobs - c.addToForecast(&forecast, q, &sq, &class)
		}
	}
	return over
}

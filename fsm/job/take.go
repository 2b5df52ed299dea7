package job

import (
	"iter"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// Workers pull jobs, and this file chooses the jobs for a worker. It walks the ready jobs by share (usually a
// project), then by submitter, then by class (jobs with the same requirements): see ready_queue.go. Starting a job
// creates a run, with a fencing token that the worker must present to complete it.

// Take starts ready jobs on a worker, as far as they fit its free capacity.
var Take = command.Since(2, command.Routine(command.Define(&Commands, "job.take", mayTake, take)))

func mayTake(_ kv.Reader, req *pb.TakeJobsRequest) ([]command.Need, error) {
	if _, err := parseSize(req.Free); err != nil {
		return nil, err
	}
	if err := checkRange("the number of jobs", uint64(req.Max), 0, MaxTaken); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// chooser searches the ready jobs for those that one worker can start, in the order that ready_queue.go
// describes. It caches its checks, so it is valid for only one command or query.
type chooser struct {
	r    kv.Reader
	now  int64
	w    *worker
	free size
	// levels are the security levels for which the worker is certified.
	levels project.Levels
	// eligible caches the results of isEligible, by job class.
	eligible map[uint64]bool
	quotaSearch
	// promise is the large job for which the worker keeps capacity free, or nil: see promise.go.
	// mayPromise allows the search to make a new promise.
	promise    *promise
	mayPromise bool
	// meter counts the work done, and usedBefore is its count at the start of the search. The meter is
	// nil before format 4, where a search has no limit.
	meter      *worklimit.Meter
	usedBefore int64
}

// A take that exceeded the work budget of a command would be refused, and so would each retry. These
// limits keep the search within the budget, however many job classes there are.
const (
	// After thoroughWork, the search hurries: it reads only the first job of each class, and limits its
	// work per submitter, so that a submitter with many classes cannot starve the others.
	thoroughWork = worklimit.Command / 4
	// hurriedWork limits each counter of a searchWork. It is divided evenly among the worker's queues.
	hurriedWork = worklimit.Command / 16
	// submitterQueueWork is the approximate cost of finding the first class of a submitter queue.
	submitterQueueWork = 10
	// After maxSearchWork, the search gives up.
	maxSearchWork = worklimit.Command * 3 / 4
)

func (c *chooser) mustHurry() bool  { return c.meter.Used()-c.usedBefore >= thoroughWork }
func (c *chooser) mustGiveUp() bool { return c.meter.Used()-c.usedBefore >= maxSearchWork }

// searchWork is the work that a hurried search has spent on one submitter, across all shares of a queue.
// Jobs that are too large for the worker are counted separately, so that they cannot hide those that fit.
type searchWork struct{ tooLarge, fitting int64 }

// submitterID identifies a principal across all of its submitter queues, even after a rename.
type submitterID struct {
	nodeID uint64 // the unique id of its node in the tree
	// principal is set only if it has no such node.
	principal path.Path
}

func (p *person) submitterID() submitterID {
	if p.subject.NodeID == 0 {
		return submitterID{principal: p.principal}
	}
	return submitterID{nodeID: p.subject.NodeID}
}

// withinBudget runs a step of the search, and reports whether it ran. A hurried search adds the step's
// work to spent, and skips the step once spent has reached its limit.
func (c *chooser) withinBudget(spent *int64, step func()) bool {
	if !c.mustHurry() {
		step()
		return true
	}
	if *spent*int64(len(c.w.queues)) >= hurriedWork {
		return false
	}
	before := c.meter.Used()
	step()
	*spent += c.meter.Used() - before
	return true
}

func newChooser(r kv.Reader, now int64, w *worker, free size) *chooser {
	c := &chooser{
		r: r, now: now, w: w, free: free,
		levels:      w.certifiedLevels(r, now),
		eligible:    make(map[uint64]bool),
		quotaSearch: newQuotaSearch(),
	}
	format := system.CurrentFormat(r)
	// Backfill needs to know when a job ends, but a partner cluster may start it at any time.
	c.mayBackfill = format >= quotaBackfillFormat && !w.forwards
	if format >= 4 {
		c.meter = kv.MeterOf(r)
		c.usedBefore = c.meter.Used()
	}
	if w.promised != (command.ID{}) {
		c.promise = c.promiseTo(w.promised)
	}
	return c
}

// candidate is a ready job that a search has found, with its submitter queue and class.
type candidate struct {
	submitterQueue submitterQueue
	class          jobClass
	job            command.ID
	// keepsTurn is set if the job overtakes a larger job of the same submitter. The submitter then keeps
	// its round-robin turn, so that the larger job does not lose its position.
	keepsTurn bool
}

// candidates yields one job from each class that the worker can start, in scheduling order and within the
// work limits above. If the job that the worker is promised to can start, it yields only that job.
func (c *chooser) candidates(q *queue) iter.Seq[candidate] {
	return func(yield func(candidate) bool) {
		if q.jobs[ready] == 0 || q.paused || q.audit && c.isLegacyWorker() {
			return
		}
		p := c.promise
		promisedJobFits := p != nil && p.queue.number == q.number && p.class.size.fits(c.free)
		if promisedJobFits && !runningLimit.Reached(c.r, p.submitterQueue.submitter.user()) {
			p.submitterQueue = mustSubmitterQueue(c.r, p.submitterQueue.number)
			yield(p.candidate)
			return
		}
		c.gaps = nil // the backfill predictions are valid for only one pass
		endBy := c.w.deadlineIn(c.r, q)
		workBySubmitter := make(map[submitterID]searchWork)
		for s := range shares.From(c.r, shareKey{queue: q.number}) {
			if s.queue != q.number || s.submitterQueues == 0 { // idle shares sort last
				return
			}
			for sq := range submitterQueues.From(c.r, submitterQueueKey{queue: q.number, share: s.name}) {
				if sq.queue != q.number || sq.share != s.name {
					break
				}
				submitter := sq.submitter.submitterID()
				spent := workBySubmitter[submitter]
				if c.mustGiveUp() || !c.searchSubmitterQueue(q, &sq, endBy, &spent, yield) {
					return
				}
				if spent != (searchWork{}) {
					workBySubmitter[submitter] = spent
				}
			}
		}
	}
}

// searchSubmitterQueue yields the candidates of one submitter queue whose time limits end by endBy,
// where 0 means no deadline. It returns false if yield does.
func (c *chooser) searchSubmitterQueue(q *queue, sq *submitterQueue, endBy int64, spent *searchWork, yield func(candidate) bool) bool {
	if c.atQuota[sq.number] {
		return true
	}
	var mayRunMore bool
	c.withinBudget(&spent.fitting, func() {
		c.meter.Charge(submitterQueueWork)
		mayRunMore = !runningLimit.Reached(c.r, sq.submitter.user())
	})
	if !mayRunMore {
		return true
	}
	var classesAtQuota uint64
	for class := range jobClasses.From(c.r, jobClassKey{submitterQueue: sq.number}) {
		if class.submitterQueue != sq.number || c.mustGiveUp() {
			break
		}
		hasQuota := true
		checkQuota := func() { hasQuota = c.countWithinQuota(q, sq, &class) > 0 }
		if q.countsJobs() && !c.withinBudget(&spent.fitting, checkQuota) {
			break
		}
		if !hasQuota {
			classesAtQuota++
			continue
		}
		if !class.size.fits(c.free) {
			c.withinBudget(&spent.tooLarge, func() { c.promiseIfStarving(q, &class) })
			continue
		}
		var id command.ID
		var keepsTurn, hasJob bool
		examined := c.withinBudget(&spent.fitting, func() { id, keepsTurn, hasJob = c.pickJob(q, sq, &class, endBy) })
		if !examined {
			break
		}
		if hasJob && !yield(candidate{submitterQueue: *sq, class: class, job: id, keepsTurn: keepsTurn}) {
			return false
		}
	}
	if classesAtQuota == sq.classes {
		c.atQuota[sq.number] = true
	}
	return true
}

// pickJob returns the job of a class that the worker should start, if there is one.
func (c *chooser) pickJob(q *queue, sq *submitterQueue, class *jobClass, endBy int64) (id command.ID, keepsTurn, ok bool) {
	if !c.isEligible(q, sq, class) {
		return id, false, false
	}
	id, ok = c.firstEndingBy(class, c.deadline(q, endBy))
	if !ok || c.countStartable(q, sq, class) > 0 {
		return id, false, ok
	}
	// The remaining quota is kept for a larger job. Only a job that ends before that one starts may use it.
	id, ok = c.backfill(q, sq, class, c.deadline(q, endBy))
	keepsTurn = ok && c.overtakesOwnJob(q, sq, class)
	return id, keepsTurn, ok
}

// next returns the first candidate of a queue.
func (c *chooser) next(q *queue) (candidate, bool) {
	for first := range c.candidates(q) {
		return first, true
	}
	return candidate{}, false
}

// isEligible reports whether the jobs of a class may run on the worker, regardless of its free capacity.
func (c *chooser) isEligible(q *queue, sq *submitterQueue, class *jobClass) bool {
	eligible, cached := c.eligible[class.number]
	if !cached {
		eligible = c.w.reaches(class.partner) &&
			c.levels.Reaches(class.requiredLevels(c.r, q)) &&
			sq.submitter.maySubmit(c.r, c.now, q, &class.requirements)
		c.eligible[class.number] = eligible
	}
	return eligible
}

// requiredLevels returns the security levels that a worker must be certified for: the highest of those
// of the job, its queue, its project and the data that it uses.
func (s *requirements) requiredLevels(r kv.Reader, q *queue) project.Levels {
	levels := s.levels.Highest(project.Required(r, q.path)).Highest(project.Required(r, s.project))
	for _, p := range s.uses {
		levels = levels.Highest(project.Required(r, p))
	}
	return levels
}

// maySubmit reports whether p is still allowed to submit jobs with these requirements to the queue.
func (p *person) maySubmit(r kv.Reader, now int64, q *queue, s *requirements) bool {
	if !p.may(r, now, command.Submit, q.path) || project.IsArchived(r, s.project) || p.hasLeft(r, now, s.project) {
		return false
	}
	for _, data := range s.uses {
		if !p.may(r, now, command.Read, data) {
			return false
		}
	}
	return true
}

// take starts up to req.Max jobs, or one by default. It searches the queues in the worker's order of
// preference. The response has only the jobs' ids and tokens: Fill adds the rest.
func take(tx *command.Tx, req *pb.TakeJobsRequest) (*pb.TakeJobsResponse, error) {
	w, err := findWorker(tx, &tx.Caller, req.Worker)
	if err != nil {
		return nil, err
	}
	free, _ := parseSize(req.Free)
	res := &pb.TakeJobsResponse{Index: tx.Index}
	search := newChooser(tx, tx.Time, &w, free)
	if tx.Format >= 3 {
		res.Format = tx.Format
		search.mayPromise = true
	}
	for _, p := range w.queues {
		q, ok := queuesByPath.Find(tx, p)
		if !ok || w.fault != "" {
			continue
		}
		if acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.Work, Path: p}}) != nil {
			continue
		}
		for len(res.Jobs) < int(max(req.Max, 1)) {
			next, ok := search.next(&q)
			if !ok || !mayStart(tx) {
				break
			}
			if len(res.Jobs) > 0 && search.mustHurry() {
				break // the worker's next take searches thoroughly again
			}
			token := start(tx, &q, &next, &w)
			res.Jobs = append(res.Jobs, &pb.TakenJob{Id: next.job.String(), Token: token})
			search.noteStart(&next)
		}
		queues.Put(tx.Tx, q)
	}
	var promised command.ID
	if search.promise != nil {
		promised = search.promise.job
	}
	if promised != w.promised {
		w.promised = promised
		workers.Put(tx.Tx, w)
	}
	return res, nil
}

// noteStart updates the search after a job has taken capacity and quota. It drops the promise if the
// promised job has started, or no longer fits its quotas.
func (c *chooser) noteStart(started *candidate) {
	c.free = c.free.minus(started.class.size)
	clear(c.quotas)
	if p := c.promise; p != nil && (p.job == started.job || c.countStartable(&p.queue, &p.submitterQueue, &p.class) == 0) {
		c.promise = nil
	}
}

func (s size) plus(other size) size {
	return size{s.cores + other.cores, s.memory + other.memory, s.gpus + other.gpus}
}

func (s size) minus(other size) size {
	return size{s.cores - other.cores, s.memory - other.memory, s.gpus - other.gpus}
}

// mayStart reports whether MaxRuns and MaxStarted allow another job to start in this log entry.
func mayStart(tx *command.Tx) bool {
	c := loadCounters(tx)
	return c.runs < MaxRuns && (c.startIndex != tx.Index || c.startCount < MaxStarted)
}

// hostFormat is the first format in which a job remembers the host of its run.
const hostFormat = 7

// start begins a run of the candidate on the worker, and returns its fencing token.
func start(tx *command.Tx, q *queue, next *candidate, w *worker) (token uint64) {
	j, _ := jobs.Get(tx, next.job)
	o := mustOrder(tx, next.job)
	if !next.keepsTurn {
		next.submitterQueue.moveToBack(tx)
	}
	j.setState(tx, q, running)
	q.holdQuota(tx, &o)
	c := loadCounters(tx)
	if c.startIndex != tx.Index {
		c.startIndex, c.startCount = tx.Index, 0
	}
	c.startCount++
	c.runs++
	c.lastToken = nextToken(tx, c.lastToken)
	c.put(tx)

	j.token = c.lastToken
	j.completion = nil
	j.report.clear()
	j.worker = w.who
	j.started = tx.Time
	j.runs++
	if tx.Format >= hostFormat {
		j.host = w.host
	}
	j.startRoles = o.startRoles(tx)
	// Heartbeats can extend the run up to its time limit plus the grace period. A forwarded run has no such limit.
	maxExpiry := c.leaseTime + o.limitMillis*1e6 + stopGracePeriod
	j.forwarded = w.forwards
	if j.forwarded {
		maxExpiry = c.leaseTime + unlimited
		j.bindTo(tx, w.partner)
	}
	j.due = resetTimer(tx, j.id, j.due, 0)
	j.prechargeShare(tx, &o)
	jobs.Put(tx.Tx, j)
	runs.Insert(tx.Tx, run{
		job: j.id, queue: q.number, token: c.lastToken, worker: w.number, lastSeen: tx.Time,
		expires: c.leaseTime + w.lease, maxExpiry: maxExpiry,
	})
	if j.isTask() {
		advanceArray(tx, q, j.array)
	}
	return c.lastToken
}

// Fill adds the details that a worker needs to run each job to a response of Take. It skips jobs that
// have ended, or whose token has been invalidated or replaced since.
func Fill(v *command.ReadView, res *pb.TakeJobsResponse) {
	for _, taken := range res.Jobs {
		id, _ := parseID(taken.Id)
		o, ok := orders.Get(v, id)
		j, _ := jobs.Get(v, id)
		if !ok || j.token != taken.Token || j.state == ended {
			continue
		}
		q := mustQueue(v, j.queue)
		taken.Audit = q.audit
		taken.Followed = outputOf(v, id).followedUntil > v.Time
		if levels := o.requiredLevels(v, &q); levels != (project.Levels{}) {
			taken.Levels = levels.String()
		}
		taken.Number = o.number
		if o.isTask() {
			taken.Array, taken.Task = o.array.String(), o.task
			o = mustOrder(v, o.array) // only the array's order has the command and files
			taken.ArrayNumber = o.number
		}
		taken.Run = j.runs
		taken.Queue = string(o.queue)
		taken.Submitter = string(o.submitter.currentPath(v))
		taken.Size = o.size.describe()
		taken.TimeLimitSeconds = (o.limitMillis + 999) / 1000
		taken.FailWhenLost = o.failWhenLost
		taken.Command, taken.Script, taken.Payload = o.command, o.script, o.payload
		taken.Environment = describeTags(o.environment)
		taken.Directory, taken.Image = o.directory, o.image
		taken.DiscardFiles = o.discardFiles
		taken.UnixName = identity.UnixName(v, o.submitter.currentPath(v))
		o.fillFiles(v, taken)
		if taken.Results != nil {
			taken.EarlierResults = earlierResults(v, id)
		}
	}
}

package job

import (
	"cmp"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Workers and their runs have leases, which heartbeats renew. Leases are measured in lease time, a
// counter that only job.renew advances: by the time elapsed on the leader's monotonic clock, up to 10
// seconds per command. So neither an election nor a clock jump makes a worker lose its runs.

// worker is a registered process that takes jobs from queues and runs them.
type worker struct {
	number uint64
	who    person
	queues []path.Path
	size   size
	// lease is the length of the worker's lease, and expires is the lease time at which it runs out.
	lease, expires uint64
	// fault is the reason why the worker is out of service, or empty if it takes jobs.
	fault string
	host  string
	// promised is a large job for which the worker keeps capacity free: see promise.go.
	promised command.ID
	// forwards is set if the worker passes its jobs to a partner cluster instead of running them.
	forwards bool
	// partner is the name of that cluster, if the worker gave one.
	partner string
	// until is the log time at which the worker will shut down, or 0 if unknown.
	until int64
}

func (w *worker) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&w.number).With(w.who.fields).Paths(&w.queues, MaxWorkerQueues).With(w.size.fields)
	endsAtForwards := w.partner == "" && w.until == 0
	endsAtFault := w.host == "" && w.promised == command.ID{} && !w.forwards && endsAtForwards
	f = f.Uint(&w.lease, &w.expires)
	if f.End(w.fault == "" && endsAtFault) {
		return f
	}
	f = f.Text(&w.fault)
	if f.End(endsAtFault) {
		return f
	}
	f = f.Text(&w.host).With(w.promised.Fields).Bool(&w.forwards)
	if f.End(endsAtForwards) {
		return f
	}
	return f.Text(&w.partner).Int(&w.until)
}

// run is one attempt to execute a job on a worker. It exists while the job is running.
type run struct {
	job                  command.ID
	queue, token, worker uint64
	// expires is the lease time at which the run is lost. Heartbeats extend it up to maxExpiry, by which
	// the worker should have stopped the job.
	expires, maxExpiry uint64
	// lastSeen is the log time at which the worker last confirmed the run.
	lastSeen int64
	// stopping is set once the job is cancelled, and the worker must stop it.
	stopping bool
	// followed is set when a user starts to follow the output, until the worker acknowledges that.
	followed bool
	// storing is set once the process has exited, after tookMillis, and only its results are left to store.
	storing    bool
	tookMillis uint64
}

func (r *run) fields(f kv.Fields) kv.Fields {
	f = f.With(r.job.Fields).Uint(&r.queue, &r.token, &r.worker, &r.expires, &r.maxExpiry).Int(&r.lastSeen).Bool(&r.stopping)
	if f.End(!r.followed && !r.storing) {
		return f
	}
	f = f.Bool(&r.followed)
	if f.End(!r.storing) {
		return f
	}
	return f.Bool(&r.storing).Uint(&r.tookMillis)
}

var (
	workers = kv.NewTable(&Schema, "job/worker", (*worker).fields,
		func(w worker) numberKey { return numberKey(w.number) }, kv.Resident)

	workersByQueue = kv.NewIndex(&Schema, workers, "job/worker_by_queue", func(w worker, add func(path.Path)) {
		for _, p := range w.queues {
			add(p)
		}
	})

	runs = kv.NewTable(&Schema, "job/run", (*run).fields, func(r run) command.ID { return r.job }, kv.Resident)

	runsByToken = kv.NewUnique(&Schema, runs, "job/run_by_token", func(r run) numberKey { return numberKey(r.token) })

	runsByWorker = kv.NewIndex(&Schema, runs, "job/run_by_worker", func(r run, add func(numberKey)) { add(numberKey(r.worker)) })

	// runsToStop lists all cancelled runs under the single key 0.
	runsToStop = kv.NewIndex(&Schema, runs, "job/run_to_stop", func(r run, add func(numberKey)) {
		if r.stopping {
			add(0)
		}
	})
)

// Join registers a worker, and Leave removes it. Beat answers its heartbeats, and the cluster proposes
// Renew to extend or expire leases.
var (
	Join  = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "job.join", mayJoin, join))))
	Leave = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "job.leave", command.Public, leave))))
	Renew = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "job.renew", command.Internal, renew))))
	Beat  = command.DefineQuery(&Commands, "job.beat", mayBeat, beat)
)

// parseSize converts a size from a request, and checks its limits.
func parseSize(s *pb.JobSize) (size, error) {
	parsed := size{cores: s.GetCoreThousandths(), memory: s.GetMemoryMib(), gpus: uint64(s.GetGpus())}
	return parsed, cmp.Or(
		checkRange(coresField, parsed.cores, 0, maxCores),
		checkRange("the memory in MiB", parsed.memory, 0, maxMemory),
		checkRange("the number of GPUs", parsed.gpus, 0, maxGPUs),
	)
}

func (s size) describe() *pb.JobSize {
	return &pb.JobSize{CoreThousandths: s.cores, MemoryMib: s.memory, Gpus: uint32(s.gpus)}
}

// fits reports whether s is within the free capacity in every dimension.
func (s size) fits(free size) bool {
	return s.cores <= free.cores && s.memory <= free.memory && s.gpus <= free.gpus
}

// mayJoin validates the request, and requires Work on each queue.
func mayJoin(_ kv.Reader, req *pb.JoinWorkersRequest) (needs []command.Need, err error) {
	if _, err := parseSize(req.Size); err != nil {
		return nil, err
	}
	if err := checkRange("the number of queues", uint64(len(req.Queues)), 1, MaxWorkerQueues); err != nil {
		return nil, err
	}
	if err := checkRange("the number of kept runs", uint64(len(req.Kept)), 0, MaxRuns); err != nil {
		return nil, err
	}
	if err := checkHost(req.Host); err != nil {
		return nil, err
	}
	if err := checkLength("the name of the partner", len(req.Partner), maxHost); err != nil {
		return nil, err
	}
	if req.Partner != "" && !req.Forwards {
		return nil, fault.Invalid.New("partner is only allowed for a worker that forwards jobs")
	}
	if req.UntilUnixNanos < 0 {
		return nil, fault.Invalid.New("the time at which a worker stops must be after 1970")
	}
	if req.LeaseSeconds != 0 {
		if err := checkRange("the lease in seconds", req.LeaseSeconds, minLease/second, maxLease/second); err != nil {
			return nil, err
		}
	}
	for _, s := range req.Queues {
		p, err := parseQueue(s)
		if err != nil {
			return nil, err
		}
		need := command.Need{Operation: command.Work, Path: p}
		if slices.Contains(needs, need) {
			return nil, fault.Invalid.New("queue %s is listed twice", p)
		}
		needs = append(needs, need)
	}
	return needs, nil
}

// join registers a worker. A restarted worker passes its previous number in req.Before, so that its old
// runs are lost at once, instead of when their leases expire. Those in req.Kept survive.
func join(tx *command.Tx, req *pb.JoinWorkersRequest) (*pb.JoinWorkersResponse, error) {
	if tx.Format >= 4 && req.Before != 0 {
		loseRunsOf(tx, req.Before, req.Kept)
	}
	if previous, err := findWorker(tx, &tx.Caller, req.Before); err == nil {
		if tx.Format < 4 {
			for _, r := range previous.runs(tx) {
				r.lose(tx)
			}
		}
		previous.remove(tx)
	}
	c := loadCounters(tx)
	if c.workers >= MaxWorkers {
		return nil, fault.Exhausted.New("the cluster has reached the limit of %d workers", c.workers)
	}
	c.workers++
	c.lastToken = nextToken(tx, c.lastToken)
	w := worker{number: c.lastToken, who: personOf(tx, &tx.Caller), lease: defaultLease, host: req.Host, forwards: req.Forwards}
	if err := workerLimit.CheckRoom(tx, w.who.user()); err != nil {
		return nil, err
	}
	w.size, _ = parseSize(req.Size)
	w.partner = req.Partner
	w.until = req.UntilUnixNanos
	if req.LeaseSeconds != 0 {
		w.lease = req.LeaseSeconds * second
	}
	w.expires = c.leaseTime + w.lease
	for _, s := range req.Queues {
		q, err := findQueue(tx, s)
		if err != nil {
			return nil, err
		}
		w.queues = append(w.queues, q.path)
	}
	c.put(tx)
	workers.Insert(tx.Tx, w)
	return &pb.JoinWorkersResponse{Worker: w.number, Index: tx.Index}, nil
}

// nextToken returns a new fencing token or worker number. It is greater than last, and than any that an
// earlier log entry issued, even if a restore has reset last.
func nextToken(tx *command.Tx, last uint64) uint64 { return max(last+1, system.FirstToken(tx)) }

// findWorker returns the worker with number n, which must belong to the caller.
func findWorker(r kv.Reader, caller *command.Caller, n uint64) (worker, error) {
	w, ok := workers.Get(r, numberKey(n))
	if !ok || !w.who.isCaller(r, caller) {
		return w, fault.NotFound.New("worker %d of %s not found: a worker whose lease has expired must join again", n, caller.Principal).With("field", "worker")
	}
	return w, nil
}

// leave removes a worker that shuts down, and gives back its runs.
func leave(tx *command.Tx, req *pb.LeaveWorkersRequest) (*pb.LeaveWorkersResponse, error) {
	w, err := findWorker(tx, &tx.Caller, req.Worker)
	if err != nil {
		return nil, err
	}
	for _, r := range w.runs(tx) {
		// A run that is storing results stays, because they are still on the worker's disk.
		if !r.storing {
			r.giveBack(tx, true)
		}
	}
	w.remove(tx)
	return &pb.LeaveWorkersResponse{Index: tx.Index}, nil
}

func (w *worker) runs(r kv.Reader) []run {
	return slices.Collect(runsByWorker.Scan(r, numberKey(w.number), nil, false))
}

func (w *worker) remove(tx *command.Tx) {
	workers.Delete(tx.Tx, numberKey(w.number))
	c := loadCounters(tx)
	c.workers--
	c.put(tx)
}

// renew advances the lease time, extends the leases of the workers and runs that have a heartbeat, and
// expires overdue leases. A run is not extended once it is cancelled or storing its results, or its worker
// has lost the Work permission.
func renew(tx *command.Tx, req *statev1.RenewLeasesRequest) (*statev1.RenewLeasesResponse, error) {
	c := loadCounters(tx)
	c.leaseTime += min(req.ElapsedNanos, maxElapsed)
	c.put(tx)
	for _, beat := range req.Beats {
		w, ok := workers.Get(tx, numberKey(beat.Worker))
		if !ok {
			continue
		}
		w.expires = c.leaseTime + w.lease
		workers.Put(tx.Tx, w)
		for _, token := range beat.Tokens {
			r, ok := runsByToken.Find(tx, numberKey(token))
			if !ok || r.worker != w.number || r.stopping || r.storing || !w.mayWork(tx, &r) {
				continue
			}
			r.expires = min(c.leaseTime+w.lease, r.maxExpiry)
			r.lastSeen = tx.Time
			runs.Put(tx.Tx, r)
		}
	}
	expireLeases(tx, c.leaseTime)
	return &statev1.RenewLeasesResponse{}, nil
}

// expireLeases removes the workers and ends the runs whose leases have expired, up to maxDue of each.
func expireLeases(tx *command.Tx, leaseTime uint64) {
	var lostWorkers []worker
	for w := range workers.All(tx) {
		if w.expires <= leaseTime && len(lostWorkers) < maxDue {
			lostWorkers = append(lostWorkers, w)
		}
	}
	for i := range lostWorkers {
		lostWorkers[i].remove(tx)
	}
	var lostRuns []run
	for r := range runs.All(tx) {
		if r.expires <= leaseTime && len(lostRuns) < maxDue {
			lostRuns = append(lostRuns, r)
		}
	}
	for _, r := range lostRuns {
		r.expire(tx)
	}
}

// RenewalOf returns a request with a heartbeat for each of the given workers that has used more than a
// third of its lease.
func RenewalOf(r kv.Reader, numbers []uint64) *statev1.RenewLeasesRequest {
	c := loadCounters(r)
	req := &statev1.RenewLeasesRequest{}
	for _, n := range numbers {
		if w := workers.Ref(r, numberKey(n)); w != nil && w.expires < c.leaseTime+w.lease/3*2 {
			req.Beats = append(req.Beats, &statev1.WorkerBeat{Worker: n})
		}
	}
	return req
}

// HasWorkers reports whether any worker or run exists, and thus any lease to renew or expire.
func HasWorkers(r kv.Reader) bool {
	c := loadCounters(r)
	return c.workers > 0 || c.runs > 0
}

// mayWork reports whether the worker still has the Work permission on the run's queue.
func (w *worker) mayWork(tx *command.Tx, r *run) bool {
	q := mustQueue(tx, r.queue)
	return w.who.may(tx, tx.Time, command.Work, q.path)
}

// lose ends a run that its worker will not complete, for example because its lease has expired. The run is
// free. The job is requeued, or fails if it must not run twice or was lost too often. A forwarded job does
// not fail, because it may still be running at the partner.
//
// A cancelled job ends instead. It is charged for its known run time, unless its results were lost.
func (r *run) lose(tx *command.Tx) {
	j, q, o := r.loadJob(tx)
	defer func() { queues.Put(tx.Tx, q) }()
	if r.stopping {
		milliseconds := min(uint64(max(r.lastSeen-j.started, 0))/1e6, o.limitMillis)
		switch {
		case !r.storing:
			j.chargeRun(tx, &o, milliseconds)
		case workers.Ref(tx, numberKey(r.worker)) != nil:
			j.chargeRun(tx, &o, r.tookMillis)
		default: // the results were lost with the worker, so the run is free
			j.settleShare(tx, &o, noMoney)
		}
		j.end(tx, &q, cancelled, o.stopReason(tx))
		return
	}
	if !j.forwarded {
		j.losses++
	}
	j.settleShare(tx, &o, j.shareUsage(&o, noMoney, 0))
	if !j.forwarded && (o.failWhenLost || j.losses >= MaxLost) {
		j.end(tx, &q, failed, reasonLost)
		return
	}
	j.extendDeadline(tx, tx.Time)
	j.makeReady(tx, &q, &o)
}

// giveBack ends a run free of charge, invalidates its token, and requeues the job. The job ends instead if
// it was cancelled, or if it has started, was not forwarded, and must not run twice.
func (r *run) giveBack(tx *command.Tx, started bool) {
	j, q, o := r.loadJob(tx)
	j.token = 0
	j.settleShare(tx, &o, j.shareUsage(&o, noMoney, 0))
	switch {
	case r.stopping:
		j.end(tx, &q, cancelled, o.stopReason(tx))
	case !started:
		j.makeReady(tx, &q, &o)
	case o.failWhenLost && tx.Format >= 3 && !j.forwarded:
		j.losses++
		j.end(tx, &q, failed, reasonLost)
	default:
		j.extendDeadline(tx, tx.Time)
		j.makeReady(tx, &q, &o)
	}
	queues.Put(tx.Tx, q)
}

// loadJob returns the record, queue and order of the run's job.
func (r *run) loadJob(tx *command.Tx) (record, queue, order) {
	j, ok := jobs.Get(tx, r.job)
	if !ok {
		panic("job: a run of a job that is not there")
	}
	return j, mustQueue(tx, j.queue), mustOrder(tx, r.job)
}

func mayBeat(_ kv.Reader, req *pb.BeatRequest) ([]command.Need, error) {
	if len(req.Tokens) > MaxRuns {
		return nil, fault.Invalid.New("too many runs: %d given, and the limit is %d", len(req.Tokens), MaxRuns)
	}
	return command.Public(nil, req)
}

// beat tells a worker which of its runs it has lost, and which it must stop.
func beat(v *command.ReadView, req *pb.BeatRequest) (*pb.BeatResponse, error) {
	w, err := findWorker(v, &v.Caller, req.Worker)
	if err != nil {
		return nil, err
	}
	res := &pb.BeatResponse{}
	for _, token := range req.Tokens {
		r, ok := runsByToken.Find(v, numberKey(token))
		switch {
		case !ok || r.worker != w.number:
			res.Lost = append(res.Lost, token)
		case r.stopping:
			res.Stop = append(res.Stop, token)
		}
	}
	return res, nil
}

// certifiedLevels returns the security levels for which the worker is certified.
func (w *worker) certifiedLevels(r kv.Reader, now int64) project.Levels {
	return project.Certified(r, w.who.currentPath(r), now)
}

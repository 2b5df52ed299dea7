package job

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file cancels, requeues and retries jobs. A job consists of an order (what was submitted) and a record (its
// progress). Its reservation is the money held for it in the ledger.

// The commands that act on existing jobs.
var (
	Cancel  = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "job.cancel", mayNameJobs[*pb.CancelJobsRequest], cancel))))
	Retry   = command.Since(2, command.Routine(command.Define(&Commands, "job.retry", mayNameJobs[*pb.RetryJobsRequest], retry)))
	Requeue = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "job.requeue", mayNameJobs[*pb.RequeueJobsRequest], requeue))))
	Receipt = command.Since(2, command.Routine(command.Define(&Commands, "job.receipt", mayHaveReceipt, receipt)))
)

// mayNameJobs only validates the job ids in a request. The handler checks the caller's access to each job.
func mayNameJobs[Req interface {
	proto.Message
	GetIds() []string
}](_ kv.Reader, req Req) ([]command.Need, error) {
	if err := checkJobRefs(req.GetIds()); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// forEachJob calls fn for each job, and then stores the job's queue. It fails if the caller cannot see a
// job.
func forEachJob(tx *command.Tx, ids []string, fn func(j *record, q *queue, o *order, access jobAccess) error) error {
	for i, jobRef := range ids {
		j, o, access, err := visibleJobByRef(tx, &tx.Caller, tx.Time, jobRef)
		if err != nil {
			return err
		}
		q := mustQueue(tx, j.queue)
		if err := fn(&j, &q, &o, access); err != nil {
			return withPosition(i, len(ids), err)
		}
		queues.Put(tx.Tx, q)
	}
	return nil
}

// cancel cancels jobs. It skips those that have ended, so it is safe to repeat.
func cancel(tx *command.Tx, req *pb.CancelJobsRequest) (*pb.CancelJobsResponse, error) {
	return &pb.CancelJobsResponse{Index: tx.Index}, forEachJob(tx, req.Ids, func(j *record, q *queue, _ *order, access jobAccess) error {
		if !access.mayCancel(tx, j) {
			return denied(tx, j, "cancel")
		}
		j.stop(tx, q, reasonCancelled)
		return nil
	})
}

func denied(tx *command.Tx, j *record, action string) error {
	return fault.Denied.New("%s may not %s job %s", tx.Caller.Principal, action, j.id.String()).With("job", j.id.String())
}

// requeue takes running jobs away from their workers, free of charge, and makes them ready again.
func requeue(tx *command.Tx, req *pb.RequeueJobsRequest) (*pb.RequeueJobsResponse, error) {
	return &pb.RequeueJobsResponse{Index: tx.Index}, forEachJob(tx, req.Ids, func(j *record, q *queue, o *order, access jobAccess) error {
		switch {
		case !access.queueAdmin:
			return denied(tx, j, "requeue")
		case j.state != running:
			return fault.Conflict.New("job %s is not running: it is %s", j.id.String(), stateNames[j.state]).With("job", j.id.String())
		case o.failWhenLost && tx.Format >= 3:
			return fault.Conflict.New("job %s must not run twice (fail-when-lost): cancel it instead", j.id.String()).With("job", j.id.String())
		}
		if r, _ := runs.Get(tx, j.id); r.stopping && tx.Format >= 3 {
			return fault.Conflict.New("job %s was cancelled, and its worker is stopping it", j.id.String()).With("job", j.id.String())
		}
		j.extendDeadline(tx, tx.Time)
		j.token = 0
		j.settleShare(tx, o, noMoney)
		j.makeReady(tx, q, o)
		return nil
	})
}

// retry runs ended jobs again. They keep their price, unless the broker chooses their queue again. The
// money is reserved anew, so the submitter must still be allowed to spend it.
func retry(tx *command.Tx, req *pb.RetryJobsRequest) (*pb.RetryJobsResponse, error) {
	var retried []record
	shared := &arrayReservations{latest: make(map[command.ID]*bill)}
	err := forEachJob(tx, req.Ids, func(j *record, q *queue, o *order, access jobAccess) error {
		switch {
		case !access.full:
			return denied(tx, j, "retry")
		case j.isArray() && !j.canRestart(tx):
			return fault.Conflict.New("job %s is an array: retry its tasks", j.id.String()).With("job", j.id.String())
		case j.state != ended:
			return fault.Conflict.New("cannot retry job %s, because it has not ended: it is %s", j.id.String(), stateNames[j.state]).With("job", j.id.String())
		case j.isUnpaid(tx):
			return fault.Conflict.New("job %s is not paid yet", j.id.String()).With("job", j.id.String())
		}
		if err := j.checkRetryable(tx, o); err != nil {
			return err
		}
		if j.exceedsMaxCost(tx, o) {
			return fault.Conflict.New("another run of job %s could exceed its maximum cost of %s: submit a new job", j.id.String(), o.maxCost).With("job", j.id.String())
		}
		if _, broken := o.unmetDependencies(tx); broken != nil {
			return fault.Conflict.New("job %s depends on job %s with the condition %q, which is not met: retry that job first",
				j.id.String(), broken.job.String(), broken.when).With("job", j.id.String())
		}
		if err := o.checkProject(tx, tx.Time); err != nil {
			return err
		}
		// The job gets a new reservation. Keep a copy, so that the old reservation can be deleted below.
		before := *j
		j.keepCost(tx)
		if err := j.reserveAgain(tx, q, o, shared); err != nil {
			return err
		}
		j.clearEarlierRuns()
		j.startBy = tx.Time + defaultStartWindow
		switch {
		case j.isTask():
			j.retryTask(tx, q, before.outcome)
		case j.isArray():
			arrays.Put(tx.Tx, array{id: j.id, pending: o.count()})
			fallthrough
		case len(o.after) > 0:
			j.startBy = tx.Time + maxStartWindow
			j.release(tx, q, o)
		default:
			j.makeReady(tx, q, o)
		}
		retried = append(retried, before)
		return o.submitter.checkUnfinished(tx)
	})
	if err == nil {
		err = shared.topUp(tx)
	}
	if err != nil {
		return nil, err
	}
	// Check each old reservation once. A check after each job would rescan the deleted index entries of
	// the earlier jobs, which is quadratic.
	checked := make(map[command.ID]bool)
	for _, before := range retried {
		if !checked[before.reservation] {
			checked[before.reservation] = true
			before.deleteReservationIfUnused(tx)
		}
	}
	return &pb.RetryJobsResponse{Index: tx.Index}, nil
}

// clearEarlierRuns forgets how a job ended, and resets the counters that limit its automatic reruns.
func (j *record) clearEarlierRuns() {
	j.outcome = 0
	j.completion = nil
	j.token = 0
	j.ended = 0
	j.capped = false
	j.unfunded = false
	j.failures = 0
	j.requestedReruns = 0
	j.losses = 0
}

// reserveAgain reserves the money and the quota for a retry.
func (j *record) reserveAgain(tx *command.Tx, q *queue, o *order, shared *arrayReservations) error {
	if j.startsOver(o) {
		return j.startOver(tx, q, o)
	}
	if err := q.checkQuotas(tx, o); err != nil {
		return err
	}
	if err := o.claimIn(tx, q); err != nil || j.price.isFree() {
		return err
	}
	priced := *q
	if tx.Format >= 4 { // the queue may have other prices by now
		priced.resource, priced.plan = j.price.resource, j.price.plan.Name
	}
	b, err := newBill(tx, tx.Time, &priced, o)
	if err != nil {
		return err
	}
	if b.reservation.asset != j.price.asset {
		return fault.Conflict.New("job %s was paid in %s, but its payer now holds %s", j.id.String(), j.price.asset, b.reservation.asset)
	}
	to, _ := j.price.plan.Find(tx).PaidTo(j.price.asset)
	b.reservation.payee = to.Path
	if _, err := b.addJob(tx, tx.Time, o, j, nil); err != nil || len(b.jobs) == 0 {
		return err
	}
	if tx.Format >= 4 && j.isTask() {
		return shared.add(tx, j.array, b)
	}
	return b.reserve(tx)
}

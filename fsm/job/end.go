package job

import (
	"cmp"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A run is one attempt to execute a job on a worker. This file handles a worker's report that a run is over: it
// charges for the run, and then ends the job or schedules another run.

// A worker ends a run with Complete, which reports its result, or with GiveBack, which returns the job
// unfinished.
var (
	Complete = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "job.complete", mayComplete, complete))))
	GiveBack = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "job.give_back", mayGiveBack, giveBack))))
)

// The reasons why a job is waiting, or did not succeed. They are stored: never change one.
const (
	reasonTime       = "time"       // its start time has not come
	reasonRetry      = "retry"      // it is backing off before another run
	reasonFunds      = "funds"      // the money for a run could not be reserved
	reasonExit       = "exit"       // it exited with a non-zero status
	reasonAgain      = "again"      // it asked to run again more than MaxAgain times
	reasonLost       = "lost"       // its worker was lost or shut down
	reasonCancelled  = "cancelled"  // a user cancelled it
	reasonLate       = "late"       // it missed its start deadline
	reasonTimeout    = "timeout"    // it reached its time limit
	reasonTasks      = "tasks"      // an array is waiting for its tasks, or one of them failed
	reasonArray      = "array"      // a task is held back by its array's concurrency limit
	reasonDependency = "dependency" // a dependency has not ended, or had the wrong outcome
	reasonRefused    = "refused"    // the provider declined it
	reasonCost       = "cost"       // another run could exceed its maximum cost
)

// statusTimeout is the exit status that, together with Final, means that a run reached its time limit.
const statusTimeout = 124

var noMoney money.Amount

func mayComplete(_ kv.Reader, req *pb.CompleteJobRequest) ([]command.Need, error) {
	err := cmp.Or(
		checkLength("the result", len(req.Result), maxResult),
		checkLength("the address of the log", len(req.Log), maxLog),
		checkLength("the end of standard error", len(req.Tail), maxTail),
		checkLength("the end of standard output", len(req.Output), maxTail),
		checkRange("the number of seconds until it is tried again", req.AfterSeconds, 0, MaxTime/second),
		checkReport(req.Report),
	)
	if err == nil && req.AfterSeconds != 0 && !req.Again {
		err = fault.Invalid.New(`after_seconds is only allowed when "again" is set`)
	}
	if err == nil && req.NotStarted && req.Exit == 0 {
		err = fault.Invalid.New("a job that was not started must have a non-zero exit status")
	}
	if err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// findRun returns a job and its queue for a worker that reports on a run. This is the fencing check: the
// caller must be the job's latest worker, and have its current token. The run may already have ended.
func findRun(tx *command.Tx, id string, token uint64) (j record, q queue, err error) {
	parsed, err := parseID(id)
	if err != nil {
		return j, q, err
	}
	j, ok := jobs.Get(tx, parsed)
	if !ok {
		return j, q, jobNotFound(parsed)
	}
	q = mustQueue(tx, j.queue)
	isWorker := j.worker.isCaller(tx, &tx.Caller)
	err = acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.Work, Path: q.path}})
	switch {
	// Without the Work permission, only the job's own worker may learn that the job exists.
	case err != nil && !isWorker:
		return j, q, jobNotFound(parsed)
	case err != nil && !j.isStopping(tx):
		return j, q, err
	case !isWorker || j.token != token || token == 0:
		return j, q, fault.Conflict.New("the run of job %s with token %d is no longer current: the job was taken from this worker, or a newer run has started", id, token).
			With("job", id).With("field", "token")
	}
	return j, q, nil
}

// isStopping reports whether the job was cancelled while it runs. Its worker may then report the end
// even without the Work permission, so that the reservation is released at once.
func (j *record) isStopping(tx *command.Tx) bool {
	r, _ := runs.Get(tx, j.id)
	return tx.Format >= 3 && r.stopping
}

// encodeCompletion encodes the fields that must match when a worker repeats a completion.
func encodeCompletion(req *pb.CompleteJobRequest) []byte {
	b := kv.AppendInt([]byte{1}, int64(req.Exit))
	b = kv.AppendBool(b, req.Again)
	return kv.AppendBool(b, req.Final)
}

// complete handles a worker's report that a run has finished. Repeating the same report changes nothing.
func complete(tx *command.Tx, req *pb.CompleteJobRequest) (*pb.CompleteJobResponse, error) {
	j, q, err := findRun(tx, req.Id, req.Token)
	if err != nil {
		return nil, err
	}
	existing := len(j.completion) > 0
	switch {
	case existing && string(j.completion) != string(encodeCompletion(req)):
		return nil, fault.Conflict.New("the run of job %s was already completed with a different result", req.Id).With("job", req.Id)
	case !existing && j.state == ended:
		return nil, fault.Conflict.New("job %s has ended: %s", req.Id, j.reason).With("job", req.Id)
	case !existing:
		o := mustOrder(tx, j.id)
		j.complete(tx, &q, &o, req)
		queues.Put(tx.Tx, q)
	}
	return &pb.CompleteJobResponse{
		Index: tx.Index, State: stateNames[j.state], Outcome: outcomeNames[j.outcome],
		Existing: existing, Capped: j.capped,
	}, nil
}

// saveResult copies a run's exit status and output to the job. The caller stores the job.
func (j *record) saveResult(tx *command.Tx, q *queue, o *order, req *pb.CompleteJobRequest) {
	j.completion = encodeCompletion(req)
	j.exit = req.Exit
	j.result = req.Result
	j.log = req.Log
	j.stderrTail = req.Tail
	if tx.Format >= 3 {
		j.stdoutTail = req.Output
	}
	j.saveReport(tx, req.Report)
	if o.submitter.wasErased(tx) {
		j.dropResult()
	}
	if q.audit { // a scan's output must be read through Answers, which is audited
		j.stdoutTail = ""
	}
	if out, ok := outputs.Get(tx, j.id); ok {
		out.written = req.OutputBytes
		outputs.Put(tx.Tx, out)
	}
}

// complete charges for a run, and then ends the job or schedules a retry. A run whose lease has expired
// can still complete, as long as no other run has started.
func (j *record) complete(tx *command.Tx, q *queue, o *order, req *pb.CompleteJobRequest) {
	r, _ := runs.Get(tx, j.id)
	j.partner = ""
	j.saveResult(tx, q, o, req)
	if req.Refused {
		j.refuse(tx, q, o, r.stopping)
		return
	}

	// The worker cannot charge for more than the time limit, or than the time that has passed.
	since := j.started
	if j.forwarded { // it may have run at the partner under an earlier token
		since = j.submitted
	}
	elapsedMillis := uint64(max(tx.Time-since, 0)) / 1e6
	milliseconds := min(req.Milliseconds, o.limitMillis, elapsedMillis)
	j.capped = milliseconds < req.Milliseconds
	isFailure := req.Exit != 0 && !req.Again && !r.stopping
	timedOut := tx.Format >= 3 && isFailure && req.Final && req.Exit == statusTimeout
	isFreeFailure := isFailure && q.freeFailures && !timedOut
	// A run is free if it never started, or if it failed before its time limit in a queue that waives failures.
	if req.NotStarted || isFreeFailure {
		j.settleShare(tx, o, noMoney)
	} else {
		j.chargeRun(tx, o, milliseconds)
	}
	switch {
	case r.stopping && !r.wasCancelledTooLate(tx, req):
		j.end(tx, q, cancelled, o.stopReason(tx))
	case req.Again && j.requestedReruns < MaxAgain:
		j.requestedReruns++
		delay := cmp.Or(int64(req.AfterSeconds)*second, j.backoff(j.requestedReruns))
		j.scheduleRetry(tx, q, o, delay)
	case req.Again:
		j.end(tx, q, failed, reasonAgain)
	case !isFailure:
		j.end(tx, q, succeeded, "")
	case timedOut:
		j.failures++
		j.end(tx, q, failed, reasonTimeout)
	default:
		j.failures++
		if req.Final || j.failures >= uint32(o.tries) {
			j.end(tx, q, failed, reasonExit)
			return
		}
		j.scheduleRetry(tx, q, o, j.backoff(j.failures))
	}
}

// refuse ends a run that its provider declined, free of charge. A brokered job moves to the next provider,
// if there is one.
func (j *record) refuse(tx *command.Tx, q *queue, o *order, stopping bool) {
	j.settleShare(tx, o, noMoney)
	switch {
	case stopping:
		j.end(tx, q, cancelled, o.stopReason(tx))
	case !j.moveToNextProvider(tx, q, *o):
		j.end(tx, q, failed, reasonRefused)
	}
}

// scheduleRetry reserves the money for another run, and makes the job wait for delay nanoseconds. If the
// money cannot be reserved, the job also waits for funds. A brokered job fails instead if that run could
// exceed its maximum cost.
func (j *record) scheduleRetry(tx *command.Tx, q *queue, o *order, delay int64) {
	if j.exceedsMaxCost(tx, o) {
		j.end(tx, q, failed, reasonCost)
		return
	}
	retryAt := tx.Time + delay
	j.extendDeadline(tx, retryAt)
	if !j.reserveNextRun(tx) {
		j.waitForFunds(tx, q, retryAt)
		return
	}
	j.wait(tx, q, retryAt, reasonRetry)
}

// backoff returns the delay after an attempt, counted from 1. It doubles up to maxBackoff, and adds up to
// 25% of jitter, so that jobs that failed together do not retry together.
func (j *record) backoff(attempt uint32) int64 {
	delay := int64(maxBackoff)
	if attempt < 10 {
		delay = min(delay, initialBackoff<<(attempt-1))
	}
	// The jitter must be deterministic, so it is a 10-bit hash of the job id and the attempt.
	seed := (j.id.Index*31+uint64(j.id.Counter))*31 + uint64(attempt)
	jitter := int64(seed * 0x9e3779b97f4a7c15 >> 54)
	return delay + delay/4*jitter/1024
}

func mayGiveBack(_ kv.Reader, req *pb.GiveBackJobRequest) ([]command.Need, error) {
	if req.NotStarted && req.Lost {
		return nil, fault.Invalid.New("not_started and lost cannot both be set")
	}
	if req.WaitsFor != "" && !req.NotStarted {
		return nil, fault.Invalid.New("waits_for is only allowed when not_started is set")
	}
	if err := checkLength("what the job waits for", len(req.WaitsFor), maxFault); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// giveBack ends a run that its worker has lost, cannot start yet, or will not finish.
func giveBack(tx *command.Tx, req *pb.GiveBackJobRequest) (*pb.GiveBackJobResponse, error) {
	j, _, err := findRun(tx, req.Id, req.Token)
	if err != nil {
		return nil, err
	}
	r, ok := runs.Get(tx, j.id)
	switch {
	case !ok: // the run has already ended
	case req.Lost:
		r.lose(tx)
	case req.WaitsFor != "" && !r.stopping:
		r.postpone(tx, req.WaitsFor)
	default:
		r.giveBack(tx, !req.NotStarted)
	}
	return &pb.GiveBackJobResponse{Index: tx.Index}, nil
}

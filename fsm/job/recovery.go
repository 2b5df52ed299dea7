package job

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A run is one attempt to execute a job on a worker. The cluster gives a run up as lost when its lease expires, but
// the worker may still be executing it. A "storing" run has finished, and is only uploading its results.

// The commands of a worker that was cut off from the cluster, or cannot run jobs.
var (
	Reclaim     = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "job.reclaim", mayReclaim, reclaim))))
	ReportFault = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "job.report_fault", mayReportFault, reportFault))))
)

func mayReclaim(_ kv.Reader, req *pb.ReclaimJobRequest) ([]command.Need, error) {
	if err := checkStoring(req.Storing); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// reclaim gives a run back to a worker that kept executing it while cut off from the cluster. A valid
// fencing token proves that no other run has begun, and that nobody has requeued the job.
func reclaim(tx *command.Tx, req *pb.ReclaimJobRequest) (*pb.ReclaimJobResponse, error) {
	w, err := findWorker(tx, &tx.Caller, req.Worker)
	if err != nil {
		return nil, err
	}
	j, q, err := findRun(tx, req.Id, req.Token)
	if err != nil {
		return nil, err
	}
	res, c := &pb.ReclaimJobResponse{Index: tx.Index}, loadCounters(tx)
	// If the run still exists, attach it to the worker's current number.
	if r, ok := runs.Get(tx, j.id); ok {
		if r.worker = w.number; !r.stopping && !r.storing {
			r.expires = min(c.leaseTime+w.lease, r.maxExpiry)
		}
		if req.Storing != nil {
			err = r.noteStoring(tx, &j, req.Storing)
			q.releaseQuota(tx, j.id)
		}
		runs.Put(tx.Tx, r)
		return res, err
	}
	// The cluster has given up on the run. Recreate it if the job is still waiting to run again.
	o := mustOrder(tx, j.id)
	timeLeft := int64(o.limitMillis)*1e6 + stopGracePeriod - (tx.Time - j.started)
	// The time limit applies neither to a job that was forwarded to another cluster, nor to uploading results.
	if j.forwarded || req.Storing != nil {
		timeLeft = unlimited
	}
	switch {
	case j.state != ready && !j.waitsForResume() || len(j.completion) > 0:
		return nil, fault.Conflict.New("the run of job %s cannot be resumed: it is over, and the job is now %s", req.Id, stateNames[j.state]).With("job", req.Id)
	case o.submitter.isGone(tx):
		return nil, fault.Conflict.New("the submitter of job %s was removed", req.Id).With("job", req.Id)
	case timeLeft <= 0:
		return nil, fault.Conflict.New("the run of job %s is past its time limit", req.Id).With("job", req.Id)
	case c.runs >= MaxRuns:
		return nil, fault.Exhausted.New("cannot resume the run: the cluster has reached the limit of %d running jobs", c.runs)
	}
	c.runs++
	c.put(tx)
	j.setState(tx, &q, running)
	j.reason = ""
	// Take back the loss that was counted when the run was given up. Forwarded runs count no losses.
	if !j.forwarded {
		j.losses--
	}
	j.due = resetTimer(tx, j.id, j.due, 0)
	j.prechargeShare(tx, &o)
	jobs.Put(tx.Tx, j)
	queues.Put(tx.Tx, q)
	expiryLimit := c.leaseTime + uint64(timeLeft)
	r := run{job: j.id, queue: q.number, token: j.token, worker: w.number, lastSeen: tx.Time, expires: min(c.leaseTime+w.lease, expiryLimit), maxExpiry: expiryLimit}
	if req.Storing != nil {
		err = r.noteStoring(tx, &j, req.Storing)
	} else {
		q.holdQuota(tx, &o)
	}
	runs.Insert(tx.Tx, r)
	return res, err
}

func mayReportFault(_ kv.Reader, req *pb.ReportWorkerFaultRequest) ([]command.Need, error) {
	if err := checkLength("the description of the fault", len(req.Fault), maxFault); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// reportFault takes a worker out of service, or returns it to service if req.Fault is empty.
func reportFault(tx *command.Tx, req *pb.ReportWorkerFaultRequest) (*pb.ReportWorkerFaultResponse, error) {
	w, err := findWorker(tx, &tx.Caller, req.Worker)
	if err != nil {
		return nil, err
	}
	w.fault = req.Fault
	workers.Put(tx.Tx, w)
	return &pb.ReportWorkerFaultResponse{Index: tx.Index}, nil
}

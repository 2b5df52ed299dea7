package sample

import (
	"fmt"
	"time"

	"acquired/fsm/job"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// queueWait is how long each job waited for its worker.
const queueWait = 4 * time.Second

// planQueue runs the past jobs in acquired's own queue.
func (h *history) planQueue() {
	for _, j := range pastJobs() {
		h.planJob(j)
	}
	// Only members can submit jobs for a project.
	g := h.group(course)
	h.plan(h.now.Add(-76*time.Hour), func() {
		do(h.log, g.manager.path(), project.AddMember, &pb.AddMemberRequest{Project: g.path(), Principal: admin.path()})
	})
	h.plan(h.now.Add(-72*time.Hour), func() {
		do(h.log, g.manager.path(), project.RemoveMember, &pb.RemoveMemberRequest{Project: g.path(), Principal: admin.path()})
	})
}

// planJob submits a job, and lets a worker join, run it and leave.
func (h *history) planJob(j finishedJob) {
	submitted := h.now.Add(-j.age)
	started := submitted.Add(queueWait)
	ended := started.Add(j.elapsed)
	var worker uint64
	var taken *pb.TakenJob
	h.plan(submitted, func() {
		do(h.log, j.submitter.path(), job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{j.spec()}})
	})
	h.plan(started, func() { worker, taken = h.startOnNewWorker(j) })
	h.plan(ended, func() {
		do(h.log, Worker, job.Complete, &pb.CompleteJobRequest{
			Id: taken.GetId(), Token: taken.GetToken(), Exit: j.exit, Milliseconds: uint64(j.elapsed.Milliseconds()),
			Output: j.stdout, Tail: j.stderr, Report: j.report(j.elapsed),
		})
		do(h.log, Worker, job.Leave, &pb.LeaveWorkersRequest{Worker: worker})
	})
}

func (h *history) startOnNewWorker(j finishedJob) (worker uint64, taken *pb.TakenJob) {
	join := joinRequest()
	worker = do(h.log, Worker, job.Join, join).GetWorker()
	jobs := do(h.log, Worker, job.Take, &pb.TakeJobsRequest{Worker: worker, Free: join.Size}).GetJobs()
	if len(jobs) == 0 {
		h.fail("the queue", fmt.Errorf("job %s did not start", j.name))
		return worker, nil
	}
	return worker, jobs[0]
}

func joinRequest() *pb.JoinWorkersRequest {
	size := &pb.JobSize{CoreThousandths: WorkerCores * 1000, MemoryMib: WorkerMemoryGiB << 10}
	return &pb.JoinWorkersRequest{Queues: []string{queue}, Size: size, Host: "cloud-07"}
}

package worklimit_test

import (
	"fmt"
	"slices"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/job"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func jobRequests(w *world) {
	const queue, lab = "/queue/short", physics + "/lab"
	prepare(w, member, claim.PutResource, &pb.PutResourceRequest{Path: vm})
	prepare(w, member, billing.PutPlan, plan("jobs", &pb.UsageMetric{
		Name: "core", Function: "sum", Per: 3_600_000_000, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.05"}},
	}))
	prepare(w, member, project.Create, &pb.CreateProjectRequest{Path: lab, Manager: mia})
	prepare(w, member, project.SetPayer, &pb.SetPayerRequest{Project: physics, Accounts: []string{"/account/bank"}, Resources: []string{"/resource"}})
	simple(w, member, job.CreateQueue, &pb.CreateQueueRequest{Path: queue, Resource: vm, Plan: "jobs"})
	simple(w, member, job.SetShare, &pb.SetShareRequest{Project: lab, Weight: 3})

	n := w.most(job.MaxSubmitted)
	jobs := func(count int, fill func(i int, spec *pb.JobSpec)) *pb.SubmitJobsRequest {
		return &pb.SubmitJobsRequest{Jobs: times(count, func(i int) *pb.JobSpec {
			spec := &pb.JobSpec{Queue: queue, Project: lab, Command: []string{"simulate"}}
			fill(i, spec)
			return spec
		})}
	}
	idsOf := func(res *pb.SubmitJobsResponse) []string { return each(res.GetJobs(), (*pb.SubmittedJob).GetId) }
	plain := jobs(n, func(int, *pb.JobSpec) {})
	ids := idsOf(fits(w, "the most jobs", member, job.Submit, plain))
	fits(w, "the most jobs", member, job.Cancel, &pb.CancelJobsRequest{Ids: ids})
	simple(w, member, job.Receipt, &pb.JobReceiptRequest{Id: ids[0]})
	fits(w, "the most jobs", member, job.Retry, &pb.RetryJobsRequest{Ids: ids})

	size := &pb.JobSize{CoreThousandths: 1_000_000}
	worker := simple(w, member, job.Join, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: size, Host: "n1", LeaseSeconds: 3600}).GetWorker()
	take := &pb.TakeJobsRequest{Worker: worker, Free: size, Max: job.MaxTaken}
	taken := fits(w, "the most jobs", member, job.Take, take).GetJobs()
	for range (n - 1) / job.MaxTaken {
		taken = append(taken, prepare(w, member, job.Take, take).Jobs...)
	}
	if len(taken) != n {
		w.t.Fatalf("%d of %d jobs are taken", len(taken), n)
	}
	beat := &statev1.WorkerBeat{Worker: worker, Tokens: each(taken, (*pb.TakenJob).GetToken)}
	simple(w, cluster, job.Renew, &statev1.RenewLeasesRequest{ElapsedNanos: 1, Beats: []*statev1.WorkerBeat{beat}})
	simple(w, member, job.Follow, &pb.FollowJobRequest{Id: taken[0].Id})
	fits(w, "the largest part", member, job.Append, &pb.AppendOutputRequest{Id: taken[0].Id, Token: taken[0].Token, Data: make([]byte, job.MaxPart)})
	simple(w, member, job.Complete, &pb.CompleteJobRequest{Id: taken[0].Id, Token: taken[0].Token, Milliseconds: 500})
	simple(w, member, job.GiveBack, &pb.GiveBackJobRequest{Id: taken[1].Id, Token: taken[1].Token, Lost: true})
	simple(w, member, job.Reclaim, &pb.ReclaimJobRequest{Id: taken[1].Id, Token: taken[1].Token, Worker: worker})
	simple(w, member, job.Drain, &pb.DrainHostRequest{Queue: queue, Host: "n1"})
	simple(w, member, job.Drain, &pb.DrainHostRequest{Queue: queue, Host: "n1", Resume: true})
	fits(w, "the most jobs", member, job.Requeue, &pb.RequeueJobsRequest{Ids: each(taken[1:], (*pb.TakenJob).GetId)})
	for range 1 + n/job.MaxTaken {
		prepare(w, member, job.Take, take)
	}
	simple(w, member, job.ReportFault, &pb.ReportWorkerFaultRequest{Worker: worker, Fault: "disk full"})
	fits(w, "with many running jobs", member, job.Leave, &pb.LeaveWorkersRequest{Worker: worker})
	prepare(w, member, job.Cancel, &pb.CancelJobsRequest{Ids: ids[1:]})

	array := idsOf(fits(w, "the largest array", member, job.Submit, jobs(1, func(_ int, spec *pb.JobSpec) {
		spec.Array = fmt.Sprintf("1-%d%%%d", w.most(job.MaxTasks), w.most(job.MaxAtOnce))
	})))
	fits(w, "the largest array", member, job.Cancel, &pb.CancelJobsRequest{Ids: array})
	for range 10 {
		ids := idsOf(prepare(w, operator, job.Submit, plain))
		prepare(w, operator, job.Cancel, &pb.CancelJobsRequest{Ids: ids})
	}
	w.wait("arrays end", calendar.Second)
	fits(w, "with many ended jobs", member, project.Remove, &pb.RemoveProjectRequest{Path: lab})

	inPhysics := func(count int, fill func(i int, spec *pb.JobSpec)) *pb.SubmitJobsRequest {
		return jobs(count, func(i int, spec *pb.JobSpec) {
			spec.Project = physics
			fill(i, spec)
		})
	}
	large := func(_ int, spec *pb.JobSpec) { spec.Payload = make([]byte, job.MaxContents-100) }
	fits(w, "8 MiB of payloads", member, job.Submit, inPhysics(w.most(128), large))
	extreme(w, "the largest message", job.Submit, inPhysics(w.most(240), large))
	extreme(w, "the most words", job.Submit, inPhysics(w.most(500), func(_ int, spec *pb.JobSpec) { spec.Command = slices.Repeat([]string{"w"}, 1024) }))
	extreme(w, "the most dependencies", job.Submit, inPhysics(n, func(i int, spec *pb.JobSpec) {
		spec.After = times(min(i, job.MaxDependencies), func(j int) *pb.JobDependency { return &pb.JobDependency{Position: uint32(i - j)} })
	}))
	data := w.createAll("/data/d", 16*n)
	extreme(w, "the most data sets", job.Submit, inPhysics(n, func(i int, spec *pb.JobSpec) { spec.Uses = data[16*i : 16*i+16] }))
	extreme(w, "the most arrays", job.Submit, inPhysics(n, func(_ int, spec *pb.JobSpec) { spec.Array = "1-100" }))
	fits(w, "with many jobs", member, job.ChangeQueue, &pb.ChangeQueueRequest{Path: queue, Paused: new(true)})

	prepare(w, member, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/audit", Audit: true})
	scan := prepare(w, member, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: "/queue/audit", Payload: []byte("q")}}})
	simple(w, member, job.Answers, &pb.JobAnswersRequest{Id: scan.Jobs[0].Id})
	prepare(w, member, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/gone"})
	simple(w, member, job.AnnounceScaler, &pb.AnnounceScalerRequest{Queue: "/queue/gone", Name: "cloud", LeaseSeconds: 60})
	simple(w, member, job.RemoveQueue, &pb.RemoveQueueRequest{Path: "/queue/gone"})
}

const busyQueue = "/queue/busy"

// submitLanes submits jobs of one core and a day. Each job class has a different amount of memory.
func (w *world) submitLanes(inProject string, lanes, jobsPerLane int) {
	specs := times(lanes*jobsPerLane, func(i int) *pb.JobSpec {
		size := &pb.JobSize{CoreThousandths: 1000, MemoryMib: uint64(1 + i/jobsPerLane)}
		return &pb.JobSpec{Queue: busyQueue, Project: inProject, Command: []string{"long"}, Size: size, TimeLimitSeconds: 24 * 3600}
	})
	for batch := range slices.Chunk(specs, job.MaxSubmitted) {
		prepare(w, member, job.Submit, &pb.SubmitJobsRequest{Jobs: batch})
	}
}

// submitShortJobs submits small jobs of a minute, and returns their ids.
func (w *world) submitShortJobs(caller *statev1.Caller, n int) []string {
	spec := &pb.JobSpec{Queue: busyQueue, Command: []string{"short"}, Size: &pb.JobSize{CoreThousandths: 10, MemoryMib: 1}, TimeLimitSeconds: 60}
	res := prepare(w, caller, job.Submit, &pb.SubmitJobsRequest{Jobs: slices.Repeat([]*pb.JobSpec{spec}, n)})
	return each(res.Jobs, (*pb.SubmittedJob).GetId)
}

// joinBusyQueue creates the queue, and returns a take of a large worker on the host n1.
func (w *world) joinBusyQueue() *pb.TakeJobsRequest {
	prepare(w, member, job.CreateQueue, &pb.CreateQueueRequest{Path: busyQueue})
	size := &pb.JobSize{CoreThousandths: 64_000, MemoryMib: 1 << 20}
	joined := prepare(w, member, job.Join, &pb.JoinWorkersRequest{Queues: []string{busyQueue}, Size: size, Host: "n1", LeaseSeconds: 3600})
	return &pb.TakeJobsRequest{Worker: joined.Worker, Free: size, Max: job.MaxTaken}
}

// takeAll repeats a take as a worker does, until it has the wanted jobs. Only the first is recorded.
func (w *world) takeAll(what string, take *pb.TakeJobsRequest, want []string) {
	w.t.Helper()
	got := each(fits(w, what, member, job.Take, take).GetJobs(), (*pb.TakenJob).GetId)
	for more := got; len(more) > 0 && len(got) < len(want); got = append(got, more...) {
		more = each(prepare(w, member, job.Take, take).Jobs, (*pb.TakenJob).GetId)
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("%s: took %v, want %v", what, got, want)
	}
}

// backfillRequests are takes of a worker that is drained in an hour, behind jobs that are too long.
func backfillRequests(w *world) {
	take := w.joinBusyQueue()
	prepare(w, member, job.Drain, &pb.DrainHostRequest{Queue: busyQueue, Host: "n1", AtUnixNanos: w.now + 3600*calendar.Second})
	w.submitLanes("", w.most(20), w.most(64))
	w.takeAll("behind some lanes of long jobs", take, w.submitShortJobs(member, w.most(job.MaxTaken)))
}

// laneRequests are takes behind as many job classes as one submitter may have.
func laneRequests(w *world) {
	take := w.joinBusyQueue()
	w.submitLanes("", w.most(job.MaxLanes/8-1), 1)
	tight := &pb.TakeJobsRequest{Worker: take.Worker, Free: &pb.JobSize{CoreThousandths: 500, MemoryMib: 1024}, Max: job.MaxTaken}
	w.takeAll("behind the most lanes that do not fit", tight, w.submitShortJobs(member, 3))
	w.takeBehindLongJobs("behind the most lanes of long jobs", take)
}

// shareLaneRequests are takes behind the job classes of one submitter, which are spread over many shares.
// Shares that have used the same are served by name, so these come before the colleague's.
func shareLaneRequests(w *world) {
	take := w.joinBusyQueue()
	projects := w.createProjects(w.most(200)) // a principal has at most 256 roles in format 4
	for _, p := range projects {
		prepare(w, member, job.SetShare, &pb.SetShareRequest{Project: p, Weight: 1})
		prepare(w, member, project.AddMember, &pb.AddMemberRequest{Project: p, Principal: mia})
		w.submitLanes(p, w.most(job.MaxLanes/8/len(projects)), 1)
	}
	w.takeBehindLongJobs("behind long jobs in many shares", take)
}

// takeBehindLongJobs drains the worker's host in an hour, and expects it to find a colleague's short jobs.
func (w *world) takeBehindLongJobs(what string, take *pb.TakeJobsRequest) {
	prepare(w, member, job.Drain, &pb.DrainHostRequest{Queue: busyQueue, Host: "n1", AtUnixNanos: w.now + 3600*calendar.Second})
	short := w.submitShortJobs(colleague, 3)
	if !mustAskAs(w, member, job.Wait, &pb.WaitForJobsRequest{Worker: take.Worker, Free: take.Free}).Ready {
		w.t.Error("the worker is not called for the short jobs")
	}
	w.takeAll(what, take, short)
}

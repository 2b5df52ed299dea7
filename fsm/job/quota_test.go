package job_test

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	labProject, otherProject = "/project/lab", "/project/other"

	coresResource = "/resource/cluster"
	ramResource   = "/resource/ram" // in GiB
	gpusResource  = "/resource/gpus"
	slotsResource = "/resource/slots"
)

var plentyOfRoom = &pb.JobSize{CoreThousandths: 1 << 29, MemoryMib: 1 << 30, Gpus: 1000}

// newQuotaCentre returns a centre in which both queues count everything, and no quota is set yet.
func newQuotaCentre(t *testing.T) *centre {
	c := newCentre(t)
	c.fund(physics, "1000000.00")
	for _, p := range quotaProjects {
		fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: quotaUsers[0], Members: quotaUsers[1:]})
	}
	c.Clause("/project", command.View, "/role/people")
	for _, r := range []*pb.PutResourceRequest{{Path: ramResource, Unit: new("GiB")}, {Path: gpusResource}, {Path: slotsResource}} {
		fsmtest.Must(c.Operator, claim.PutResource, r)
	}
	c.setCounting(short, true)
	c.setCounting(free, true)
	return c
}

func (c *centre) setCounting(queue string, on bool) {
	to := make([]string, len(quotaResources))
	if on {
		copy(to, quotaResources)
	}
	fsmtest.Must(c.Operator, job.ChangeQueue, &pb.ChangeQueueRequest{Path: queue, CountCores: &to[0], CountMemory: &to[1], CountGpus: &to[2], CountJobs: &to[3]})
}

func (c *centre) setLabQuota(resource, total string) {
	fsmtest.Must(c.Operator, claim.SetLimit, &pb.SetLimitRequest{Project: labProject, Resource: resource, Total: total})
}

func mustAsk[Req, Res proto.Message](c *centre, q command.Query[Req, Res], req Req) Res {
	c.t.Helper()
	res, err := fsmtest.Ask(c.Operator, q, req)
	if err != nil {
		c.t.Fatalf("asking %v: %v", req, err)
	}
	return res
}

func (c *centre) verifyClaims() *pb.VerifyClaimsResponse {
	res := mustAsk(c, claim.Verify, &pb.VerifyClaimsRequest{})
	if len(res.Findings) > 0 {
		c.t.Fatalf("the claims are inconsistent: %v", res.Findings)
	}
	return res
}

// startable returns for how many jobs a scaler would start machines.
func (c *centre) startable(queue string) uint64 {
	q := mustAsk(c, job.Queues, &pb.QueuesRequest{Under: queue}).Queues[0]
	return q.Ready - q.OverQuota
}

func (c *centre) expectQuotaWait(id, says string) {
	c.t.Helper()
	why, shown := mustAsk(c, job.Why, &pb.WhyJobRequest{Id: id}), c.show(id)
	if why.Reason != "quota" || shown.Reason != "quota" || !strings.Contains(why.Text, says) || !strings.Contains(shown.WaitsFor, says) {
		c.t.Fatalf("job %s waits because of %v and shows %v, want a quota and %q", id, why, shown, says)
	}
}

func (w *worker) takeAny() []*pb.TakenJob {
	return fsmtest.Must(w.Client, job.Take, &pb.TakeJobsRequest{Worker: w.number, Free: plentyOfRoom, Max: job.MaxTaken}).Jobs
}

func (w *worker) expectToTake(want int) []*pb.TakenJob {
	w.c.t.Helper()
	taken := w.takeAny()
	if len(taken) != want {
		w.c.t.Fatalf("%d jobs start, want %d", len(taken), want)
	}
	return taken
}

func jobOf(project string, coreThousandths uint64) *pb.JobSpec {
	return spec(free, func(s *pb.JobSpec) { s.Project, s.Size = project, &pb.JobSize{CoreThousandths: coreThousandths} })
}

func TestFullQuotaHoldsUpNoOtherProject(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	c := newQuotaCentre(t)
	c.setLabQuota(slotsResource, "2")
	array := jobOf(labProject, 1000)
	array.Array = "1-1000000"
	c.submit(c.paul, array)
	for batch := range uint64(10) { // every size has its own job class
		var specs []*pb.JobSpec
		for i := range uint64(500) {
			specs = append(specs, jobOf(labProject, 6000-500*batch-i))
		}
		fsmtest.Must(c.paul, job.Submit, &pb.SubmitJobsRequest{Jobs: specs})
	}
	if got := c.startable(free); got != 2 {
		t.Errorf("a scaler sees %d jobs, want 2", got)
	}
	c.one.expectToTake(2)
	for range 3 { // the other project soon comes last by fair share
		c.one.run(c.submit(c.paul, jobOf(otherProject, 8000)))
	}
}

func TestQuotaKeepsNoWorkerReserved(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	c.one.run(c.submit(c.paul, jobOf(otherProject, 4000)))
	large := c.submit(c.paul, jobOf(labProject, 8000))
	c.Wait(20 * minute)
	c.submit(c.marie, jobOf(otherProject, 1000))
	take := &pb.TakeJobsRequest{Worker: c.one.number, Free: &pb.JobSize{CoreThousandths: 4000}}
	if got := fsmtest.Must(c.one.Client, job.Take, take).Jobs; len(got) != 0 {
		t.Fatalf("the worker takes %v, want it reserved", got)
	}
	c.setLabQuota(coresResource, "7")
	c.expectQuotaWait(large, "raise the quota")
	if got := fsmtest.Must(c.one.Client, job.Take, take).Jobs; len(got) != 1 {
		t.Fatalf("the worker takes %v, want the small job", got)
	}
	fsmtest.Must(c.paul, job.Cancel, &pb.CancelJobsRequest{Ids: []string{large}})
	_, err := fsmtest.Do(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: []string{large}})
	expectRefusal(t, err, fault.Invalid, "needs 8")
}

func TestQuotaInMillicores(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: coresResource, Unit: new("millicores")})
	c.setLabQuota(coresResource, "1000")
	for range 5 {
		c.submit(c.paul, jobOf(labProject, 250))
	}
	c.one.expectToTake(4)
}

func TestQuotaCountsABrokeredJobOnce(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	const resource = "/resource/outside/x"
	x := c.provider("x", "high/high/high", "1.00")
	c.setLabQuota(resource, "2")
	s := brokered("9.00")
	s.Project, s.Size = labProject, &pb.JobSize{CoreThousandths: 2000}
	c.submit(c.paul, s)
	fsmtest.Must(c.Operator, job.ChangeQueue, &pb.ChangeQueueRequest{Path: "/queue/x", CountCores: new(resource)})
	c.submit(c.paul, s)
	for range 2 {
		x.mustComplete(x.expectToTake(1)[0], 0, 0)
	}
	s.Size.CoreThousandths = 3000
	_, err := submit(c.paul, s)
	expectRefusal(t, err, fault.Invalid, "needs 3")
}

func TestQuotaRefusals(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	_, err := submit(c.paul, spec(short))
	expectRefusal(t, err, fault.Conflict, "needs a project")
	c.setLabQuota(ramResource, "4")
	_, err = submit(c.paul, jobOf(labProject, 1000))
	expectRefusal(t, err, fault.Invalid, "--memory")
	healthCheck := &pb.JobSpec{Queue: free, Project: labProject} // as a forwarder sends it
	mustAsk(c, job.Quote, &pb.QuoteJobsRequest{Jobs: []*pb.JobSpec{healthCheck}})
	healthCheck.Command = []string{"true"}
	_, err = submit(c.paul, healthCheck)
	expectRefusal(t, err, fault.Invalid, "--memory")

	fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/port", Ranges: []string{"1-9"}})
	fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: coresResource + "/gpus"})
	for resource, says := range map[string]string{"/resource/port": "pool", coresResource + "/gpus": "use a separate resource", ramResource: "GiB"} {
		_, err = fsmtest.Do(c.Operator, job.ChangeQueue, &pb.ChangeQueueRequest{Path: free, CountGpus: &resource})
		expectRefusal(t, err, fault.Conflict, says)
	}
	_, err = fsmtest.Do(c.Operator, job.ChangeQueue, &pb.ChangeQueueRequest{Path: free, CountGpus: new("/resource/typo")})
	expectRefusal(t, err, fault.NotFound, "typo")
	c.Clause(free, command.Admin, "/role/people")
	c.Clause("/resource", command.View, "/role/people")
	_, err = fsmtest.Do(c.paul, job.ChangeQueue, &pb.ChangeQueueRequest{Path: free, CountGpus: new(gpusResource)})
	expectRefusal(t, err, fault.Denied, gpusResource)
	_, err = fsmtest.Do(c.Operator, claim.RemoveResource, &pb.RemoveResourceRequest{Path: gpusResource})
	expectRefusal(t, err, fault.Conflict, "counts")
}

func TestQuotaIsFreedWhenItsHoldersGo(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	c.one.run(c.submit(c.marie, jobOf(otherProject, 1000)))
	_, err := fsmtest.Do(c.Operator, project.Remove, &pb.RemoveProjectRequest{Path: otherProject})
	expectRefusal(t, err, fault.Conflict, "unfinished jobs")
	c.Remove("/user/physics/marie")
	c.silence(6 * minute)
	fsmtest.Must(c.Operator, project.Remove, &pb.RemoveProjectRequest{Path: otherProject})
	if left := c.verifyClaims(); left.Claims+left.Counters != 0 {
		t.Fatalf("nothing runs, and there are still %v", left)
	}
}

func TestQuotaIsFreeWhileResultsAreStored(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	c.setCounting(short, false)
	earlier := c.submitWithOutput()
	c.setCounting(short, true)
	c.one.run(earlier) // it has no project
	c.setLabQuota(coresResource, "1")
	s := jobOf(labProject, 1000)
	s.Output = "/drive/physics/results"
	run := c.one.run(c.submit(c.paul, s))
	next := c.submit(c.paul, s)
	c.expectQuotaWait(next, "1 in use")
	if err := c.one.store(run, "the drive is full"); err != nil {
		t.Fatal(err)
	}
	c.one.run(next)
}

func TestQuotaAddsUpOnlyOneThing(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	_, err := fsmtest.Do(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/gpu", CountGpus: coresResource})
	expectRefusal(t, err, fault.Conflict, "use a separate resource")
}

func TestQuotaKeepsItsScaleWhileJobsRun(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	run := c.one.run(c.submit(c.paul, jobOf(labProject, 1000)))
	fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: coresResource, Unit: new("cores")})
	rescale := &pb.PutResourceRequest{Path: coresResource, Unit: new("millicores")}
	_, err := fsmtest.Do(c.Operator, claim.PutResource, rescale)
	expectRefusal(t, err, fault.Conflict, "running jobs")
	c.one.mustComplete(run, 0, 0)
	fsmtest.Must(c.Operator, claim.PutResource, rescale)
}

func TestLostRunGoesOnOverQuota(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	run := c.one.run(c.submit(c.paul, jobOf(labProject, 4000)))
	c.setLabQuota(coresResource, "2")
	c.silence(6 * minute)
	c.one = c.join(c.one.Client, 8)
	fsmtest.Must(c.one.Client, job.Reclaim, &pb.ReclaimJobRequest{Id: run.Id, Token: run.Token, Worker: c.one.number})
	if got := mustAsk(c, claim.Claims, &pb.ClaimsRequest{Id: "run#" + run.Id}).Claims; len(got) != 1 {
		t.Errorf("the run has the claims %v, want one", got)
	}
}

func TestForwardedJobIsCollectedOverQuota(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	startForwarder := func() *worker {
		req := &pb.JoinWorkersRequest{Queues: []string{free}, Size: plentyOfRoom, Host: "f", Forwards: true}
		return &worker{c.one.Client, c, fsmtest.Must(c.one.Client, job.Join, req).Worker}
	}
	id := c.submit(c.paul, jobOf(labProject, 4000))
	startForwarder().expectToTake(1)
	c.setLabQuota(coresResource, "2")
	c.silence(6 * minute)
	if got := c.show(id); got.Reason == "quota" || c.startable(free) != 1 {
		t.Errorf("%v waits for a quota, want it to wait for its forwarder", got)
	}
	startForwarder().expectToTake(1)
}

func TestPauseIsNotBlamedOnAQuota(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	id := c.submit(c.paul, jobOf(labProject, 4000))
	c.setLabQuota(coresResource, "2")
	fsmtest.Must(c.Operator, job.ChangeQueue, &pb.ChangeQueueRequest{Path: free, Paused: new(true)})
	if got := c.show(id); got.Reason == "quota" {
		t.Errorf("%v names the quota, and job why the pause", got)
	}
}

package job_test

import (
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// joinWith joins a worker of 8 cores to a queue.
func (c *centre) joinWith(queue string, change func(*pb.JoinWorkersRequest)) *worker {
	c.t.Helper()
	req := &pb.JoinWorkersRequest{Queues: []string{queue}, Size: &pb.JobSize{CoreThousandths: 8000}, Host: "other"}
	change(req)
	return &worker{c.one.Client, c, fsmtest.Must(c.one.Client, job.Join, req).Worker}
}

func forwardingTo(partner string) func(*pb.JoinWorkersRequest) {
	return func(req *pb.JoinWorkersRequest) { req.Forwards, req.Partner = true, partner }
}

func (w *worker) leave() {
	w.c.t.Helper()
	fsmtest.Must(w.Client, job.Leave, &pb.LeaveWorkersRequest{Worker: w.number})
}

func (c *centre) offer(queue string, brokered bool) {
	c.t.Helper()
	fsmtest.Must(c.Operator, job.ChangeQueue, &pb.ChangeQueueRequest{Path: queue, Brokered: &brokered})
}

func (c *centre) now() (nanos int64) {
	c.View(func(v *command.ReadView) { nanos = v.Time })
	return nanos
}

// expectNothing checks that the worker is neither called for a job nor gets one.
func (w *worker) expectNothing() {
	w.c.t.Helper()
	res, err := fsmtest.Ask(w.Client, job.Wait, &pb.WaitForJobsRequest{Worker: w.number, Free: &pb.JobSize{CoreThousandths: 8000}})
	if taken := w.take(1); err != nil || res.Ready || len(taken) > 0 {
		w.c.t.Fatalf("the worker is told %v (%v) and takes %v, want nothing", res, err, taken)
	}
}

var anywhere = &pb.JobSpec{Command: []string{"true"}, Payer: physics, MaxCost: "5.00"}

func TestBrokerUsesOnlyOfferedQueuesThatAreServed(t *testing.T) {
	t.Parallel()
	const cheap = "/queue/cheap"
	c := newCentre(t)
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: cheap})
	expect := func(situation, want string) {
		t.Helper()
		id := c.submit(c.paul, anywhere)
		if got := c.show(id).Queue; got != want {
			t.Errorf("%s: the job went to %s, want %s", situation, got, want)
		}
		c.cancel(id)
	}
	_, err := submit(c.paul, anywhere)
	expectRefusal(t, err, fault.Conflict, "accepts brokered jobs")
	c.offer(short, true)
	expect("a free queue is not offered", short)

	forwarder := c.joinWith(cheap, forwardingTo("north"))
	expect("a forwarder offers its queue", cheap)
	c.offer(cheap, false)
	expect("the admin withholds it", short)
	forwarder.leave()
	c.offer(cheap, true)
	expect("no worker", short)

	c.joinWith(cheap, func(req *pb.JoinWorkersRequest) { req.Size.CoreThousandths = 500 })
	c.joinWith(cheap, func(req *pb.JoinWorkersRequest) { req.UntilUnixNanos = c.now() + minute })
	c.joinWith(cheap, func(req *pb.JoinWorkersRequest) { req.Host = "drained" })
	fsmtest.Must(c.Operator, job.Drain, &pb.DrainHostRequest{Queue: cheap, Host: "drained"})
	broken := c.joinWith(cheap, func(*pb.JoinWorkersRequest) {})
	fsmtest.Must(broken.Client, job.ReportFault, &pb.ReportWorkerFaultRequest{Worker: broken.number, Fault: "disk full"})
	expect("no worker that could run it", short)

	announce := func(name string, seconds uint64) {
		fsmtest.Must(c.Operator, job.AnnounceScaler, &pb.AnnounceScalerRequest{Queue: cheap, Name: name, LeaseSeconds: seconds})
	}
	announce("a", 60)
	announce("b", 600)
	announce("b", 0)
	expect("one of two scalers is left", cheap)
	c.tick(2 * minute)
	expect("the scaler is silent", short)
	c.offer(short, false)
	_, err = submit(c.paul, anywhere)
	expectRefusal(t, err, fault.Conflict, "has a scaler, or a worker")
	_, err = fsmtest.Do(c.paul, job.AnnounceScaler, &pb.AnnounceScalerRequest{Queue: cheap, Name: "a", LeaseSeconds: 60})
	expectRefusal(t, err, fault.Denied, "Admin")
	c.check()
}

func TestForwardedJobRunsNowhereElse(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(c *centre, w *worker, run *pb.TakenJob){
		"the forwarder leaves":  func(_ *centre, w *worker, _ *pb.TakenJob) { w.leave() },
		"the forwarder is lost": func(c *centre, _ *worker, _ *pb.TakenJob) { c.silence(2 * minute) },
		"the partner cannot be asked": func(_ *centre, w *worker, run *pb.TakenJob) {
			fsmtest.Must(w.Client, job.GiveBack, &pb.GiveBackJobRequest{Id: run.Id, Token: run.Token, NotStarted: true})
		},
		"requeue": func(c *centre, _ *worker, run *pb.TakenJob) {
			fsmtest.Must(c.Operator, job.Requeue, &pb.RequeueJobsRequest{Ids: []string{run.Id}})
		},
		"cancel and retry": func(c *centre, w *worker, run *pb.TakenJob) {
			w.leave()
			c.cancel(run.Id)
			fsmtest.Must(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: []string{run.Id}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCentre(t)
			c.offer(free, true)
			c.offer(short, true)
			id, first := c.submit(c.paul, anywhere), c.joinWith(free, forwardingTo("north"))
			interrupt(c, first, first.run(id))
			c.silence(2 * minute)
			local := c.join(c.one.Client, 8)
			c.tick(hour) // its offer expires
			local.expectNothing()
			c.joinWith(free, forwardingTo("south")).expectNothing()
			c.expectWhy(id, "partner")
			other := c.submit(c.paul, spec(free))
			local.run(other)

			next := c.joinWith(free, forwardingTo("north"))
			next.refuse(id) // which settles it
			local.run(id)
			c.check()
		})
	}
}

func TestWorkerTakesOnlyJobsThatEndInTime(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.one.leave()
	c.two.leave()
	w := c.joinWith(free, func(req *pb.JoinWorkersRequest) { req.UntilUnixNanos = c.now() + 30*minute })
	tenMinutes := func(s *pb.JobSpec) { s.TimeLimitSeconds = 600 }
	long := c.submit(c.paul, spec(free))
	c.submit(c.paul, spec(free, array("1-100")))
	brief := c.submit(c.paul, spec(free, tenMinutes))
	w.mustComplete(w.run(brief), 0, 0)
	w.expectNothing()
	c.expectWhy(long, "ending")

	c.tick(21 * minute)
	c.submit(c.paul, spec(free, tenMinutes))
	fsmtest.Must(c.Operator, job.Drain, &pb.DrainHostRequest{Queue: free, Host: "other", AtUnixNanos: c.now() + day})
	w.expectNothing()
	c.join(c.one.Client, 8).run(long)
	c.check()
}

package job_test

import (
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func lasting(hours uint64) func(*pb.JobSpec) {
	return func(s *pb.JobSpec) { s.TimeLimitSeconds = 3600 * hours }
}

func (c *centre) joinOn(host string) *worker {
	res := fsmtest.Must(c.one.Client, job.Join, &pb.JoinWorkersRequest{Queues: []string{free}, Size: &pb.JobSize{CoreThousandths: 8000}, Host: host})
	return &worker{c.one.Client, c, res.Worker}
}

// isCalled reports whether a node would wake the worker.
func (w *worker) isCalled(cores uint64) (called bool) {
	w.c.View(func(v *command.ReadView) {
		guest := job.Guest{Request: &pb.WaitForJobsRequest{Worker: w.number, Free: &pb.JobSize{CoreThousandths: 1000 * cores}}}
		called = job.Call(v, []job.Guest{guest})[0].GetReady()
	})
	return called
}

func TestDrain(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.silence(2 * minute)
	w := c.joinOn("n1")
	drain := &pb.DrainHostRequest{Queue: free, Host: "n1", AtUnixNanos: c.Position().Time + 150*minute}
	_, err := fsmtest.Do(c.paul, job.Drain, drain)
	expectRefusal(t, err, fault.Denied, "Admin")
	_, err = fsmtest.Do(c.Operator, job.Drain, &pb.DrainHostRequest{Queue: free, Host: "n2"})
	expectRefusal(t, err, fault.NotFound, "no worker on host")
	fsmtest.Must(c.Operator, job.Drain, drain)

	long, brief := c.submit(c.paul, spec(free, lasting(4))), c.submit(c.paul, spec(free, lasting(1)))
	w.mustComplete(w.run(brief), 0, 0)
	c.expectWhy(long, "drained")

	c.silence(2 * minute)
	if w = c.joinOn("n1"); w.isCalled(8) || len(w.take(1)) > 0 {
		t.Error("a restart ended the drain")
	}
	fsmtest.Must(c.Operator, job.Drain, &pb.DrainHostRequest{Queue: free, Host: "n1", Resume: true})
	w.run(long)
	c.check()
}

// Without a promise, each core that becomes free would go to the next small job.
func TestLargeJobDoesNotStarve(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	w := c.one
	take := func(cores uint64) []*pb.TakenJob {
		return fsmtest.Must(w.Client, job.Take, &pb.TakeJobsRequest{Worker: w.number, Free: &pb.JobSize{CoreThousandths: 1000 * cores}, Max: 8}).Jobs
	}
	c.submit(c.paul, spec(free, array("1-100000")))
	var runs []*pb.TakenJob
	for range 8 {
		runs = append(runs, take(1)...)
		c.Wait(7 * minute)
	}
	large := c.submit(c.tomas, spec(free, func(s *pb.JobSpec) { s.Size = &pb.JobSize{CoreThousandths: 8000} }))
	submitted, backfilled := c.Position().Time, false
	for c.show(large).State != "running" {
		if waited := c.Position().Time - submitted; waited > 10*minute+hour+7*minute {
			t.Fatalf("the large job still waits after %d minutes", waited/minute)
		}
		c.Wait(7 * minute)
		w.mustComplete(runs[0], 0, 0)
		runs = append(runs[1:], take(uint64(9-len(runs)))...)
		if len(runs) == 6 && !backfilled {
			c.expectWhy(large, "reserved")
			if w.isCalled(2) {
				t.Error("the worker is woken for jobs that it cannot take")
			}
			quick := c.submit(c.marie, spec(free, func(s *pb.JobSpec) { s.TimeLimitSeconds = 60 }))
			got := take(2)
			if backfilled = true; len(got) != 1 || got[0].Id != quick {
				t.Fatalf("the worker fills the gap with %v, want job %s", got, quick)
			}
			w.mustComplete(got[0], 0, 0)
		}
	}
	if !backfilled {
		t.Error("the worker never kept room")
	}
	c.check()
}

// A worker of an earlier release would run a script's name as a command, and every task alike.
func TestOldWorkersGetOnlyPlainJobs(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	script := c.submit(c.paul, spec(free, func(s *pb.JobSpec) { s.Script = []byte("true") }))
	c.submit(c.paul, spec(free, array("1-2")))
	plain := c.submit(c.paul, spec(free))
	old := c.joinOn("")
	if old.run(plain); old.isCalled(8) || len(old.take(8)) > 0 {
		t.Error("the old worker gets more than the plain job")
	}
	c.one.run(script)
}

package job_test

import (
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// project makes a project with members.
func (c *centre) project(p string, members ...string) {
	c.t.Helper()
	c.LocalClause("/project", command.View)
	fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: "/user/physics/marie", Members: members})
}

func forProject(p string) func(*pb.JobSpec) { return func(s *pb.JobSpec) { s.Project = p } }

// serve runs n jobs, each for a minute, and counts them by project.
func (c *centre) serve(n int, of map[string]string) map[string]int {
	c.t.Helper()
	served := make(map[string]int)
	for range n {
		taken := c.one.take(1)
		if len(taken) != 1 {
			c.t.Fatalf("after %v nothing is ready", served)
		}
		c.Wait(minute)
		c.one.mustComplete(taken[0], 60_000, 0)
		served[of[taken[0].Id]]++
	}
	return served
}

// backlog submits jobs for a project, and notes them.
func (c *centre) backlog(p string, n int, of map[string]string) {
	c.t.Helper()
	minuteLong := func(s *pb.JobSpec) { s.TimeLimitSeconds = 60 }
	for n > 0 {
		batch := min(n, job.MaxSubmitted)
		ids, err := submit(c.paul, slices.Repeat([]*pb.JobSpec{spec(free, forProject(p), minuteLong)}, batch)...)
		if err != nil {
			c.t.Fatalf("submit for %s: %v", p, err)
		}
		for _, id := range ids {
			of[id] = p
		}
		n -= batch
	}
}

func TestWhoUsedLessIsServedFirst(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	const a, b = "/project/a", "/project/b"
	c.project(a, "/user/physics/paul")
	c.project(b, "/user/physics/paul")
	of := make(map[string]string)
	c.backlog(a, 20, of)
	c.serve(20, of)
	c.backlog(a, 60, of)
	c.backlog(b, 60, of)
	if got := c.serve(20, of); got[b] < 19 {
		t.Errorf("after 20 runs of a it gets %v, want b until they are level", got)
	}
	if got := c.serve(20, of); got[a] < 9 || got[a] > 11 {
		t.Errorf("when they are level it gets %v, want half each", got)
	}
}

func TestThePastFades(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	const a, b = "/project/a", "/project/b"
	c.project(a, "/user/physics/paul")
	c.project(b, "/user/physics/paul")
	of := make(map[string]string)
	c.backlog(a, 40, of)
	c.serve(40, of)
	c.tick(7 * day)
	c.one = c.join(c.one.Client, 8)
	c.backlog(a, 60, of)
	c.backlog(b, 60, of)
	if got := c.serve(22, of); got[b] < 19 || got[b] > 21 {
		t.Errorf("a half-life after 40 runs of a it gets %v, want 20 or so of b first", got)
	}
}

func TestWeights(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	const heavy, light = "/project/heavy", "/project/light"
	c.project(heavy, "/user/physics/paul")
	c.project(light, "/user/physics/paul")
	fsmtest.Must(c.Operator, job.SetShare, &pb.SetShareRequest{Project: heavy, Weight: 3})
	of := make(map[string]string)
	c.backlog(heavy, 200, of)
	c.backlog(light, 200, of)
	if got := c.serve(200, of); got[heavy] < 148 || got[heavy] > 152 {
		t.Errorf("with weights 3 and 1 they get %v of 200", got)
	}
	if _, err := fsmtest.Do(c.paul, job.SetShare, &pb.SetShareRequest{Project: light, Weight: 9}); err == nil {
		t.Error("a member gives its project more")
	}
}

func TestColleaguesTakeTurns(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	if _, err := submit(c.paul, slices.Repeat([]*pb.JobSpec{spec(free)}, job.MaxSubmitted)...); err != nil {
		t.Fatal(err)
	}
	c.one.take(5)
	id := c.submit(c.marie, spec(free))
	next := c.one.take(2)
	if !slices.ContainsFunc(next, func(t *pb.TakenJob) bool { return t.Id == id }) {
		t.Errorf("the next are %v, want the colleague's job %s among them", next, id)
	}
}

func TestPriorityOrdersAShare(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	priority := func(n uint32) func(*pb.JobSpec) { return func(s *pb.JobSpec) { s.Priority = &n } }
	low, high := c.submit(c.paul, spec(free, priority(0))), c.submit(c.paul, spec(free, priority(9)))
	usual := c.submit(c.paul, spec(free))
	for _, want := range []string{high, usual, low} {
		c.one.run(want)
	}
}

func TestLevels(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	levels := func(p, levels string) {
		fsmtest.Must(c.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: p, Levels: levels})
	}
	levels("/workload/one", "moderate/high/high")
	levels("/workload/two", "high/high/high")
	c.Leaf("/data/patients")
	c.Clause("/data", command.View)
	c.Clause("/data", command.Read, "/role/people")
	levels("/data/patients", "high/none/none")
	for name, change := range map[string]func(*pb.JobSpec){
		"a job that asks for confidentiality": func(s *pb.JobSpec) { s.Levels = "high/low/low" },
		"a job that reads such data":          func(s *pb.JobSpec) { s.Levels, s.Uses = "low/low/low", []string{"/data/patients"} },
	} {
		id := c.submit(c.paul, spec(free, change))
		if got := c.one.take(1); len(got) > 0 {
			t.Errorf("%s runs on a worker that is certified for less: %v", name, got)
		}
		c.two.run(id)
	}
	c.submit(c.paul, spec(free, func(s *pb.JobSpec) { s.Levels = "high/low/low" }))
	fsmtest.Must(c.two.Client, job.Leave, &pb.LeaveWorkersRequest{Worker: c.two.number})
}

// TestTheNextJobIsThatOfTheNaiveChooser compares after random histories what a worker gets with
// what sorting all jobs gives.
func TestTheNextJobIsThatOfTheNaiveChooser(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		c := newCentre(t)
		c.project("/project/a", "/user/physics/paul")
		c.project("/project/a/b", "/user/physics/paul")
		fsmtest.Must(c.Operator, job.SetShare, &pb.SetShareRequest{Project: "/project/a/b", Weight: 3})
		var running []*pb.TakenJob
		draw := func(what string, most int) int { return rapid.IntRange(0, most).Draw(t, what) }
		for range draw("steps", 25) {
			c.Wait(int64(draw("minutes", 600)) * minute)
			switch what := draw("what", 9); {
			case what < 5:
				by := []*fsmtest.Client{c.paul, c.marie, c.tomas}[draw("who", 2)]
				s := spec(free, func(s *pb.JobSpec) {
					s.Size = &pb.JobSize{CoreThousandths: uint64(1000 * (1 + draw("cores", 2)))}
					s.Priority = new(uint32(4 + draw("priority", 2)))
				})
				if by == c.paul {
					s.Project = []string{"", "/project/a", "/project/a/b"}[draw("project", 2)]
				}
				c.submit(by, s)
			case what < 8:
				running = append(running, c.one.take(1+draw("jobs", 2))...)
			case len(running) > 0:
				i := draw("run", len(running)-1)
				if _, err := c.one.complete(running[i], uint64(draw("ms", 3_600_000)), int32(draw("exit", 1))); err != nil && fault.KindOf(err) != fault.Conflict {
					t.Fatalf("complete: %v", err)
				}
				running = slices.Delete(running, i, i+1)
			}
			c.View(func(v *command.ReadView) {
				cores := uint64(1000 * (1 + draw("free", 2)))
				if got, want := job.Next(v, c.one.number, cores, free), job.Naive(v, c.one.number, cores, free); got != want {
					t.Fatalf("for %d cores the next job is %q, want %q", cores/1000, got, want)
				}
			})
		}
		c.check()
	})
}

func TestOneJobCallsOneWorker(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	var guests []job.Guest
	for i := range 50 {
		w := c.join(c.Principal(path.Path("/workload/idle/"+strconv.Itoa(i)), "/role/workers"), 4)
		guests = append(guests, job.Guest{Request: &pb.WaitForJobsRequest{Worker: w.number, Free: &pb.JobSize{CoreThousandths: 4000}}})
	}
	called := func() (which []int) {
		c.View(func(v *command.ReadView) {
			for i, answer := range job.Call(v, guests) {
				if answer.GetReady() {
					which = append(which, i)
				}
			}
		})
		return which
	}
	if got := called(); len(got) > 0 {
		t.Errorf("without a job %v are called", got)
	}
	c.submit(c.paul, spec(free, func(s *pb.JobSpec) { s.Size = &pb.JobSize{CoreThousandths: 5000} }))
	if got := called(); len(got) > 0 {
		t.Errorf("for a job that is too large %v are called", got)
	}
	c.submit(c.paul, spec(free))
	if got := called(); !slices.Equal(got, []int{0}) {
		t.Errorf("for one job %v are called, want who waits longest", got)
	}
	guests[0].Called = true
	if got := called(); len(got) > 0 {
		t.Errorf("while one is on its way %v are called", got)
	}
}

// TestWhy reaches every reason.
func TestWhy(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	large := func(s *pb.JobSpec) { s.Size = &pb.JobSize{CoreThousandths: 9000} }
	c.expectWhy(c.submit(c.paul, spec(free, large)), "size")
	c.expectWhy(c.submit(c.paul, spec(free, func(s *pb.JobSpec) { s.Levels = "high/none/none" })), "levels")
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/lonely"})
	c.expectWhy(c.submit(c.paul, spec("/queue/lonely")), "workers")
	c.expectWhy(c.submit(c.paul, spec(free, large, func(s *pb.JobSpec) { s.StartAfterUnixNanos = 1_772_000_000 * second })), "time")

	busy := c.submit(c.paul, spec(free))
	c.expectWhy(busy, "busy")
	fsmtest.Must(c.Operator, job.ChangeQueue, &pb.ChangeQueueRequest{Path: free, Paused: new(true)})
	c.expectWhy(busy, "paused")
	if got := c.one.take(1); len(got) > 0 {
		t.Errorf("a paused queue starts %v", got)
	}
	fsmtest.Must(c.Operator, job.ChangeQueue, &pb.ChangeQueueRequest{Path: free, Paused: new(false)})
	run := c.one.run(busy)
	c.expectWhy(busy, "running")
	fsmtest.Must(c.paul, job.Cancel, &pb.CancelJobsRequest{Ids: []string{busy}})
	c.expectWhy(busy, "stopping")
	c.one.mustComplete(run, 0, 0)
	c.expectWhy(busy, "cancelled")

	failing := c.submit(c.paul, spec(free, func(s *pb.JobSpec) { s.Tries = 2 }))
	c.one.mustComplete(c.one.run(failing), 0, 3)
	c.expectWhy(failing, "retry")
	c.tick(minute)
	c.one.mustComplete(c.one.run(failing), 0, 3)
	c.expectWhy(failing, "exit")

	poor := c.submit(c.paul, spec(short, func(s *pb.JobSpec) { s.Size = &pb.JobSize{CoreThousandths: 2000} }))
	run = c.one.run(poor)
	c.Wait(hour)
	c.one.mustComplete(run, 3_600_000, 1)
	c.expectWhy(poor, "funds")
	c.fund(physics, "6.00")
	c.tick(2 * minute)
	c.one.run(poor)
	c.check()

	late := c.submit(c.paul, spec(free, large, func(s *pb.JobSpec) { s.Name = "late" }))
	c.tick(31 * day)
	c.expectWhy(late, "late")
	fine := c.submit(c.paul, spec(free))
	c.one = c.join(c.one.Client, 8)
	c.one.mustComplete(c.one.run(fine), 0, 0)
	c.expectWhy(fine, "succeeded")
}

func TestWhatEndedIsForgotten(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	run := c.one.run(id)
	c.Wait(minute)
	c.one.mustComplete(run, 60_000, 0)
	remove := &pb.RemoveQueueRequest{Path: short}
	_, err := fsmtest.Do(c.Operator, job.RemoveQueue, remove)
	expectRefusal(t, err, fault.Conflict, "cannot remove /queue/short: it still has 1 jobs")
	c.tick(30 * day)
	_, err = fsmtest.Ask(c.paul, job.Show, &pb.ShowJobRequest{Id: id})
	expectRefusal(t, err, fault.NotFound, "job "+id+" not found")
	fsmtest.Must(c.Operator, job.RemoveQueue, remove)
	c.check()
}

// TestAProjectPays: the accounts of its payer hold the money in turn, within the budget.
func TestAProjectPays(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.project(lab, "/user/physics/paul")
	job1 := spec(short, forProject(lab), func(s *pb.JobSpec) { s.Payer = "" })
	_, err := submit(c.paul, job1)
	expectRefusal(t, err, fault.Conflict, "/project/lab has no funds for")
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/small", Asset: "USD"})
	c.fund("/account/small", "3.00")
	fsmtest.Must(c.Operator, project.SetPayer, &pb.SetPayerRequest{
		Project: lab, Accounts: []string{"/account/small", physics}, Resources: []string{"/resource"}, Most: "7.00",
	})
	id := c.submit(c.paul, job1)
	c.expectMoney(physics, "9.00 available, 1.00 held")
	_, err = submit(c.paul, job1)
	expectRefusal(t, err, fault.Insufficient, "its monthly budget is 7.00 USD, of which 3.00 is left")
	_, err = submit(c.tomas, job1)
	expectRefusal(t, err, fault.NotFound, "nothing at /project/lab")
	run := c.one.run(id)
	c.Wait(hour)
	c.one.mustComplete(run, 900_000, 0)
	c.submit(c.paul, job1) // what was released counts no more
	records, err := fsmtest.Ask(c.Operator, billing.Records, &pb.UsageRecordsRequest{Project: lab})
	if err != nil || len(records.Records) != 1 || records.Records[0].Id != id+"/1" {
		t.Errorf("the records of usage are %v, %v", records, err)
	}
	c.check()
}

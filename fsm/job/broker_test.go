package job_test

import (
	"slices"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/feed"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// provider creates an outside provider's resource, account, queue and worker.
func (c *centre) provider(name, levels, price string) *worker {
	resource, account, workload := "/resource/outside/"+name, "/account/"+name, "/workload/"+name
	fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: resource})
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: account, Asset: "USD"})
	fsmtest.Must(c.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: resource, Name: "basic", WithoutPrice: "fail", Revenue: []string{account},
		Metrics: []*pb.UsageMetric{{Name: "core", Function: "sum", Per: 3_600_000_000, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: price}}}},
	}})
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/" + name, Resource: resource, Plan: "basic", Brokered: new(true)})
	client := c.Principal(path.Path(workload), "/role/workers")
	for _, p := range []string{resource, workload} {
		fsmtest.Must(c.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: p, Levels: levels})
	}
	joined := fsmtest.Must(client, job.Join, &pb.JoinWorkersRequest{Queues: []string{"/queue/" + name}, Size: &pb.JobSize{CoreThousandths: 8000}, Host: name})
	return &worker{client, c, joined.Worker}
}

func brokered(maxCost string) *pb.JobSpec {
	return &pb.JobSpec{Command: []string{"true"}, Payer: physics, Levels: "moderate/low/low", MaxCost: maxCost}
}

func (w *worker) refuse(id string) {
	w.c.t.Helper()
	fsmtest.Must(w.Client, job.Complete, &pb.CompleteJobRequest{Id: id, Token: w.run(id).Token, Exit: 69, Milliseconds: 1000, Refused: true})
}

func TestBrokeredJobMovesOn(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.provider("x", "low/low/low", "0.50")
	y, z := c.provider("y", "high/high/high", "3.00"), c.provider("z", "moderate/low/low", "1.00")
	_, err := submit(c.paul, brokered("0.99"))
	expectRefusal(t, err, fault.Conflict, "exceed the maximum cost of 0.99 in each of the 2 suitable queues")

	named := brokered("3.00")
	named.Name = "order"
	id := c.submit(c.paul, named)
	c.expectMoney(physics, "9.00 available, 1.00 held")
	z.refuse(id)
	c.expectMoney(physics, "7.00 available, 3.00 held")
	if got, again := c.show(id).Queue, c.submit(c.paul, named); got != "/queue/y" || again != id {
		t.Errorf("the job is in %s, and submitting it again gives %s", got, again)
	}
	run := y.run(id)
	c.Wait(hour)
	y.mustComplete(run, 1_200_000, 1)
	c.expect(id, "ended failed cost") // a second try could bring the cost to 4.00
	c.expectMoney("/account/y", "1.00 available, 0.00 held")
	c.expectMoney("/account/z", "0.00 available, 0.00 held")
	c.check()

	silent := c.submit(c.paul, brokered("5.00"))
	c.tick(9 * minute)
	c.expectMoney(physics, "8.00 available, 1.00 held")
	for range 3 { // the last provider keeps it
		c.tick(10 * minute)
		c.expectMoney(physics, "6.00 available, 3.00 held")
	}
	y.refuse(silent)
	c.expect(silent, "ended failed refused")
	c.expectMoney(physics, "9.00 available, 0.00 held")
	c.check()

	c.Clause("/queue/z", command.Submit, "/role/physics")
	if got := c.show(c.submit(c.Principal("/user/guest", "/role/people", "/role/physics"), brokered("5.00"))).Queue; got != "/queue/z" {
		t.Errorf("the job went to %s", got)
	}
	c.Clause("/queue/z", command.Submit, "/role/workers")
	if got := c.show(c.submit(c.paul, brokered("5.00"))).Queue; got != "/queue/y" {
		t.Errorf("the job went to %s, to which its submitter may not submit", got)
	}
}

func TestTheFeedReportsThatABrokeredJobHasLeft(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.Upgrade()
	c.provider("y", "high/high/high", "3.00")
	z := c.provider("z", "moderate/low/low", "1.00")
	id := c.submit(c.paul, brokered("3.00"))
	read := func(cursor, under string) *pb.FeedChangesResponse {
		page, err := fsmtest.Ask(c.Operator, feed.Changes, &pb.FeedChangesRequest{Cursor: cursor, Kinds: []string{"job"}, Under: under})
		if err != nil {
			t.Fatal(err)
		}
		return page
	}
	start := read("now", "").Cursor
	z.refuse(id)
	if got := read(start, "/queue/z").Changes; len(got) != 1 || got[0].Key != id || got[0].Action != "left" || got[0].Job != nil {
		t.Errorf("under the first queue: got %v, want that job %s has left", got, id)
	}
	if got := read(start, "/queue/y").Changes; len(got) == 0 || got[len(got)-1].Job.GetQueue() != "/queue/y" {
		t.Errorf("under the second queue: got %v, want the job", got)
	}
}

func TestBrokeredJobClaimsItsProvider(t *testing.T) {
	t.Parallel()
	const lab = "/project/lab"
	c := newCentre(t)
	fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: lab, Manager: "/user/physics/paul"})
	c.provider("x", "low/low/low", "0.50")
	y, z := c.provider("y", "high/high/high", "3.00"), c.provider("z", "moderate/low/low", "1.00")
	limit := func(resource, total string) {
		fsmtest.Must(c.Operator, claim.SetLimit, &pb.SetLimitRequest{Project: lab, Resource: resource, Total: total})
	}
	expectClaims := func(want ...string) {
		t.Helper()
		res, err := fsmtest.Ask(c.Operator, claim.Claims, &pb.ClaimsRequest{Project: lab})
		var got []string
		for _, one := range res.GetClaims() {
			got = append(got, strings.TrimPrefix(one.Items[0].Resource, "/resource/outside/"))
		}
		if slices.Sort(got); err != nil || !slices.Equal(got, want) {
			t.Fatalf("the project has claims with %v (%v), want %v", got, err, want)
		}
		c.check()
	}
	order := brokered("5.00")
	order.Project = lab

	limit("/resource/outside", "1")
	first := c.submit(c.paul, order)
	expectClaims("z")
	_, err := submit(c.paul, order)
	expectRefusal(t, err, fault.Insufficient, "has reached its quota")
	z.refuse(first)
	expectClaims("y")
	c.expectMoney(physics, "7.00 available, 3.00 held")
	c.tick(10 * minute) // the last provider keeps it
	expectClaims("y")
	y.refuse(first)
	expectClaims()

	// A retry asks the cheapest provider again, and a provider that is full is passed over.
	retry := &pb.RetryJobsRequest{Ids: []string{first}}
	fsmtest.Must(c.paul, job.Retry, retry)
	c.expectMoney(physics, "9.00 available, 1.00 held")
	limit("/resource/outside", "none")
	limit("/resource/outside/z", "1")
	second := c.submit(c.paul, order)
	expectClaims("y", "z")
	c.cancel(second)
	z.mustComplete(z.run(first), 0, 0)
	expectClaims()
	c.expectMoney(physics, "10.00 available, 0.00 held")

	c.submit(c.paul, order)
	_, err = fsmtest.Do(c.paul, job.Retry, retry)
	expectRefusal(t, err, fault.Insufficient, "in /project/lab: 1 requested, 1 in use, and the limit (total) is 1")
	expectClaims("z")
}

func TestBrokeredJobWithoutFundsForTheNextProvider(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.provider("y", "high/high/high", "30.00")
	z := c.provider("z", "high/high/high", "1.00")
	id := c.submit(c.paul, brokered("50.00"))
	z.refuse(id)
	c.expect(id, "ended failed funds")
	c.expectMoney(physics, "10.00 available, 0.00 held")
	c.check()
}

func TestForwardedRunSurvivesItsWorkers(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short, failWhenLost))
	join := func() *worker {
		req := &pb.JoinWorkersRequest{Queues: []string{short}, Size: &pb.JobSize{CoreThousandths: 8000}, Host: "f", Forwards: true}
		return &worker{c.one.Client, c, fsmtest.Must(c.one.Client, job.Join, req).Worker}
	}
	for range job.MaxLost + 1 {
		join().run(id)
		c.silence(2 * minute)
	}
	w := join()
	run := w.run(id)
	c.silence(2*hour, w.beat(run.Token)) // it waits in the partner's queue
	c.expect(id, "running")
	c.silence(2 * minute)
	w = join()
	w.mustComplete(w.run(id), 1_800_000, 0)
	c.expectMoney(income, "2.00 available, 0.00 held")
	c.check()
}

package job_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	second = 1_000_000_000
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour

	short   = "/queue/short" // a core costs 4.00 an hour
	free    = "/queue/free"
	physics = "/account/physics" // has 10.00
	income  = "/account/centre"
)

// centre is a machine with queues, people and workers.
type centre struct {
	*fsmtest.Machine
	t           fsmtest.T
	paul, marie *fsmtest.Client // of physics
	tomas       *fsmtest.Client // who may Submit, and has no money
	stranger    *fsmtest.Client
	one, two    *worker // of 8 cores
	funds       int
}

// worker is a caller that joined.
type worker struct {
	*fsmtest.Client
	c      *centre
	number uint64
}

func newCentre(t fsmtest.T) *centre {
	t.Helper()
	return newCentreAt(t, system.Format)
}

func newCentreAt(t fsmtest.T, format uint32) *centre {
	t.Helper()
	c := &centre{Machine: fsmtest.New(t), t: t}
	fsmtest.Must(c.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
	c.Wait(int64(1_767_225_600)*second + 30*day - 1_700_000_000*second) // 2026-01-31
	fsmtest.Must(c.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/bank", Asset: "USD", Overdraft: ledger.Unlimited})
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: income, Asset: "USD"})
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: physics, Asset: "USD"})
	c.fund(physics, "10.00")

	c.paul = c.Principal("/user/physics/paul", "/role/people", "/role/physics")
	c.marie = c.Principal("/user/physics/marie", "/role/people", "/role/physics")
	c.tomas = c.Principal("/user/biology/tomas", "/role/people")
	c.stranger = c.Principal("/user/eve")
	c.Clause("/queue", command.View, "/role/people", "/role/workers")
	c.Clause("/queue", command.Submit, "/role/people")
	c.Clause("/queue", command.Work, "/role/workers")
	c.Clause("/account", command.View, "/role/people", "/role/workers")
	c.Clause(physics, command.Spend, "/role/physics")

	fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/cluster"})
	c.price("4.00")
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: short, Resource: "/resource/cluster", Plan: "basic"})
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: free})
	c.one = c.join(c.Principal("/workload/one", "/role/workers"), 8)
	c.two = c.join(c.Principal("/workload/two", "/role/workers"), 8)
	return c
}

// price sets what an hour of a core costs.
func (c *centre) price(amount string) {
	c.t.Helper()
	fsmtest.Must(c.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/cluster", Name: "basic", WithoutPrice: "fail", Revenue: []string{income},
		Metrics: []*pb.UsageMetric{{Name: "core", Function: "sum", Per: 3_600_000_000, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: amount}}}},
	}})
}

func (c *centre) fund(p, amount string) {
	c.t.Helper()
	c.funds++
	fsmtest.Must(c.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{
		{Id: fmt.Sprint("fund", c.funds), Debit: "/account/bank", Credit: p, Amount: amount},
	}})
}

func (c *centre) join(client *fsmtest.Client, cores uint64) *worker {
	c.t.Helper()
	res := fsmtest.Must(client, job.Join, &pb.JoinWorkersRequest{Queues: []string{short, free}, Size: &pb.JobSize{CoreThousandths: 1000 * cores}, Host: c.host()})
	return &worker{client, c, res.Worker}
}

// host is what workers join with, once the cluster accepts that.
func (c *centre) host() string {
	if c.Position().Format < 3 {
		return ""
	}
	return "node"
}

// spec is an hour of a core in a queue, paid by physics if it costs anything.
func spec(queue string, change ...func(*pb.JobSpec)) *pb.JobSpec {
	s := &pb.JobSpec{Queue: queue, Command: []string{"true"}}
	if queue == short {
		s.Payer = physics
	}
	for _, one := range change {
		one(s)
	}
	return s
}

func submit(by *fsmtest.Client, specs ...*pb.JobSpec) (ids []string, err error) {
	res, err := fsmtest.Do(by, job.Submit, &pb.SubmitJobsRequest{Jobs: specs})
	for _, one := range res.GetJobs() {
		ids = append(ids, one.Id)
	}
	return ids, err
}

// submit hands in a job that must be taken.
func (c *centre) submit(by *fsmtest.Client, s *pb.JobSpec) string {
	c.t.Helper()
	return fsmtest.Must(by, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{s}}).Jobs[0].Id
}

// take takes as many jobs as there are, at most so many.
func (w *worker) take(most int) []*pb.TakenJob {
	w.c.t.Helper()
	return fsmtest.Must(w.Client, job.Take, &pb.TakeJobsRequest{Worker: w.number, Free: &pb.JobSize{CoreThousandths: 8000}, Max: uint32(most)}).Jobs
}

// run takes the job, which must be the next.
func (w *worker) run(id string) *pb.TakenJob {
	w.c.t.Helper()
	taken := w.take(1)
	if len(taken) != 1 || taken[0].Id != id {
		w.c.t.Fatalf("the worker gets %v, want job %s", taken, id)
	}
	return taken[0]
}

func (w *worker) complete(t *pb.TakenJob, milliseconds uint64, exit int32) (*pb.CompleteJobResponse, error) {
	return fsmtest.Do(w.Client, job.Complete, &pb.CompleteJobRequest{Id: t.Id, Token: t.Token, Milliseconds: milliseconds, Exit: exit})
}

// mustComplete completes a run that went on for so long, and gives what the job is then.
func (w *worker) mustComplete(t *pb.TakenJob, milliseconds uint64, exit int32) string {
	w.c.t.Helper()
	res, err := w.complete(t, milliseconds, exit)
	if err != nil {
		w.c.t.Fatalf("complete job %s: %v", t.Id, err)
	}
	return strings.TrimSpace(res.State + " " + res.Outcome)
}

// silence lets lease time go on, in which only these workers say something.
func (c *centre) silence(nanos int64, but ...*statev1.WorkerBeat) {
	c.t.Helper()
	for ; nanos > 0; nanos -= 10 * second {
		c.Wait(10 * second)
		fsmtest.Must(c.Cluster, job.Renew, &statev1.RenewLeasesRequest{ElapsedNanos: 10 * second, Beats: but})
	}
}

func (w *worker) beat(tokens ...uint64) *statev1.WorkerBeat {
	return &statev1.WorkerBeat{Worker: w.number, Tokens: tokens}
}

// tick lets what is due happen.
func (c *centre) tick(nanos int64) {
	c.t.Helper()
	c.Wait(nanos)
	fsmtest.Must(c.Cluster, job.Renew, &statev1.RenewLeasesRequest{})
}

// balance gives what an account has available, has reserved for it to pay, and has.
func (c *centre) money(p string) string {
	c.t.Helper()
	b, err := fsmtest.Ask(c.Operator, ledger.Balance, &pb.BalanceRequest{Path: p})
	if err != nil {
		c.t.Fatalf("balance of %s: %v", p, err)
	}
	return fmt.Sprintf("%s available, %s held", b.Available, b.DebitsPending)
}

func (c *centre) expectMoney(p, want string) {
	c.t.Helper()
	if got := c.money(p); got != want {
		c.t.Fatalf("%s has %s, want %s", p, got, want)
	}
}

func (c *centre) show(id string) *pb.JobDescription {
	c.t.Helper()
	j, err := fsmtest.Ask(c.Operator, job.Show, &pb.ShowJobRequest{Id: id})
	if err != nil {
		c.t.Fatalf("show %s: %v", id, err)
	}
	return j
}

func (c *centre) expect(id, want string) {
	c.t.Helper()
	j := c.show(id)
	if got := strings.Join(strings.Fields(j.State+" "+j.Outcome+" "+j.Reason), " "); got != want {
		c.t.Fatalf("job %s is %q, want %q", id, got, want)
	}
}

// check works out all counters again.
func (c *centre) check() {
	c.t.Helper()
	c.View(func(v *command.ReadView) {
		if err := job.Check(v); err != nil {
			c.t.Fatalf("%v", err)
		}
	})
}

func expectRefusal(t *testing.T, err error, kind fault.Kind, says string) {
	t.Helper()
	if fault.KindOf(err) != kind || !strings.Contains(err.Error(), says) {
		t.Fatalf("the refusal is %v, want %s with %q", err, kind, says)
	}
}

func TestAJobPaysWhatItUsed(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	c.expectMoney(physics, "6.00 available, 4.00 held")
	run := c.one.run(id)
	c.Wait(hour)
	if got := c.one.mustComplete(run, 1_800_000, 0); got != "ended succeeded" {
		t.Errorf("the job is %s", got)
	}
	c.expectMoney(physics, "8.00 available, 0.00 held")
	c.expectMoney(income, "2.00 available, 0.00 held")
	if j := c.show(id); j.Cost != "2.00" || j.Milliseconds != 1_800_000 {
		t.Errorf("it shows a cost of %s for %d ms", j.Cost, j.Milliseconds)
	}
	c.check()
}

func TestAJobWithoutFundsIsRefused(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	three := spec(short, func(s *pb.JobSpec) { s.Size = &pb.JobSize{CoreThousandths: 3000} })
	_, err := submit(c.paul, three)
	expectRefusal(t, err, fault.Insufficient, "has 10.00 USD available, but 12.00 is needed")
	c.expectMoney(physics, "10.00 available, 0.00 held")
	three.Command, three.Payload = nil, nil // a quote needs neither
	_, err = submit(c.paul, three)
	expectRefusal(t, err, fault.Invalid, "requires a command, a script or a payload")
	quote, err := fsmtest.Ask(c.paul, job.Quote, &pb.QuoteJobsRequest{Jobs: []*pb.JobSpec{three}})
	if err != nil || len(quote.Held) != 1 || quote.Held[0].Amount != "12.00" || quote.Held[0].Payee != income {
		t.Errorf("the quote is %v, %v", quote, err)
	}
	// Of several, none is taken.
	_, err = submit(c.paul, spec(short), spec(short), spec(short))
	expectRefusal(t, err, fault.Insufficient, "12.00 is needed")
	_, err = submit(c.paul, spec(short, func(s *pb.JobSpec) { s.Payer = "" }))
	expectRefusal(t, err, fault.Invalid, "specify a project or an account to pay")
	if mine, err := fsmtest.Ask(c.paul, job.List, &pb.JobsRequest{}); err != nil || len(mine.Jobs) > 0 {
		t.Errorf("there are %v, %v", mine, err)
	}
	c.check()
}

func TestAJobIsSubmittedOnceUnderItsName(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	named := spec(short, func(s *pb.JobSpec) { s.Name = "fit" })
	request := fsmtest.Command(c.paul, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{named}})
	first, err := fsmtest.Answer(t, job.Submit, c.Apply(request)[0])
	again, errAgain := fsmtest.Answer(t, job.Submit, c.Apply(request)[0])
	if err != nil || errAgain != nil || !proto.Equal(first, again) {
		t.Errorf("sent again it answers %v, %v; it answered %v, %v", again, errAgain, first, err)
	}
	c.tick(7 * day)
	res := fsmtest.Must(c.paul, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{named}})
	if res.Jobs[0].Id != first.Jobs[0].Id || !res.Jobs[0].Existing || len(res.Held) > 0 {
		t.Errorf("submitted again it is %v", res)
	}
	c.expectMoney(physics, "6.00 available, 4.00 held")
	_, err = submit(c.paul, spec(short, func(s *pb.JobSpec) { s.Name, s.Priority = "fit", proto.Uint32(9) }))
	expectRefusal(t, err, fault.Conflict, "with other settings")
	c.submit(c.marie, spec(free, func(s *pb.JobSpec) { s.Name = "fit" })) // names are of a submitter
}

func TestOneJobGoesToOneWorker(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(free))
	request := func(w *worker) *pb.TakeJobsRequest {
		return &pb.TakeJobsRequest{Worker: w.number, Free: &pb.JobSize{CoreThousandths: 1000}, Max: 5}
	}
	mine := fsmtest.Command(c.one.Client, job.Take, request(c.one))
	results := c.Apply(mine, fsmtest.Command(c.two.Client, job.Take, request(c.two)))
	first, _ := fsmtest.Answer(t, job.Take, results[0])
	second, _ := fsmtest.Answer(t, job.Take, results[1])
	if len(first.Jobs) != 1 || first.Jobs[0].Id != id || len(second.Jobs) > 0 {
		t.Errorf("they get %v and %v", first, second)
	}
	// A worker that heard no answer asks again, and gets the same run.
	if again, err := fsmtest.Answer(t, job.Take, c.Apply(mine)[0]); err != nil || !proto.Equal(again, first) {
		t.Errorf("sent again it gets %v, %v, want %v", again, err, first)
	}
}

func TestALostWorkerCostsNothing(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id, next := c.submit(c.paul, spec(short)), c.submit(c.paul, spec(short))
	lost := c.one.run(id)
	c.silence(50*second, c.two.beat())
	c.expect(id, "running")
	c.silence(10*second, c.two.beat())
	c.expect(id, "ready")
	again := c.two.run(id) // in its old place
	if again.Token <= lost.Token {
		t.Errorf("the token of the second run is %d, after %d", again.Token, lost.Token)
	}
	_, err := c.one.complete(lost, 60_000, 0)
	expectRefusal(t, err, fault.Conflict, "the run of job "+id)
	c.Wait(hour)
	c.two.mustComplete(again, 900_000, 0)
	c.two.run(next)
	c.expectMoney(physics, "5.00 available, 4.00 held")
	c.check()
}

func TestARunOfWhichTheLeaseEndedStillCounts(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	run := c.one.run(id)
	c.silence(hour/10, c.two.beat())
	c.expect(id, "ready")
	c.one.mustComplete(run, 360_000, 0)
	c.expect(id, "ended succeeded")
	c.expectMoney(income, "0.40 available, 0.00 held")
	if more := c.two.take(1); len(more) > 0 {
		t.Errorf("it runs again: %v", more)
	}
	c.check()
}

func TestAWorkerThatLeavesGivesItsJobsBack(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	run := c.one.run(id)
	fsmtest.Must(c.one.Client, job.Leave, &pb.LeaveWorkersRequest{Worker: c.one.number})
	c.expect(id, "ready")
	_, err := c.one.complete(run, 1, 0)
	expectRefusal(t, err, fault.Conflict, "is no longer current")
	back := c.two.run(id)
	fsmtest.Must(c.two.Client, job.GiveBack, &pb.GiveBackJobRequest{Id: id, Token: back.Token})
	c.expect(id, "ready")
	_, err = fsmtest.Do(c.one.Client, job.Take, &pb.TakeJobsRequest{Worker: c.one.number})
	expectRefusal(t, err, fault.NotFound, "must join again")
	c.check()
}

// TestAWorkerThatStartsAgain: nobody waits for the lease that it had before.
func TestAWorkerThatStartsAgain(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id, next := c.submit(c.paul, spec(short)), c.submit(c.paul, spec(short))
	again := func(w *worker, before uint64) *worker {
		res := fsmtest.Must(w.Client, job.Join, &pb.JoinWorkersRequest{Queues: []string{short}, Size: &pb.JobSize{CoreThousandths: 8000}, Before: before})
		return &worker{w.Client, c, res.Worker}
	}
	w := c.one
	for range job.MaxLost - 1 {
		w.run(id)
		again(c.two, w.number) // of somebody else
		c.expect(id, "running")
		w = again(w, w.number)
		c.expect(id, "ready") // in its old place
	}
	again(w, c.one.number) // gone long ago
	lost := w.run(id)
	w = again(w, w.number)
	c.expect(id, "ended failed lost")
	_, err := w.complete(lost, 1000, 0)
	expectRefusal(t, err, fault.Conflict, "has ended")
	w.run(next)
	c.expectMoney(physics, "6.00 available, 4.00 held")
	c.expectMoney(income, "0.00 available, 0.00 held")
	c.check()
}

func TestLeasesSurviveClocksAndElections(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(free))
	run := c.one.run(id)
	c.silence(30*second, c.one.beat(run.Token), c.two.beat())
	// A clock that jumps ahead costs a lease 10 seconds, and a new leader nothing.
	c.Wait(hour)
	fsmtest.Must(c.Cluster, job.Renew, &statev1.RenewLeasesRequest{ElapsedNanos: hour})
	fsmtest.Must(c.Cluster, job.Renew, &statev1.RenewLeasesRequest{})
	c.silence(40 * second)
	c.expect(id, "running")
	c.silence(10 * second)
	c.expect(id, "ready")
}

// TestAClockThatGoesBack: a worker is lost after its lease as ever, and what is due is an hour late
// at most.
func TestAClockThatGoesBack(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	var now int64
	c.View(func(v *command.ReadView) { now = v.Time })
	later := c.submit(c.paul, spec(free, func(s *pb.JobSpec) { s.StartAfterUnixNanos = now + 30*minute }))
	id := c.submit(c.paul, spec(free))
	c.one.run(id)
	c.Wait(-hour)
	c.silence(50*second, c.two.beat())
	c.expect(id, "running")
	c.silence(10*second, c.two.beat())
	c.two.run(id)
	c.tick(30 * minute)
	c.expect(later, "waiting time")
	c.tick(hour)
	c.two.run(later)
	if more := c.two.take(8); len(more) > 0 {
		t.Errorf("it starts twice: %v", more)
	}
	c.check()
}

func TestACompletionIsAnsweredAgain(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	run := c.one.run(id)
	c.Wait(minute)
	c.one.mustComplete(run, 36_000, 0)
	c.tick(7 * day)
	if res, err := c.one.complete(run, 36_000, 0); err != nil || !res.Existing || res.Outcome != "succeeded" {
		t.Errorf("sent again it answers %v, %v", res, err)
	}
	_, err := c.one.complete(run, 36_000, 1)
	expectRefusal(t, err, fault.Conflict, "with a different result")
	c.expectMoney(income, "0.04 available, 0.00 held")
}

func TestAWorkerIsNotPaidForMoreThanThereWas(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	run := c.one.run(id)
	c.silence(4*hour, c.one.beat(run.Token))
	c.one.mustComplete(run, 3*3_600_000, 0)
	c.expectMoney(income, "4.00 available, 0.00 held")
	if !c.show(id).Capped {
		t.Error("the job does not say that the worker asked for more")
	}
	id = c.submit(c.paul, spec(short))
	run = c.one.run(id)
	c.Wait(15 * minute)
	c.one.mustComplete(run, 3_600_000, 0)
	if j := c.show(id); !j.Capped || j.Milliseconds/1000 != 900 {
		t.Errorf("after a quarter of an hour an hour is paid: %v", j)
	}
}

func TestRightsAreAskedWhenAJobStarts(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	const who path.Path = "/user/physics/guest"
	guest := c.Principal(who, "/role/people")
	id := c.submit(guest, spec(free))
	c.Unannotate(who, "applied-role", 1)
	if got := c.two.take(1); len(got) > 0 {
		t.Errorf("the job of somebody who may not Submit any more starts: %v", got)
	}
	c.expectWhy(id, "right")
	c.Annotate(who, fsmtest.AppliedRole("/role/people"))
	c.two.run(id)

	// The job of somebody who is gone does not become that of the next of the name.
	left := c.submit(guest, spec(free))
	c.Remove(who)
	next := c.Principal(who, "/role/people")
	if got := c.two.take(1); len(got) > 0 {
		t.Errorf("the job of somebody who is gone starts: %v", got)
	}
	c.expectWhy(left, "submitter")
	if _, err := fsmtest.Do(next, job.Cancel, &pb.CancelJobsRequest{Ids: []string{left}}); fault.KindOf(err) != fault.NotFound {
		t.Errorf("the next of the name cancels it: %v", err)
	}
	if mine, err := fsmtest.Ask(next, job.List, &pb.JobsRequest{}); err != nil || len(mine.Jobs) > 0 {
		t.Errorf("the next of the name has %v, %v", mine, err)
	}
}

func (c *centre) expectWhy(id, want string) {
	c.t.Helper()
	why, err := fsmtest.Ask(c.Operator, job.Why, &pb.WhyJobRequest{Id: id})
	if err != nil || why.Reason != want {
		c.t.Fatalf("why job %s does not run: %v, %v; want %s", id, why, err, want)
	}
}

func TestWhatWasSetAsideStaysSo(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	c.Unannotate("/user/physics/paul", "applied-role", 2) // no Spend any more
	run := c.one.run(id)
	c.Wait(hour)
	c.one.mustComplete(run, 3_600_000, 0)
	c.expectMoney(income, "4.00 available, 0.00 held")
	_, err := submit(c.paul, spec(short))
	expectRefusal(t, err, fault.Denied, "Spend")
}

func TestAWorkerWithoutTheRightLosesItsRuns(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(free))
	run := c.one.run(id)
	c.Unannotate("/workload/one", "applied-role", 1)
	_, err := c.one.complete(run, 1, 0)
	expectRefusal(t, err, fault.NotFound, "nothing at /queue/free")
	c.silence(minute, c.one.beat(run.Token), c.two.beat())
	c.two.run(id)
}

// TestANameBecomesAQueue: a name below /queue that a service asks about keeps its clauses.
func TestANameBecomesAQueue(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	const old = "/queue/old"
	c.Leaf(old)
	c.Clause(old, command.Submit, "/role/physics")
	create := &pb.CreateQueueRequest{Path: old}
	fsmtest.Must(c.Operator, job.CreateQueue, create)
	c.submit(c.paul, spec(old))
	_, err := submit(c.tomas, spec(old))
	expectRefusal(t, err, fault.Denied, "Submit")
	_, err = fsmtest.Do(c.Operator, job.CreateQueue, create)
	expectRefusal(t, err, fault.Exists, "/queue/old already exists")
}

// TestPathsInOtherWords: "am://" and slashes at the end name the same things.
func TestPathsInOtherWords(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.project("/project/lab", "/user/physics/paul")
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: "am://queue/other/", Resource: "am://resource/cluster/", Plan: "basic"})
	id := c.submit(c.paul, spec("am://queue/other/", forProject("/project/lab/"), func(s *pb.JobSpec) { s.Payer = physics + "/" }))
	for _, req := range []*pb.JobsRequest{
		{Queue: "am://queue/other"}, {Queue: "/queue/other/", State: "ready"}, {Project: "am://project/lab"}, {Payer: physics + "/"},
	} {
		if res, err := fsmtest.Ask(c.paul, job.List, req); err != nil || len(res.Jobs) != 1 || res.Jobs[0].Id != id {
			t.Errorf("%v lists %v, %v", req, res, err)
		}
	}
	if res, err := fsmtest.Ask(c.paul, job.Queues, &pb.QueuesRequest{Under: "am://queue/other/"}); err != nil || len(res.Queues) != 1 {
		t.Errorf("there are the queues %v, %v", res, err)
	}
	fsmtest.Must(c.Operator, job.SetShare, &pb.SetShareRequest{Project: "/project/lab/", Weight: 2})
	c.check()
}

func TestStrangersLearnNothing(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short, func(s *pb.JobSpec) { s.Name = "secret" }))
	_, err := submit(c.stranger, spec(short))
	expectRefusal(t, err, fault.NotFound, "nothing at /")
	for name, ask := range map[string]func(string) error{
		"show": func(id string) error {
			_, err := fsmtest.Ask(c.stranger, job.Show, &pb.ShowJobRequest{Id: id})
			return err
		},
		"why": func(id string) error {
			_, err := fsmtest.Ask(c.stranger, job.Why, &pb.WhyJobRequest{Id: id})
			return err
		},
		"cancel": func(id string) error {
			_, err := fsmtest.Do(c.stranger, job.Cancel, &pb.CancelJobsRequest{Ids: []string{id}})
			return err
		},
		"retry": func(id string) error {
			_, err := fsmtest.Do(c.stranger, job.Retry, &pb.RetryJobsRequest{Ids: []string{id}})
			return err
		},
	} {
		if got, want := ask(id), ask("7.7"); got == nil || got.Error() != strings.Replace(want.Error(), "7.7", id, 1) {
			t.Errorf("%s says %v, of what never was %v", name, got, want)
		}
	}
	// Who may Read the account sees the cost, and not what it is for.
	c.Clause(physics, command.Read, "/role/auditors")
	auditor := c.Principal("/user/auditor", "/role/auditors", "/role/people")
	j, err := fsmtest.Ask(auditor, job.Show, &pb.ShowJobRequest{Id: id})
	if err != nil || j.Held != "4.00" || j.Queue != short || j.Name+j.State+j.Submitter != "" || j.Spec != nil {
		t.Errorf("an auditor sees %v, %v", j, err)
	}
}

func TestAWorkerLearnsOnlyTheStateOfOtherJobs(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	expect := func(state, reason string) {
		t.Helper()
		why, err := fsmtest.Ask(c.two.Client, job.Why, &pb.WhyJobRequest{Id: id})
		if err != nil || why.State != state || why.Reason != reason || !strings.Contains(why.Text, "Read on") {
			t.Errorf("got %v, %v; want only the state %q and the reason %q", why, err, state, reason)
		}
		_, err = fsmtest.Ask(c.two.Client, job.Show, &pb.ShowJobRequest{Id: id})
		expectRefusal(t, err, fault.NotFound, id)
	}
	expect("ready", "")
	run := c.one.run(id)
	expect("running", "running")
	fsmtest.Must(c.paul, job.Cancel, &pb.CancelJobsRequest{Ids: []string{id}})
	expect("running", "stopping")
	c.one.mustComplete(run, 1000, 1)
	expect("ended", "")

	_, err := fsmtest.Ask(c.tomas, job.Why, &pb.WhyJobRequest{Id: id}) // he may only Submit
	expectRefusal(t, err, fault.NotFound, id)
}

func TestNobodyTouchesTheMoneyOfAJob(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	holds, err := fsmtest.Ask(c.Operator, ledger.Holds, &pb.HoldsRequest{Account: physics})
	if err != nil || len(holds.Holds) != 1 || !strings.HasPrefix(holds.Holds[0].Id, "tab#") {
		t.Fatalf("the holds for job %s are %v, %v", id, holds, err)
	}
	name := holds.Holds[0].Id
	for _, step := range []*pb.Step{
		{Step: &pb.Step_Capture{Capture: &pb.CaptureHold{Id: "a", Hold: name}}},
		{Step: &pb.Step_Release{Release: &pb.ReleaseHold{Id: "b", Hold: name}}},
		{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{Id: "tab#9.9", Debit: physics, Credit: income, Amount: "1"}}},
	} {
		_, err := fsmtest.Do(c.Operator, ledger.Op, &pb.OpRequest{Steps: []*pb.Step{step}})
		expectRefusal(t, err, fault.Invalid, "invalid id")
	}
	c.expectMoney(physics, "6.00 available, 4.00 held")
}

func TestAFrozenAccountPaysLater(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	run := c.one.run(id)
	freeze := func(frozen bool) {
		fsmtest.Must(c.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: physics, Frozen: &frozen})
	}
	freeze(true)
	c.Wait(hour)
	if got := c.one.mustComplete(run, 3_600_000, 0); got != "ended succeeded" {
		t.Errorf("the job is %s", got)
	}
	c.expectMoney(income, "0.00 available, 0.00 held")
	_, err := fsmtest.Do(c.paul, job.Receipt, &pb.JobReceiptRequest{Id: id})
	expectRefusal(t, err, fault.Conflict, "is not paid yet")
	c.tick(hour)
	freeze(false)
	c.tick(hour)
	c.expectMoney(income, "4.00 available, 0.00 held")
	c.check()
}

func TestAPriceIsThatOfTheSubmission(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	c.price("5.00") // from tomorrow on
	c.tick(2 * day)
	run := c.one.run(id)
	c.Wait(hour)
	c.one.mustComplete(run, 3_600_000, 0)
	c.expectMoney(physics, "6.00 available, 0.00 held")
	c.submit(c.paul, spec(short))
	c.expectMoney(physics, "1.00 available, 5.00 held")
}

func TestAFailedJobIsTriedAgain(t *testing.T) {
	t.Parallel()
	for _, freeFailures := range []bool{false, true} {
		c := newCentre(t)
		fsmtest.Must(c.Operator, job.ChangeQueue, &pb.ChangeQueueRequest{Path: short, FreeFailures: &freeFailures})
		id := c.submit(c.paul, spec(short))
		for try := 1; ; try++ {
			run := c.one.run(id)
			c.Wait(hour / 4)
			got := c.one.mustComplete(run, 900_000, 1)
			c.check()
			if try == 3 {
				if got != "ended failed" {
					t.Errorf("after 3 tries the job is %s", got)
				}
				break
			}
			pause := int64(10*second) << (try - 1)
			c.tick(pause - second)
			c.expect(id, "waiting retry")
			c.tick(pause/4 + second)
		}
		want := "7.00 available, 0.00 held"
		if freeFailures {
			want = "10.00 available, 0.00 held"
		}
		c.expectMoney(physics, want)
	}
}

func TestAJobAsksForAnotherRun(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(free))
	for n := 0; ; n++ {
		run := c.one.run(id)
		res := fsmtest.Must(c.one.Client, job.Complete, &pb.CompleteJobRequest{Id: id, Token: run.Token, Exit: 75, Again: true, AfterSeconds: 60})
		if n == job.MaxAgain {
			if res.Outcome != "failed" {
				t.Errorf("after %d runs the job is %v", n, res)
			}
			return
		}
		if res.State != "waiting" {
			t.Fatalf("after %d runs the job is %v", n+1, res)
		}
		c.tick(minute)
	}
}

func TestAJobThatKillsItsWorkersFails(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	other := c.submit(c.marie, spec(free))
	c.two.run(other)
	id := c.submit(c.paul, spec(short))
	for range job.MaxLost {
		w := c.join(c.one.Client, 8)
		w.run(id)
		c.silence(minute, c.two.beat())
	}
	c.expect(id, "ended failed lost")
	c.expect(other, "ready")
	c.expectMoney(physics, "10.00 available, 0.00 held")

	once := c.submit(c.paul, spec(short, func(s *pb.JobSpec) { s.FailWhenLost = true }))
	w := c.join(c.one.Client, 8)
	run := w.run(once)
	c.silence(minute)
	c.expect(once, "ended failed lost")
	_, err := w.complete(run, 1, 0)
	expectRefusal(t, err, fault.Conflict, "has ended")
	c.check()
}

func TestCancel(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	cancel := func(by *fsmtest.Client, id string) error {
		_, err := fsmtest.Do(by, job.Cancel, &pb.CancelJobsRequest{Ids: []string{id}})
		return err
	}
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	id := c.submit(c.paul, spec(short))
	must(cancel(c.paul, id))
	c.expect(id, "ended cancelled cancelled")
	c.expectMoney(physics, "10.00 available, 0.00 held")

	// One that runs is stopped, and pays what it used.
	id = c.submit(c.paul, spec(short))
	run := c.one.run(id)
	c.Wait(hour / 4)
	must(cancel(c.marie, id)) // who may Spend what pays
	res, err := fsmtest.Ask(c.one.Client, job.Wait, &pb.WaitForJobsRequest{Worker: c.one.number})
	if err != nil || !slices.Equal(res.Stop, []uint64{run.Token}) {
		t.Errorf("the worker is told %v, %v", res, err)
	}
	if got := c.one.mustComplete(run, 900_000, 0); got != "ended cancelled" {
		t.Errorf("the job is %s", got)
	}
	c.expectMoney(physics, "9.00 available, 0.00 held")

	// A deaf worker is given up.
	id = c.submit(c.paul, spec(short))
	run = c.one.run(id)
	c.silence(10*minute, c.one.beat(run.Token))
	must(cancel(c.paul, id))
	c.silence(5*minute, c.one.beat(run.Token))
	c.expect(id, "ended cancelled cancelled")
	c.expectMoney(physics, "8.34 available, 0.00 held")
	_, err = c.one.complete(run, 1, 0)
	expectRefusal(t, err, fault.Conflict, "has ended")

	// What was completed first stays so.
	id = c.submit(c.paul, spec(free))
	c.one.mustComplete(c.one.run(id), 0, 0)
	must(cancel(c.paul, id))
	c.expect(id, "ended succeeded")
	c.check()
}

func TestRequeue(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	run := c.one.run(id)
	_, err := fsmtest.Do(c.paul, job.Requeue, &pb.RequeueJobsRequest{Ids: []string{id}})
	expectRefusal(t, err, fault.Denied, "may not requeue")
	fsmtest.Must(c.Operator, job.Requeue, &pb.RequeueJobsRequest{Ids: []string{id}})
	_, err = c.one.complete(run, 1, 0)
	expectRefusal(t, err, fault.Conflict, "is no longer current")
	c.two.run(id)
	c.expectMoney(income, "0.00 available, 0.00 held")
	c.check()
}

func TestRetry(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short, func(s *pb.JobSpec) { s.Tries = 1 }))
	run := c.one.run(id)
	c.Wait(hour)
	c.one.mustComplete(run, 3_600_000, 1)
	other := c.submit(c.marie, spec(short))
	again := &pb.RetryJobsRequest{Ids: []string{id}}
	_, err := fsmtest.Do(c.paul, job.Retry, again)
	expectRefusal(t, err, fault.Insufficient, "2.00 USD available, but 4.00 is needed")
	c.expect(id, "ended failed exit")
	c.fund(physics, "2.00")
	fsmtest.Must(c.paul, job.Retry, again)
	c.one.run(other)
	run = c.one.run(id)
	c.Wait(hour)
	if got := c.one.mustComplete(run, 1_800_000, 0); got != "ended succeeded" {
		t.Errorf("the job is %s", got)
	}
	if j := c.show(id); j.Cost != "6.00" {
		t.Errorf("both tries cost %s", j.Cost)
	}
	c.check()
}

func TestManyJobsHaveOneHold(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	second := func(s *pb.JobSpec) { s.TimeLimitSeconds = 1 }
	specs := slices.Repeat([]*pb.JobSpec{spec(short, second)}, 300)
	ids, err := submit(c.paul, specs...)
	if err != nil || len(ids) != len(specs) {
		t.Fatalf("%d jobs are submitted: %v", len(ids), err)
	}
	// A second of a core costs 0.11 cents: together they are paid exactly.
	c.expectMoney(physics, "9.66 available, 0.34 held")
	for left := len(ids); left > 0; {
		taken := c.one.take(64)
		c.Wait(minute)
		for _, run := range taken {
			c.one.mustComplete(run, 1000, 0)
		}
		left -= len(taken)
	}
	c.expectMoney(physics, "9.67 available, 0.00 held")
	c.check()
}

// TestOneHoldTooMany: jobs that are submitted one by one have a hold each, and an account has
// only so many.
func TestOneHoldTooMany(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
	c := newCentre(t)
	c.fund(physics, "1000.00")
	c.submit(c.paul, spec(short))
	var steps []*pb.Step
	for i := range ledger.MaxOpenHolds - 1 {
		steps = append(steps, &pb.Step{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{Id: fmt.Sprint("h", i), Debit: physics, Credit: income, Amount: "0.01"}}})
	}
	for some := range slices.Chunk(steps, ledger.MaxSteps) {
		fsmtest.Must(c.Operator, ledger.Op, &pb.OpRequest{Steps: some})
	}
	_, err := submit(c.paul, spec(short))
	expectRefusal(t, err, fault.Exhausted, "submit more jobs per call")
	c.check()
}

func TestReceipt(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	_, err := fsmtest.Do(c.paul, job.Receipt, &pb.JobReceiptRequest{Id: id})
	expectRefusal(t, err, fault.Conflict, "and 1 are still unfinished")
	run := c.one.run(id)
	c.Wait(hour)
	c.one.mustComplete(run, 1_800_000, 0)
	res := fsmtest.Must(c.paul, job.Receipt, &pb.JobReceiptRequest{Id: id})
	if again := fsmtest.Must(c.paul, job.Receipt, &pb.JobReceiptRequest{Id: id}); again.Document != res.Document {
		t.Errorf("there is another receipt: %v, %v", res, again)
	}
	document, err := fsmtest.Ask(c.paul, ledger.Document, &pb.DocumentRequest{Id: res.Document})
	if err != nil || !strings.Contains(document.Text, "\ncaptured: 2.00\nreleased: 2.00\n") {
		t.Errorf("the receipt is %v, %v", document, err)
	}
	if want := `description: "job ` + id + ` used 1800000 ms and cost 2.00 USD"`; !strings.Contains(document.GetText(), want) {
		t.Errorf("the receipt is %v, want %s in it", document, want)
	}
}

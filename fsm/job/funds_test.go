package job_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	lab            = "/project/lab"
	cluster        = "/resource/cluster"
	grantA, grantB = "/account/a", "/account/b"
)

// withLab adds a project of Paul's, and two accounts with an amount each.
func (c *centre) withLab(each string) *centre {
	c.t.Helper()
	c.project(lab, "/user/physics/paul")
	for _, p := range []string{grantA, grantB} {
		fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: p, Asset: "USD"})
		c.fund(p, each)
	}
	return c
}

func (c *centre) setPayer(budget string, shares []string, accounts ...string) {
	c.t.Helper()
	var resources []string
	if len(accounts) > 0 {
		resources = []string{cluster}
	}
	fsmtest.Must(c.Operator, project.SetPayer, &pb.SetPayerRequest{Project: lab, Accounts: accounts, Most: budget, Shares: shares, Resources: resources})
}

func (c *centre) allocate(amount string) {
	c.t.Helper()
	fsmtest.Must(c.Operator, billing.GrantAllocation, &pb.GrantAllocationRequest{Project: lab, Amount: amount, Source: physics, EndUnixNanos: c.Position().Time + 100*day})
}

// labJob is a job that the project pays, and that reserves 4.00 for each core.
func labJob(cores uint64, change ...func(*pb.JobSpec)) *pb.JobSpec {
	s := spec(short, append(change, forProject(lab))...)
	s.Payer, s.Size = "", &pb.JobSize{CoreThousandths: 1000 * cores}
	return s
}

// runAll takes the jobs that are ready, and completes each after a time.
func (c *centre) runAll(milliseconds uint64, exit int32) {
	c.t.Helper()
	for taken := c.one.take(8); len(taken) > 0; taken = c.one.take(8) {
		c.Wait(int64(milliseconds) * 1e6)
		for _, run := range taken {
			c.one.mustComplete(run, milliseconds, exit)
		}
	}
}

func (c *centre) expectDocument(reader *fsmtest.Client, id string, lines ...string) {
	c.t.Helper()
	d, err := fsmtest.Ask(reader, ledger.Document, &pb.DocumentRequest{Id: id})
	if err != nil {
		c.t.Fatalf("document %s: %v", id, err)
	}
	for _, line := range lines {
		if !strings.Contains(d.Text, "\n"+line+"\n") {
			c.t.Fatalf("the document lacks the line %q:\n%s", line, d.Text)
		}
	}
}

// verifyFunds checks the counters of jobs, and budgets, allocations and holds.
func (c *centre) verifyFunds() {
	c.t.Helper()
	c.check()
	res, err := fsmtest.Ask(c.Operator, billing.Verify, &pb.VerifyUsageRequest{})
	if err != nil || len(res.Findings) > 0 {
		c.t.Fatalf("usage verify: %v, %v", res.GetFindings(), err)
	}
}

func describeHeld(h *pb.HeldForJobs) string {
	var parts []string
	for _, a := range h.Accounts {
		parts = append(parts, a.Account+" "+a.Amount)
	}
	return strings.Join(parts, ", ")
}

func TestAJobReservesFromSeveralAccountsOfAPayer(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("6.00")
	c.setPayer("", nil, grantA, grantB)
	res := fsmtest.Must(c.paul, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{labJob(2)}})
	if got := describeHeld(res.Held[0]); got != "/account/a 6.00, /account/b 2.00" {
		t.Errorf("the response names %q", got)
	}
	if got := c.show(res.Jobs[0].Id).Payers; !slices.Equal(got, []string{grantA, grantB}) {
		t.Errorf("the job shows the payers %v", got)
	}
	c.verifyFunds()
	c.runAll(3_150_000, 0)
	c.expectMoney(grantA, "0.00 available, 0.00 held")
	c.expectMoney(grantB, "5.00 available, 0.00 held")
	c.verifyFunds()
}

func TestAReceiptCoversEveryAccount(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("6.00")
	c.setPayer("", nil, grantA)
	c.allocate("0.01")
	id := c.submit(c.paul, labJob(1))
	c.runAll(756_000, 0)
	issued := fsmtest.Must(c.Operator, job.Receipt, &pb.JobReceiptRequest{Id: id}).Document
	lines := []string{"captured: 0.84", "from: /account/physics/allocation-1 0.01", "from: /account/a 0.83", "paid: /account/centre 0.84"}
	c.expectDocument(c.Operator, issued, lines...)
	before := c.Hash()
	if again := fsmtest.Must(c.paul, job.Receipt, &pb.JobReceiptRequest{Id: id}).Document; again != issued || c.Hash() != before {
		t.Errorf("asking again gave %s after %s, or changed the state", again, issued)
	}
	if _, err := fsmtest.Ask(c.tomas, ledger.Document, &pb.DocumentRequest{Id: issued}); fault.KindOf(err) != fault.NotFound {
		t.Errorf("an outsider who asks for the receipt gets %v", err)
	}
}

func TestARefusalNamesWhatIsShort(t *testing.T) {
	t.Parallel()
	for name, one := range map[string]struct {
		setUp     func(*centre)
		says, due string
	}{
		"budget": {func(c *centre) { c.setPayer("5", nil, grantA, grantB) },
			"it needs 8.00 USD, but only 5.00 is available; its monthly budget is 5.00 USD, of which 5.00 is left", "3.00"},
		"budget and allocation": {func(c *centre) { c.setPayer("5", nil, grantA, grantB); c.allocate("0.01") },
			"it needs 8.00 USD, but only 5.01 is available; its monthly budget is 5.00 USD, of which 5.00 is left", "2.99"},
		"budget that is as short as the account": {func(c *centre) { c.setPayer("6", nil, grantA) }, "its monthly budget is 6.00 USD", "2.00"},
		"empty account":                          {func(c *centre) { c.setPayer("100", nil, grantA) }, "6.00 is available; its accounts have no more money", "2.00"},
		"one share": {func(c *centre) { c.setPayer("", []string{"20", "80"}, grantA, grantB) },
			"7.50 is available; the account that pays 80 % of each cost has 6.00 USD available", "0.50"},
		"frozen": {func(c *centre) {
			c.setPayer("", nil, grantA, grantB)
			fsmtest.Must(c.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: grantA, Frozen: new(true)})
		}, "an account that pays for it is frozen", "2.00"},
		"ended": {func(c *centre) { c.setPayer("", nil, grantA); c.Wait(second); c.setPayer("", nil) },
			"it needs 8.00 USD, but only 0.00 is available; it has no active allocation or payer", "8.00"},
		"never funded": {func(*centre) {}, "request an allocation, or set a payer", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCentre(t).withLab("6.00")
			c.Clause("/resource", command.View, "/role/people")
			one.setUp(c)
			_, err := submit(c.paul, labJob(2))
			kind := fault.Insufficient
			if one.due == "" {
				kind = fault.Conflict
			}
			expectRefusal(t, err, kind, one.says)
			d := err.(*fault.Fault).Details
			if d["path"] != lab || d["project"] != lab || d["resource"] != cluster || d["due"] != one.due {
				t.Errorf("the details are %v, want %s due", d, one.due)
			}
		})
	}
}

// TestSharesDoNotDrift releases a cent at a time, 100 times for the submission and 100 for the retry.
func TestSharesDoNotDrift(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("10.00")
	c.setPayer("", []string{"56", "44"}, grantA, grantB)
	c.allocate("0.50")
	array := c.submit(c.paul, labJob(1, func(s *pb.JobSpec) { s.Array, s.TimeLimitSeconds, s.Tries = "1-100", 18, 1 })) // 0.02 each
	c.expectMoney(grantA, "9.16 available, 0.84 held")
	c.expectMoney(grantB, "9.34 available, 0.66 held")
	c.runAll(9000, 1)
	c.expectMoney(grantA, "9.72 available, 0.00 held")
	c.expectMoney(grantB, "9.78 available, 0.00 held")

	c.retryTasks(array, 100)
	c.expectMoney(grantA, "8.60 available, 1.12 held")
	c.expectMoney(grantB, "8.90 available, 0.88 held")
	c.verifyFunds()
	c.runAll(9000, 0)
	c.expectMoney(grantA, "9.16 available, 0.00 held")
	c.expectMoney(grantB, "9.34 available, 0.00 held")
	c.verifyFunds()
}

func (c *centre) retryTasks(array string, tasks int) {
	c.t.Helper()
	req := &pb.RetryJobsRequest{}
	for task := 1; task <= tasks; task++ {
		req.Ids = append(req.Ids, fmt.Sprint(array, ":", task))
	}
	fsmtest.Must(c.paul, job.Retry, req)
}

func TestRetriedTasksAreRoundedOnce(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	array := c.submit(c.paul, spec(short, func(s *pb.JobSpec) { s.Array, s.TimeLimitSeconds, s.Tries = "1-20", 10, 1 }))
	c.runAll(8100, 1) // 0.009 each
	c.retryTasks(array, 20)
	c.expectMoney(physics, "9.59 available, 0.23 held")
	c.runAll(8100, 0)
	c.expectMoney(income, "0.36 available, 0.00 held")
	c.expectDocument(c.Operator, fsmtest.Must(c.paul, job.Receipt, &pb.JobReceiptRequest{Id: array}).Document, "captured: 0.36")
	c.mustRefund(array, "", "/account/physics 0.36")
	c.verifyFunds()
}

func TestAJobKeepsTheClassOfItsSubmission(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("100.00")
	c.setPayer("", nil, grantA)
	fsmtest.Must(c.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: cluster, Name: "classes", WithoutPrice: "fail", Revenue: []string{income},
		Metrics: []*pb.UsageMetric{{
			Name: "core", Function: "sum", Per: 3_600_000_000, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "4"}},
			ClassPrices: []*pb.ClassPrice{{Class: "external", Asset: "USD", Amount: "6"}},
		}},
	}})
	fsmtest.Must(c.Operator, job.ChangeQueue, &pb.ChangeQueueRequest{Path: short, Resource: new(cluster), Plan: new("classes")})
	fsmtest.Must(c.Operator, billing.SetClass, &pb.SetClassRequest{Project: lab, Class: "external"})
	quoted, err := fsmtest.Ask(c.paul, job.Quote, &pb.QuoteJobsRequest{Jobs: []*pb.JobSpec{labJob(1)}})
	if err != nil || quoted.Held[0].Amount != "6.00" {
		t.Errorf("the quote is %v, %v", quoted, err)
	}
	c.submit(c.paul, labJob(1, func(s *pb.JobSpec) { s.Array = "1-2" }))
	c.submit(c.paul, spec(short, forProject(lab))) // naming an account does not choose the price
	fsmtest.Must(c.Operator, billing.SetClass, &pb.SetClassRequest{Project: lab, Class: "standard"})
	c.runAll(1_800_000, 0)
	c.expectMoney(grantA, "94.00 available, 0.00 held")
	c.expectMoney(physics, "7.00 available, 0.00 held")
}

// TestTabsOfFormat3CarryOn has a paid and a running job on each kind of reservation when the cluster is upgraded.
func TestTabsOfFormat3CarryOn(t *testing.T) {
	t.Parallel()
	for name, allocated := range map[string]string{"payer": "", "allocation and payer": "1.00"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCentreAt(t, 3).withLab("20.00")
			c.setPayer("12", nil, grantA)
			if allocated != "" {
				c.allocate(allocated)
			}
			paid := c.submit(c.paul, labJob(1))
			c.runAll(1_800_000, 0)
			running := c.submit(c.paul, labJob(1))
			run := c.one.run(running)
			c.Upgrade()
			c.verifyFunds()

			c.Wait(hour)
			c.one.mustComplete(run, 900_000, 1)
			c.tick(hour)
			c.runAll(900_000, 0)
			c.expectMoney(income, "4.00 available, 0.00 held")
			c.expectDocument(c.Operator, fsmtest.Must(c.paul, job.Receipt, &pb.JobReceiptRequest{Id: paid}).Document, "captured: 2.00")
			for _, id := range []string{paid, running} {
				fsmtest.Must(c.Operator, job.Refund, &pb.RefundJobRequest{Id: id, Reason: "outage"})
			}
			c.expectMoney(income, "0.00 available, 0.00 held")
			c.expectMoney(grantA, "20.00 available, 0.00 held")
			c.expectStatement("0.00")
			c.submit(c.paul, labJob(3)) // the whole budget is free again
			c.verifyFunds()
		})
	}
}

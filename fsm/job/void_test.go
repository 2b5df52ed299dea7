package job_test

import (
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (c *centre) void(records ...string) (*pb.VoidUsageResponse, error) {
	return fsmtest.Do(c.Operator, billing.Void, &pb.VoidUsageRequest{Resource: cluster, Ids: records, Reason: "our fault"})
}

func (c *centre) mustVoid(want string, records ...string) {
	c.t.Helper()
	res, err := c.void(records...)
	if got := describeCredits(res.GetCredits()); err != nil || got != want {
		c.t.Fatalf("voiding %v gives %q, %v; want %q", records, got, err, want)
	}
	c.verifyFunds()
}

// firstRun returns the id of the record of a job's first run.
func (c *centre) firstRun(job string) string { return c.show(job).Id + "/1" }

func TestVoidingARunRefundsIt(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("10.00")
	c.setPayer("", nil, grantA)
	id := c.submit(c.paul, labJob(1))
	c.runAll(900_000, 1)
	_, err := c.void(id + "/1")
	expectRefusal(t, err, fault.Conflict, "its job is not paid")
	c.tick(minute)
	c.runAll(1_800_000, 0)

	c.mustVoid("/account/a 1.00", id+"/1")
	c.mustVoid("", id+"/1")
	c.expectStatement("2.00")
	report, err := fsmtest.Ask(c.Operator, billing.Report, &pb.UsageReportRequest{Project: lab, By: []string{"metric"}})
	if err != nil || len(report.Rows) != 1 || !strings.HasPrefix(report.Rows[0].Quantity, "0.5") {
		t.Errorf("the report is %v, %v; want half an hour", report, err)
	}

	c.mustRefund(id, "1.50", "/account/a 1.50")
	c.tick(31 * day) // the job is forgotten, and its record is not
	c.mustVoid("/account/a 0.50", id+"/2")
	c.expectMoney(grantA, "10.00 available, 0.00 held")
}

// TestVoidAndRefundGiveNothingTwice has a fourth job on the reservation, whose money must stay paid.
func TestVoidAndRefundGiveNothingTwice(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("20.00")
	c.setPayer("", nil, grantA)
	ids, _ := submit(c.paul, labJob(1, func(s *pb.JobSpec) { s.Array = "1-3" }), labJob(1))
	c.runAll(900_000, 0)
	array := ids[0]
	c.mustRefund(array+":1", "", "/account/a 1.00")
	c.mustVoid("/account/a 1.00", c.firstRun(array+":1"), c.firstRun(array+":2"))
	_, err := refund(c.Operator, array+":2", "")
	expectRefusal(t, err, fault.Conflict, "nothing left to refund")
	c.mustRefund(array, "0.75", "/account/a 0.75")
	c.mustVoid("/account/a 0.25", c.firstRun(array+":3"))
	_, err = refund(c.Operator, array, "")
	expectRefusal(t, err, fault.Conflict, "nothing left to refund")
	c.expectMoney(income, "1.00 available, 0.00 held")

	fsmtest.Must(c.Operator, billing.Credit, &pb.CreditRequest{Project: lab, Resource: cluster, Amount: "0.40", Reason: "goodwill"})
	c.mustVoid("/account/a 0.60", c.firstRun(ids[1]))
}

func TestVoidedFractionsAddUp(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("10.00")
	c.setPayer("", nil, grantA)
	array := c.submit(c.paul, labJob(1, func(s *pb.JobSpec) { s.Array, s.TimeLimitSeconds = "1-3", 10 }))
	c.runAll(8100, 0) // 0.009 each
	c.mustVoid("", c.firstRun(array+":1"))
	c.mustVoid("/account/a 0.02", c.firstRun(array+":2"), c.firstRun(array+":3"))
}

func TestVoidingARunLowersAMaximum(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("10.00")
	c.setPayer("", nil, grantA)
	fsmtest.Must(c.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: cluster, Name: "basic", WithoutPrice: "fail", Revenue: []string{income},
		Metrics: []*pb.UsageMetric{
			{Name: "core", Function: "sum", Per: 3_600_000_000, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "4"}}},
			{Name: "longest", Function: "max", Terms: []*pb.UsageTerm{{Factor: 1, Measures: []string{"core"}}}},
		},
	}})
	c.tick(day)
	c.submit(c.paul, labJob(1))
	c.runAll(900_000, 0)
	long := c.submit(c.paul, labJob(1))
	c.runAll(1_800_000, 0)
	c.mustVoid("/account/a 2.00", c.firstRun(long)) // usage verify compares the totals
}

func TestARunOfFormat3PointsToJobRefund(t *testing.T) {
	t.Parallel()
	c := newCentreAt(t, 3).withLab("10.00")
	c.setPayer("", nil, grantA)
	id := c.submit(c.paul, labJob(1))
	c.runAll(900_000, 0)
	c.Upgrade()
	_, err := c.void(id + "/1")
	expectRefusal(t, err, fault.Conflict, "acquired job refund "+id)
}

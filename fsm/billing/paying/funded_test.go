package paying

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

func (c *course) wantFunded(reason, available string, records ...*pb.UsageRecord) {
	c.t.Helper()
	c.wantReason(reason, func() error { return c.submitFunded(records...) })
	if got := c.available(); got != available {
		c.t.Fatalf("%s is available, want %s", got, available)
	}
}

func (c *course) submitUnfunded(r *pb.UsageRecord) {
	fsmtest.Must(c.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{r}})
}

func TestFundedCallFailsWithAnyOfItsRecords(t *testing.T) {
	c := newCourse(t)
	for reason, spoil := range map[string]func(*pb.UsageRecord){
		"refused":    func(r *pb.UsageRecord) { r.Instance = "" },
		"no-project": func(r *pb.UsageRecord) { r.Project = "/project/none" },
		"no-plan":    func(r *pb.UsageRecord) { r.Plan = "gold" },
		"no-metric":  func(r *pb.UsageRecord) { r.Measures[0].Name = "tokens" },
		"digits":     func(r *pb.UsageRecord) { r.Measures[0].Quantity = "0.5" },
		"future":     func(r *pb.UsageRecord) { r.EndUnixNanos += 2 * calendar.Day },
		"late":       func(r *pb.UsageRecord) { r.EndUnixNanos -= 40 * calendar.Day },
		"funds":      func(r *pb.UsageRecord) { r.Project = solo },
	} {
		bad := c.record("", "1")
		spoil(bad)
		c.wantFunded(reason, "150.00", c.record("", "1"), bad)
	}
}

func TestFundedDuplicateSucceedsOnlyIfPaid(t *testing.T) {
	c := newCourse(t)
	paid := c.record(student, "10")
	paid.EndUnixNanos += 123_456
	c.wantFunded("", "109.93", paid, paid)

	unpaid := c.record(student, "10")
	c.submitUnfunded(unpaid)
	c.wantFunded("", "69.86", unpaid)
	c.wantFunded("", "69.86", unpaid)

	unaffordable := c.record(student, "100")
	c.submitUnfunded(unaffordable)
	c.wantFunded("funds", "69.86", unaffordable)

	// Neither that debt nor leaving the project fails a retry.
	c.leave()
	c.wantFunded("", "69.86", paid)

	differing := c.record(student, "1")
	differing.Id = paid.Id
	c.wantFunded("duplicate", "69.86", differing)

	history := c.record("", "1")
	fsmtest.Must(c.Operator, billing.Import, &pb.ImportUsageRequest{Records: []*pb.UsageRecord{history}})
	c.wantFunded("duplicate", "69.86", history)

	fsmtest.Must(c.Operator, billing.Void, &pb.VoidUsageRequest{Resource: calls, Ids: []string{paid.Id, unaffordable.Id}, Reason: "wrong"})
	c.wantFunded("duplicate", "109.93", paid)
}

func TestFundedRecordsThatNeedNoMember(t *testing.T) {
	c := newCourse(t)
	c.wantFunded("", "109.93", c.record(student, "10"))
	c.setCap("0")
	c.leave()
	c.wantFunded("", "150.00", c.record(student, "-10"))
	c.wantFunded("", "69.86", c.record("app:42", "10"), c.record("/user/nobody", "10"))
	fsmtest.Must(c.Operator, project.Change, &pb.ChangeProjectRequest{Path: lab, Manager: student})
	c.wantFunded("", "29.79", c.record(student, "10"))
}

func TestFundedRecordsThatAddNoCostYet(t *testing.T) {
	c := newCourse(t)
	c.withdraw(150 * dollar)
	start := c.record("", "1")
	start.Resource, start.Measures[0].Name = machine, "level"
	c.wantFunded("funds", "0.00", start)

	peak, lower := c.record("", "5"), c.record("", "4")
	peak.Measures[0].Name, lower.Measures[0].Name = "peak", "peak"
	c.submitUnfunded(peak)
	c.wantFunded("funds", "0.00", lower)
}

func TestFundedDuplicateThatWasWrittenOff(t *testing.T) {
	c := newCourse(t)
	unaffordable := c.record(student, "100")
	c.submitUnfunded(unaffordable)
	fsmtest.Must(c.Operator, billing.WriteOff, &pb.WriteOffRequest{Project: team, Resource: calls, MonthUnixNanos: march.nanos(), Reason: "hopeless"})
	c.wantFunded("duplicate", "0.00", unaffordable)
}

func TestFundedRecordBelowACentNeedsSomeMoney(t *testing.T) {
	c := newCourse(t)
	fsmtest.Must(c.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: calls, Name: "cheap", WithoutPrice: "fail", Revenue: []string{accountPath(incomeIn("USD"))},
		Metrics: []*pb.UsageMetric{{Name: "amount", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.001"}}}},
	}})
	first, second := c.record(student, "1"), c.record(student, "1")
	first.Plan, second.Plan = "cheap", "cheap"
	c.wantFunded("", "150.00", first)
	c.withdraw(150 * dollar)
	c.wantFunded("funds", "0.00", second)
}

package billing_test

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// workOf returns the units of work that a query takes.
func (e *estate) workOf(query *command.Definition, req proto.Message) (work int64) {
	e.t.Helper()
	e.View(func(v *command.ReadView) {
		v.Caller, v.View = command.Caller{Principal: command.System}, v.CountingWork()
		if _, err := query.Ask(v, req); err != nil {
			e.t.Fatalf("%s: %v", query.Name, err)
		}
		work = kv.MeterOf(v.View).Used()
	})
	return work
}

// submitRuns gives each run an instance of its own.
func (e *estate) submitRuns(runs, users int) {
	req := &pb.SubmitUsageRequest{}
	first := e.run(0, "", physics, 1)
	for i := range runs {
		e.sent++
		r := proto.CloneOf(first)
		r.Id, r.Instance, r.Consumer = fmt.Sprint(e.sent, "-1"), fmt.Sprint(e.sent), fmt.Sprint("user", i%users)
		req.Records = append(req.Records, r)
	}
	fsmtest.Must(e.cloud, billing.Submit, req)
}

func TestWorkDoesNotGrowWithJobs(t *testing.T) {
	t.Parallel()
	few, many := withSlurm(newEstate(t)), withSlurm(newEstate(t))
	few.submitRuns(70, 5) // the first 64 instances have sums of their own
	many.submitRuns(700, 5)
	compare := func(query *command.Definition, req proto.Message) {
		less, more := few.workOf(query, req), many.workOf(query, req)
		if more > less*11/10 {
			t.Errorf("%s %v takes %d units with 70 jobs, and %d with 700", query.Name, req, less, more)
		}
	}
	for _, by := range [][]string{{"project"}, {"consumer"}, {"day"}, {"day", "consumer"}} {
		compare(billing.Report.Definition, &pb.UsageReportRequest{By: by, Count: true})
	}
	compare(billing.Statement.Definition, &pb.UsageStatementRequest{Project: physics})
}

func TestPageSkipsOtherMonths(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	for range 20 {
		e.submitRuns(20, 20)
		e.Wait(31 * 24 * hour)
		e.wait(1)
	}
	req := &pb.UsageReportRequest{By: []string{"month", "consumer"}, FromUnixNanos: monthStart("2026-03"), UntilUnixNanos: monthStart("2028-01"), Limit: 1000}
	whole := e.workOf(billing.Report.Definition, req)
	req.Limit = 205
	req.Cursor = ask(e, e.Operator, billing.Report, req).Cursor
	req.Limit = 10
	if page := e.workOf(billing.Report.Definition, req); page > whole/4 {
		t.Errorf("10 rows take %d units, and all 400 take %d", page, whole)
	}
}

func TestCountWithSeveralMetrics(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 4)
	mixed := storePlan("0.05", "1")
	mixed.Name = "mixed"
	mixed.Metrics = append(mixed.Metrics, hpcPlan("1").Metrics[0])
	e.put(mixed)
	e.at("2026-03-20T00:00:00Z")
	e.wantSubmit("counted, counted", "store 2026-03-10T10:00:00Z plan=mixed gib=2 calls=1000 billing=3", "store 2026-03-10T11:00:00Z plan=mixed gib=4 billing=7")
	want := ask(e, e.Operator, billing.Report, &pb.UsageReportRequest{}).Rows[0].Amount
	e.Upgrade()
	e.wait(1)
	for _, by := range []string{"project", "consumer", "day"} {
		rows := ask(e, e.Operator, billing.Report, &pb.UsageReportRequest{By: []string{by}, Count: true}).Rows
		if len(rows) != 1 || rows[0].Records != 2 || rows[0].Amount != want {
			t.Errorf("by %s: got %v, want one row with 2 records for %s", by, rows, want)
		}
	}
}

func TestUsageThatExpiredBeforeTheUpgradeHasNoCount(t *testing.T) {
	t.Parallel()
	e := withSlurm(estateAt(t, 4))
	e.submitRuns(3, 1)
	e.expireRecords()
	e.Upgrade()
	e.submitRuns(2, 2)
	req := &pb.UsageReportRequest{By: []string{"consumer"}, Count: true, FromUnixNanos: monthStart("2026-03"), UntilUnixNanos: monthStart("2030-01")}
	got := ""
	for _, r := range ask(e, e.Operator, billing.Report, req).Rows {
		got += fmt.Sprintln(r.Consumer, r.Quantity, r.Records)
	}
	wantText(t, "the report", got, "user0 4 0\nuser1 1 1\n")
	wantText(t, "the shares", e.sharesOfMarch(), "user0 3.00\n")
}

func (e *estate) sharesOfMarch() (text string) {
	res := ask(e, e.Operator, billing.Statement, &pb.UsageStatementRequest{Project: physics, MonthUnixNanos: monthStart("2026-03")})
	for _, share := range res.Assets[0].ByPerson {
		text += fmt.Sprintln(share.Name, share.Amount)
	}
	return text
}

func TestSharesOfClosedMonthSurviveCorrections(t *testing.T) {
	t.Parallel()
	e := withSlurm(estateAt(t, 4))
	queued := e.run(6, "di", physics, 32)
	queued.Instance = "/queue/a"
	e.connect(e.run(1, "bo", physics, 1), e.run(2, "bo", physics, 2), e.run(3, "cy", physics, 4), e.run(4, "cy", physics, 8), e.run(5, "ed", chemistry, 16), queued)
	e.at("2026-04-10T00:00:00Z")
	for i, step := range []func(){
		func() { e.move("1", chemistry) },
		func() { e.Upgrade() },
		func() { e.move("3", chemistry) },
		func() { e.move("5", physics) },
	} {
		step()
		e.wait(2)
		wantText(t, fmt.Sprint("the shares after step ", i), e.sharesOfMarch(), " 32.00\nbo 3.00\ncy 12.00\n")
	}
}

func TestReportByPersonKeepsNamesakesApart(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	e.Principal("/user/di")
	e.Principal("/user/bo")
	fsmtest.Must(e.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: "/user/di", Name: "di"})
	e.connect(e.run(1, "/user/di", physics, 1), e.run(2, "di", physics, 2), e.run(3, "/user/bo", physics, 4), e.run(4, "guest", physics, 8))
	e.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/user/di", Name: "diana"}}})
	e.Remove("/user/bo")
	e.Principal("/user/di")
	e.Principal("/user/bo")
	e.connect(e.run(5, "/user/di", physics, 16), e.run(6, "/user/bo", physics, 32))
	persons := func(c *fsmtest.Client) (text string) {
		rows, err := e.report(c, &pb.UsageReportRequest{Project: physics, By: []string{"person"}, Count: true, Limit: 2})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range rows {
			text += fmt.Sprintln(r.Consumer, r.Quantity, r.Records)
		}
		return text
	}
	wantText(t, "the persons", persons(e.Operator), "/user/bo 32 1\n/user/bo (removed) 4 1\n/user/di 16 1\n/user/diana 3 2\nguest (as reported) 8 1\n")
	member := e.join(physics, "/user/cy")
	wantText(t, "the persons without View", persons(member), "/user/bo (as reported) 36 2\n/user/di (as reported) 17 2\ndi (as reported) 2 1\nguest (as reported) 8 1\n")
	_, err := e.report(e.Operator, &pb.UsageReportRequest{By: []string{"person", "instance"}})
	wantFault(t, err, fault.Invalid, "both person and instance")
}

func TestQueryStopsWhenItsCallerLeaves(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	e.submitRuns(1000, 1)
	for query, req := range map[*command.Definition]proto.Message{
		billing.Report.Definition: &pb.UsageReportRequest{By: []string{"instance"}},
		billing.Verify.Definition: &pb.VerifyUsageRequest{},
	} {
		e.View(func(v *command.ReadView) {
			polls := 0
			v.Caller = command.Caller{Principal: command.System}
			v.Cancelled = func() bool {
				polls++
				return polls >= 2
			}
			_, err := fsm.Ask(v, command.Query[proto.Message, proto.Message]{Definition: query}, req)
			wantFault(t, err, fault.Unavailable, "was stopped")
			if polls != 2 {
				t.Errorf("%s checked for its caller %d times, want 2", query.Name, polls)
			}
		})
	}
}

package billing_test

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// countsBy returns the names, quantity and records of each row.
func (e *estate) countsBy(c *fsmtest.Client, req *pb.UsageReportRequest) (text string) {
	e.t.Helper()
	req.Count = true
	rows, err := e.report(c, req)
	if err != nil {
		e.t.Fatalf("%v: %v", req, err)
	}
	for _, r := range rows {
		text += fmt.Sprintln(r.Project+r.Consumer+r.Instance, r.Quantity, r.Records)
	}
	return text
}

func TestLaterPageReadsNoSums(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	e.submitRuns(300, 300)
	req := &pb.UsageReportRequest{By: []string{"person"}}
	first := e.workOf(billing.Report.Definition, req)
	req.Cursor = ask(e, e.Operator, billing.Report, req).Cursor
	if second := e.workOf(billing.Report.Definition, req); second > first/50 {
		t.Errorf("the first page takes %d units, and the second %d", first, second)
	}
}

func TestLaterPageIsCurrentAndPrivate(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	member := e.join(physics, "/user/cy")
	e.connect(e.run(1, "a", chemistry, 1), e.run(2, "b", chemistry, 2))
	req := &pb.UsageReportRequest{Project: chemistry, By: []string{"consumer"}, Count: true, Limit: 1}
	req.Cursor = ask(e, e.Operator, billing.Report, req).Cursor
	_, err := e.report(member, req)
	wantFault(t, err, fault.NotFound, chemistry)
	e.connect(e.run(3, "b", chemistry, 4))
	wantText(t, "the second page", e.countsBy(e.Operator, req), "b 6 2\n")
}

func TestReportWithMoreRowsThanAreReadAhead(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	wide := hpcPlan("0.0001")
	wide.Name, wide.Metrics = "wide", nil
	record := e.run(0, "", physics, 1)
	record.Plan, record.Measures = "wide", nil
	const metrics, users = 11, 1000
	for i := range metrics {
		metric := hpcPlan("0.0001").Metrics[0]
		metric.Name = fmt.Sprint("m", i)
		wide.Metrics = append(wide.Metrics, metric)
		record.Measures = append(record.Measures, &pb.UsageMeasure{Name: metric.Name, Quantity: fmt.Sprint(i)})
	}
	e.put(wide)
	req := &pb.SubmitUsageRequest{}
	for i := range users {
		record.Id, record.Consumer = fmt.Sprint(i+1, "-1"), fmt.Sprintf("%04d", i)
		req.Records = append(req.Records, proto.CloneOf(record))
		if len(req.Records) == 200 {
			fsmtest.Must(e.cloud, billing.Submit, req)
			req.Records = nil
		}
	}
	rows, err := e.report(e.Operator, &pb.UsageReportRequest{By: []string{"consumer", "metric"}, Limit: 700})
	if err != nil || len(rows) != metrics*users {
		t.Fatalf("got %d rows and %v, want %d", len(rows), err, metrics*users)
	}
	for i, r := range rows {
		if r.Consumer != fmt.Sprintf("%04d", i/metrics) || r.Metric != "m"+r.Quantity {
			t.Fatalf("row %d is %v", i, r)
		}
	}
}

func TestReportOfManySubprojectsLeavesOutTheirNeighbours(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	e.connect(e.run(100, "bo", chemistry, 100))
	for i := range 20 {
		sub := fmt.Sprint(physics, "/", i)
		e.project(sub)
		e.connect(e.run(i+1, "bo", sub, 1))
	}
	wantText(t, "the report", e.countsBy(e.Operator, &pb.UsageReportRequest{Project: physics}), " 20 20\n")
}

func TestReportByInstanceBeyondTheSummedPlaces(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	for _, step := range []struct {
		added, rows int
		records     uint64
	}{{64, 64, 1}, {1, 65, 0}, {5, 70, 0}} {
		e.submitRuns(step.added, 1)
		rows := ask(e, e.Operator, billing.Report, &pb.UsageReportRequest{By: []string{"instance"}, Count: true}).Rows
		if len(rows) != step.rows {
			t.Fatalf("got %d rows, want %d", len(rows), step.rows)
		}
		for _, r := range rows {
			if r.Quantity != "1" || r.Records != step.records {
				t.Fatalf("with %d instances: got %v, want a quantity of 1 and %d records", step.rows, r, step.records)
			}
		}
	}
	wantText(t, "the total", e.countsBy(e.Operator, &pb.UsageReportRequest{}), " 70 70\n")
	e.verify()
}

func TestReportIsExactForQuantitiesOfAnySize(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	sevenths := hpcPlan("0.03")
	sevenths.Name, sevenths.Metrics[0].Per = "sevenths", 7
	e.put(sevenths)
	draw := rand.New(rand.NewPCG(1, 1))
	want := new(big.Rat)
	for i := range 200 {
		quantity := big.NewInt(draw.Int64N(1000) - 300)
		quantity.Lsh(quantity, uint(i*2/5))
		r := e.run(i+1, "bo", physics, 0)
		r.Instance, r.Measures[0].Quantity = fmt.Sprint(i%20), quantity.String()
		cost := new(big.Rat).SetInt(quantity)
		if draw.IntN(2) == 0 {
			r.Plan = "sevenths"
			cost.Mul(cost, big.NewRat(3, 700))
		}
		res := fsmtest.Must(e.Operator, billing.Import, &pb.ImportUsageRequest{Records: []*pb.UsageRecord{r}})
		want.Add(want, cost)
		got := ask(e, e.Operator, billing.Report, &pb.UsageReportRequest{}).Rows[0].Amount
		if got != schema.FormatDecimal(want) {
			t.Fatalf("after %s (%v): got %s, want %s", quantity, res, got, schema.FormatDecimal(want))
		}
	}
}

func TestImportedHistoryFindsUsersWhoAreCreatedLater(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	want := func(when, text string) {
		t.Helper()
		wantText(t, when, e.countsBy(e.Operator, &pb.UsageReportRequest{By: []string{"person"}}), text)
	}
	fsmtest.Must(e.Operator, billing.Import, &pb.ImportUsageRequest{Records: []*pb.UsageRecord{e.run(1, "di", physics, 1)}})
	want("without a user", "di (as reported) 1 1\n")

	e.Principal("/user/diana")
	fsmtest.Must(e.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: "/user/diana", Name: "di"})
	want("before her first job", "/user/diana 1 1\n")
	e.connect(e.run(2, "di", physics, 2))
	want("after her first job", "/user/diana 3 2\n")

	e.Wait(hour)
	e.Remove("/user/diana")
	e.connect(e.run(3, "di", physics, 4))
	e.Principal("/user/dirk")
	fsmtest.Must(e.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: "/user/dirk", Name: "di"})
	e.connect(e.run(4, "di", physics, 8))
	const afterReuse = "/user/diana (removed) 3 2\n/user/dirk 8 1\ndi (as reported) 4 1\n"
	want("after the login was reused", afterReuse)
	e.move("1", chemistry)
	want("after a move", afterReuse)
	e.verify()
}

func TestReportFollowsTheTariffsOfEachBill(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	classes := hpcPlan("1")
	classes.Name, classes.Metrics[0].ClassPrices = "classes", []*pb.ClassPrice{{Class: "external", Asset: "USD", Amount: "3"}}
	e.put(classes)
	const unfunded = "/project/unfunded"
	e.project(unfunded)
	for i, step := range []struct{ project, class, want string }{
		{physics, "standard", "1"},
		{chemistry, "external", "4"},
		{unfunded, "external", "7"},
		{physics, "external", "10"},
	} {
		fsmtest.Must(e.Operator, billing.SetClass, &pb.SetClassRequest{Project: step.project, Class: step.class})
		e.wait(1)
		r := e.run(i+1, "bo", step.project, 1)
		r.Plan = classes.Name
		fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{r}})
		rows := ask(e, e.Operator, billing.Report, &pb.UsageReportRequest{By: []string{"person"}}).Rows
		wantText(t, fmt.Sprint("the amount after step ", i), rows[0].Amount, step.want)
	}
	e.verify()
}

func TestFreeJobWithAnUnpricedMetricCountsOnce(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	gpus := hpcPlan("1")
	gpus.Name = "gpus"
	gpus.Metrics = append(gpus.Metrics, &pb.UsageMetric{Name: "accelerators", Function: "sum"})
	e.put(gpus)
	const unfunded = "/project/unfunded"
	e.project(unfunded)
	for used, want := range []string{" 0 0\n 5 1\n", "  2\n"} {
		r := e.run(used+1, "bo", unfunded, 5)
		r.Plan = gpus.Name
		r.Measures = append(r.Measures, &pb.UsageMeasure{Name: "accelerators", Quantity: fmt.Sprint(used)})
		fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{r}})
		wantText(t, "the rows", e.countsBy(e.Operator, &pb.UsageReportRequest{}), want)
	}
}

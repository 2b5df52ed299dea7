package billing_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/statement"
)

// rechargesClient passes the calls of a client to the estate.
type rechargesClient struct {
	pb.UsageClient
	e *estate
}

func (u rechargesClient) Recharges(_ context.Context, req *pb.RechargesRequest, _ ...grpc.CallOption) (*pb.RechargesResponse, error) {
	res, err := fsmtest.Ask(u.e.Operator, billing.Recharges, req)
	return proto.CloneOf(res), err
}

// monthFromMarch counts from March 2026, in which an estate begins.
func monthFromMarch(n int) time.Time { return instant("2026-03-01T00:00:00Z").UTC().AddDate(0, n, 0) }

// rechargesIn returns the report that the command line prints. last may be zero.
func (e *estate) rechargesIn(req *pb.RechargesRequest, first, last time.Time, byProject bool) *pb.RechargesResponse {
	e.t.Helper()
	req.MonthUnixNanos = first.UnixNano()
	months, err := statement.FetchRechargesByMonth(context.Background(), rechargesClient{e: e}, req, last, byProject)
	if err != nil {
		e.t.Fatalf("%v until %s: %v", req, last, err)
	}
	return statement.JoinRecharges(req, months, byProject)
}

// runRandomYear has a grant that runs out, a budget that leaves debts, a subproject, a maximum, refunds, a
// month without usage and one with several pages. It returns the cents that each consumer's jobs cost.
func (e *estate) runRandomYear(draw *rand.Rand) (costs map[string]int) {
	e.put(hpcPlan("0.01"))
	grant := grantOf("333.33", "03-01", "04-01")
	grant.EndUnixNanos = monthFromMarch(12).UnixNano()
	e.grant(grant)
	e.pays(physics, "55.55", "/account/physics")
	e.project(physics + "/lab")
	e.join(physics, "/user/bo", "/user/cy")
	costs = make(map[string]int)
	idle, busy, job := draw.IntN(6), 6+draw.IntN(6), 0
	for n := range 12 {
		if n == idle {
			continue
		}
		month, jobs := monthFromMarch(n), 1+draw.IntN(60)
		if n == busy {
			jobs = 900
		}
		e.at(month.AddDate(0, 0, 20).Format(time.RFC3339))
		e.wantSubmit("counted", "store "+month.AddDate(0, 0, 9).Format(time.RFC3339)+" gib=2 calls=0")
		req, refunded := &pb.SubmitUsageRequest{}, job+1+draw.IntN(jobs)
		for range jobs {
			job++
			consumer, cents := []string{"/user/bo", "/user/cy", "guest", ""}[draw.IntN(4)], 20+draw.IntN(300)
			r := e.run(job, consumer, []string{physics, physics + "/lab"}[draw.IntN(2)], cents)
			r.EndUnixNanos = month.AddDate(0, 0, 8).UnixNano() + draw.Int64N(4*24)*hour
			r.StartUnixNanos = r.EndUnixNanos - draw.Int64N(50)*hour
			req.Records = append(req.Records, r)
			if job != refunded {
				costs[consumer] += cents
			}
		}
		fsmtest.Must(e.cloud, billing.Submit, req)
		e.wait(2)
		if _, err := e.refund(fmt.Sprint(refunded)); err != nil {
			e.t.Fatalf("refund job %d: %v", refunded, err)
		}
	}
	return costs
}

func TestRandomYearByPersonAddsUpToItsMonths(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	first, last := monthFromMarch(0), monthFromMarch(11)
	account := func(r *pb.Recharge) string { return fmt.Sprintln(r.Account, r.Allocation, r.Project, r.Resource) }
	wholeRow := func(r *pb.Recharge) string { return fmt.Sprintln(r.Person, r.Reason, account(r)) }
	for seed := range uint64(4) {
		e := withCluster(centre(t))
		costs := e.runRandomYear(rand.New(rand.NewPCG(seed, 1)))
		e.rename("/user/bo", "bob")
		wantEqual := func(what string, want, got map[string]int) {
			t.Helper()
			if diff := cmp.Diff(want, got); diff != "" || len(want) == 0 {
				t.Fatalf("seed %d, %s: got %d sums (-want +got):\n%s", seed, what, len(got), diff)
			}
		}
		for _, allocation := range []string{"", "1"} {
			report := func(by string, first, last time.Time) []*pb.Recharge {
				return e.rechargesIn(&pb.RechargesRequest{Project: physics, By: by, Allocation: allocation}, first, last, seed%2 == 0).Rows
			}
			var people, totals []*pb.Recharge
			for n := range 12 {
				people = append(people, report("person", monthFromMarch(n), time.Time{})...)
				totals = append(totals, report("", monthFromMarch(n), time.Time{})...)
			}
			year := report("person", first, last)
			wantEqual("the year by person and its months", centsBy(people, wholeRow), centsBy(year, wholeRow))
			wantEqual("the year by person and the monthly totals", centsBy(totals, account), centsBy(year, account))
			wantEqual("the year's totals and the monthly ones", centsBy(totals, account), centsBy(report("", first, last), account))
			if sums := centsBy(year, wholeRow); len(sums) != len(year) {
				t.Fatalf("seed %d: got %d rows, want one for each of %d sums", seed, len(year), len(sums))
			}
		}

		// Each of three payers may round a job's share by a cent, but that evens out: 1% is far more.
		year := e.rechargesIn(&pb.RechargesRequest{Project: physics, By: "person"}, first, last, false)
		listed := centsBy(year.Rows, func(r *pb.Recharge) string { return r.Person + r.Reason })
		for consumer, name := range map[string]string{"/user/bo": "/user/bob", "/user/cy": "/user/cy", "guest": "guest", "": "the records name no person"} {
			if got, want := listed[name], costs[consumer]; got < want*99/100 || got > want*101/100 {
				t.Errorf("seed %d: %s has %d cents, want about %d", seed, name, got, want)
			}
		}
		if got := listed["peak usage, or rounding"]; got != 11*240 || year.Month != "2026-03 to 2027-02" || !year.Provisional {
			t.Errorf("seed %d: got %d cents of peak usage in %q, provisional %v; want 2640 in a provisional year", seed, got, year.Month, year.Provisional)
		}
	}
}

func TestRangesListDaysAndPostingsWithTheirMonths(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.spend(10, "03-02")
	e.at("2026-05-20T00:00:00Z")
	e.spend(5, "05-02")
	days := statement.SpendingRows(e.rechargesIn(&pb.RechargesRequest{By: "day"}, monthFromMarch(-1), monthFromMarch(5), false))
	postings := statement.FileRows(e.rechargesIn(&pb.RechargesRequest{Final: true}, monthFromMarch(-1), monthFromMarch(5), false))
	for _, rows := range [][][]string{days, postings} {
		var got []string
		for _, row := range rows[1:] {
			got = append(got, row[0]+" "+row[slices.Index(rows[0], "amount")])
		}
		if want := []string{"2026-03 10.00", "2026-05 5.00"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRangeOfRechargesFindsARemovedProject(t *testing.T) {
	t.Parallel()
	const lab = physics + "/lab"
	e := funded(t)
	e.project(lab)
	e.spend(10, "03-02", "project="+lab)
	e.at("2026-06-20T00:00:00Z")
	e.wait(3)
	fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: lab})
	res := e.rechargesIn(&pb.RechargesRequest{Project: lab, By: "person"}, monthFromMarch(-2), monthFromMarch(2), false)
	if len(res.Rows) != 1 || res.Rows[0].Amount != "10.00" || res.Month != "2026-01 to 2026-05" {
		t.Errorf("got %v, want 10.00 in 2026-01 to 2026-05", res)
	}
	typo := &pb.RechargesRequest{Project: physics + "/typo", MonthUnixNanos: monthFromMarch(0).UnixNano()}
	if _, err := statement.FetchRechargesByMonth(t.Context(), rechargesClient{e: e}, typo, monthFromMarch(2), false); !errors.Is(err, fault.NotFound) {
		t.Errorf("a project that never existed: got %v, want not found", err)
	}
}

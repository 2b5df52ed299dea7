package billing_test

import (
	"context"
	"fmt"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/erasure"
	"acquired/fsm/fsmtest"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/statement"
)

func TestSummaryNamesEachCorrection(t *testing.T) {
	t.Parallel()
	for _, budget := range []string{"1000", "95", "1"} {
		for _, month := range []string{"2026-03", "2026-04"} {
			t.Run(budget+" in "+month, func(t *testing.T) {
				e := withCluster(newEstate(t))
				e.pays(physics, budget, ownAccount)
				e.at("2026-03-10T00:00:00Z")
				e.connect(e.run(99, "ada", physics, 10), e.run(100, "ada", physics, 20), e.run(101, "ada", physics, 60))
				e.spend(10, "03-05", "id=vm-12")
				e.at(month + "-20T00:00:00Z")
				e.correctBusyBills()
				e.wantSummary(month,
					"a hang 99, 100 hpc 2026-03 -30.00", "slow 101 hpc 2026-03 -5.00", "a mistake vm-12 store 2026-03 -10.00",
					"outage - hpc 2026-03 -7.00", "outage - hpc 2026-03 3.00", "!price")
				if month == "2026-04" {
					e.wantSummary(month, "usage was reported late j4 store 2026-03 2.00", "Corrections -47.00")
				}
				fsmtest.Must(e.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: []string{"101"}, Reason: "lost"})
				e.wantSummary(month, "lost 101 hpc 2026-03 -60.00", "a credit lapsed")
			})
		}
	}
}

// correctBusyBills corrects March, each time while other usage waits for its settlement.
func (e *estate) correctBusyBills() {
	for i, req := range []*pb.RefundSlurmJobsRequest{{Jobs: []string{"100", "99"}, Reason: "a hang"}, {Jobs: []string{"101"}, Amount: "5", Reason: "slow"}} {
		e.connect(e.run(200+i, "ada", physics, 15))
		fsmtest.Must(e.Operator, billing.RefundSlurmJobs, req)
	}
	for i, req := range []*pb.CreditRequest{{Amount: "7"}, {Amount: "3", Undo: true}} {
		e.connect(e.run(300+i, "ada", physics, 15))
		req.Project, req.Resource, req.MonthUnixNanos, req.Reason = physics, hpc, midnight("03-01"), "outage"
		fsmtest.Must(e.Operator, billing.Credit, req)
	}
	e.submit("store 2026-03-08T10:00:00Z calls=40000 id=j4")
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true})
	e.void(store, "vm-12")
}

func TestSummaryOfAReassignment(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 6)
	e.spend(40, "03-05")
	e.at("2026-05-01T12:00:00Z")
	e.paysFrom("03-02", grantB)
	fsmtest.Must(e.Operator, billing.Reassign, &pb.ReassignRequest{Project: physics, Resource: store, MonthUnixNanos: midnight("03-01"), Reason: "wrong grant"})
	e.wantSummary("2026-04", "wrong grant store 2026-03 "+grantA+" -40.00", "wrong grant store 2026-03 "+grantB+" 40.00", "!Corrections")
	e.wantSummary("2026-05", "!Corrections")
}

func TestSummaryNamesWhatARestoreHasUndone(t *testing.T) {
	t.Parallel()
	e := withCluster(newEstate(t))
	e.pays(physics, "1000", ownAccount)
	e.at("2026-03-10T00:00:00Z")
	e.connect(e.run(101, "ada", physics, 60))
	e.wait(2)
	backup := e.Save()
	fsmtest.Must(e.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: []string{"101"}, Reason: "lost"})
	e.at("2026-04-05T00:00:00Z")
	e.Restore(backup)
	e.wait(2)
	e.wantSummary("2026-04", "a backup was restored 101 hpc 2026-03 "+ownAccount+" 60.00", "!Corrections")
}

func TestSummaryFromBeforePostingsShowsNoDebt(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 4)
	e.spend(100, "03-05")
	e.at("2026-05-10T00:00:00Z")
	e.creditMarch("10")
	e.finishConversion()
	e.wait(2)
	e.wantSummary("2026-03", "owes nothing", "!Not paid")
	e.wantSummary("2026-05", "an outage store 2026-03 -10.00", "!Not paid", "!to be collected")
}

func TestSummaryOmitsAnErasedName(t *testing.T) {
	t.Parallel()
	for _, format := range []uint32{5, 6} {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			const reason = "asked for by /user/okafor"
			e := withGrants(t, format)
			e.Principal("/user/okafor")
			e.spend(60, "03-05", "id=j1")
			e.spend(60, "03-06")
			e.at("2026-04-10T00:00:00Z")
			fsmtest.Must(e.Operator, billing.Void, &pb.VoidUsageRequest{Resource: store, Ids: []string{"j1"}, Reason: reason})
			e.spend(60, "04-06")
			fsmtest.Must(e.Operator, billing.Credit, &pb.CreditRequest{Project: physics, Resource: store, Amount: "5", Reason: reason})
			e.at("2026-05-10T00:00:00Z")
			e.Upgrade()
			e.wantSummary("2026-04", reason+" j1 store 2026-03 -60.00")

			var id uint64
			e.View(func(v *command.ReadView) { id = tree.Find(v, "/user/okafor").NodeID })
			fsmtest.Must(e.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: id})
			for range 20 {
				e.wait(1)
			}
			e.wantSummary("2026-04", "j1 store 2026-03 -60.00", "store 2026-04 -5.00", "Corrections -65.00", "!/user/okafor", "!already included")
		})
	}
}

// oneMonthOnly is a cluster for which a range of months is too much work.
type oneMonthOnly struct {
	pb.UsageClient
	e *estate
}

func (u oneMonthOnly) Statement(_ context.Context, req *pb.UsageStatementRequest, _ ...grpc.CallOption) (*pb.UsageStatementResponse, error) {
	if req.LastMonthUnixNanos != 0 {
		return nil, fault.Exhausted.New("too much work")
	}
	res, err := fsmtest.Ask(u.e.Operator, billing.Statement, req)
	return proto.CloneOf(res), err
}

func TestSummaryOfALongRangeIsFetchedByMonth(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.pays(physics, "20", ownAccount)
	e.at("2026-04-02T00:00:00Z")
	e.spend(60, "03-05")
	e.spend(30, "04-01")
	whole, err := statement.FetchPosted(t.Context(), oneMonthOnly{e: e}, physics, instant("2026-03-01T00:00:00Z"), instant("2026-06-01T00:00:00Z"))
	if err != nil {
		t.Fatal(err)
	}
	wantText(t, "the summary", fmt.Sprint(statement.Summarize(whole)), fmt.Sprint(e.summaries("2026-03", "2026-06")))
}

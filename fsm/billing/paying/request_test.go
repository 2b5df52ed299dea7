package paying

import (
	"strconv"
	"testing"

	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/fsmtest"
	"acquired/fsm/request"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// Listing a request tries its command, and a grant pays the project's debts. An ordinary approver tries
// those payments too. An operator's list must skip them, and the operator's approval must make them.
func TestRequestedAllocationPaysDebtsOnlyWhenApproved(t *testing.T) {
	c := newCentre(t, system.Format)
	c.Principal("/user/dean", "/role/dean", "/role/cloudadmin")
	c.Clause("/account", command.Spend, "/role/dean")
	dean := command.Caller{Principal: "/user/dean"}
	operator := command.Caller{Principal: "/user/operator", Operator: true}

	small := grantTo(solo, "", april)
	small.Amount = "1"
	fsmtest.Must(c.Operator, billing.GrantAllocation, small)
	grant, err := anypb.New(grantTo(solo, "", april))
	if err != nil {
		t.Fatal(err)
	}
	id := fsmtest.Must(c.ada, request.Make, &pb.MakeRequestRequest{Command: grant, Reason: "more runs"}).Id

	var deanWork, operatorWork [10]int64
	for i := range 10 {
		record := &pb.UsageRecord{
			Id: strconv.Itoa(i), Project: solo, Resource: calls, Plan: "basic", Instance: "a", Consumer: manager,
			EndUnixNanos: c.Position().Time, Measures: []*pb.UsageMeasure{{Name: "amount", Quantity: "10"}},
		}
		fsmtest.Must(c.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{record}})
		c.goTo(firstDay + hours(i+1)*day)
		deanWork[i] = c.measureListWork(dean)
		operatorWork[i] = c.measureListWork(operator)
	}
	deanGrowth := deanWork[9] - deanWork[0]
	operatorGrowth := operatorWork[9] - operatorWork[0]
	if operatorGrowth >= deanGrowth/2 {
		t.Errorf("debts add %d units of work to the operator's list, want less than half of the dean's %d", operatorGrowth, deanGrowth)
	}

	fsmtest.Must(c.Operator, request.Approve, &pb.ApproveRequestRequest{Id: id})
	approved := ask(c, billing.Allocations, &pb.ListAllocationsRequest{Project: solo}).Allocations[1]
	// 100 units cost 400.70, of which the small allocation paid 1.00.
	if approved.Used != "399.70" {
		t.Errorf("the approved allocation paid %s, want 399.70", approved.Used)
	}
}

// measureListWork checks that the caller has one request to decide, and returns the list's units of work.
func (c *centre) measureListWork(caller command.Caller) (work int64) {
	c.View(func(v *command.ReadView) {
		v.Caller = caller
		v.View = v.CountingWork()
		answer, err := request.Requests.Ask(v, &pb.RequestsRequest{})
		list, _ := answer.(*pb.RequestsResponse)
		if len(list.GetRequests()) != 1 || list.Requests[0].ReadOnly {
			c.t.Fatalf("got %v, %v, want one request to decide", list, err)
		}
		work = kv.MeterOf(v.View).Used()
	})
	return work
}

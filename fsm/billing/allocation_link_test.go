package billing_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	"acquired/fsm/notify/notifytest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func carryingOver(req *pb.GrantAllocationRequest) *pb.GrantAllocationRequest {
	req.AtEnd = "carry-over"
	return req
}

func renewing(id string, req *pb.GrantAllocationRequest) *pb.GrantAllocationRequest {
	req.Renews = id
	return req
}

func (e *estate) relink(id, renews string) error {
	_, err := fsmtest.Do(e.Operator, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: id, Renews: renews})
	return err
}

// wantLinks compares each renewed allocation and its renewal: "1>3 2>4".
func (e *estate) wantLinks(want string) {
	e.t.Helper()
	var got []string
	for _, a := range e.allocations() {
		if a.RenewedBy != "" {
			got = append(got, a.Id+">"+a.RenewedBy)
		}
	}
	wantText(e.t, "the links", strings.Join(got, " "), want)
}

func TestAPlainGrantIsLinkedByItsDatesAndAmount(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	type grants = []*pb.GrantAllocationRequest
	first, carried := grantOf("100", "01-01", "06-01"), carryingOver(grantOf("100", "01-01", "06-01"))
	for name, test := range map[string]struct {
		grants grants
		want   string
	}{
		"next period":   {grants{first, grantOf("25", "05-01", "12-01")}, "1>2"},
		"small":         {grants{carried, grantOf("24.99", "06-01", "12-01")}, ""},
		"beside":        {grants{first, grantOf("100", "04-30", "12-01")}, ""},
		"much later":    {grants{first, grantOf("100", "09-01", "12-01")}, ""},
		"awaited":       {grants{carried, grantOf("49", "03-01", "11-01"), grantOf("50", "03-01", "12-01")}, "1>3"},
		"out of order":  {grants{grantOf("100", "06-01", "12-01"), first}, "2>1"},
		"award first":   {grants{carried, grantOf("30", "06-01", "08-01"), grantOf("100", "06-01", "12-01")}, "1>3"},
		"award last":    {grants{carried, grantOf("100", "03-01", "12-01"), grantOf("60", "06-01", "08-01")}, "1>2"},
		"large beside":  {grants{carried, grantOf("100", "02-01", "10-01"), grantOf("110", "06-01", "12-01")}, "1>3"},
		"middle last":   {grants{carried, grantOf("100", "09-01", "12-01"), grantOf("90", "06-01", "09-01")}, "1>3 3>2"},
		"three periods": {grants{carried, grantOf("90", "06-01", "07-01"), grantOf("100", "07-01", "08-01")}, "1>2 2>3"},
		"large first":   {grants{carried, grantOf("300", "06-01", "11-01"), grantOf("100", "06-01", "12-01")}, "1>3"},
		"two awards":    {grants{first, grantOf("40", "01-01", "06-01"), grantOf("45", "06-01", "12-01"), grantOf("90", "06-01", "12-01")}, "1>4 2>3"},
	} {
		for _, format := range []uint32{4, 5} {
			t.Run(fmt.Sprint(name, " at format ", format), func(t *testing.T) {
				e := estateAt(t, format)
				e.account(pool, "1000.00")
				for _, req := range test.grants {
					e.grant(req)
				}
				e.Upgrade()
				e.wantLinks(test.want)
				fsmtest.Must(e.Operator, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: "2", Add: "500"})
				e.wantLinks(test.want)
			})
		}
	}
}

func TestASecondAwardDoesNotSwallowTheCarryOver(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.grant(carryingOver(grantOf("100", "01-01", "04-01")))
	e.grant(grantOf("2", "03-01", "07-01"))
	e.at("2026-04-02T00:00:00Z")
	fsmtest.Must(e.Operator, billing.RenewAllocation, &pb.RenewAllocationRequest{Allocation: "1", Amount: "1"})
	e.wantAllocations("ended 0.00 0.00, active 0.00 2.00, active 0.00 101.00")
	wantFault(t, e.relink("2", "1"), fault.Conflict, "already followed by allocation 3")
	wantFault(t, e.relink("1", "3"), fault.Conflict, "cannot renew its own renewal")
	wantFault(t, e.relink("2", "2"), fault.Invalid, "cannot renew itself")
	wantFault(t, e.relink("2", "3"), fault.Invalid, "must last longer")
	wantFault(t, e.relink("2", "9"), fault.NotFound, "allocation 9 not found")
	wantFault(t, e.relink("2", "last"), fault.Invalid, "must be an allocation id")
	e.verify()
}

func TestACarryOverOfFormat4CanBeCorrected(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 4)
	e.account(pool, "1000.00")
	e.grant(carryingOver(grantOf("100", "01-01", "04-01")))
	e.grant(grantOf("2", "03-01", "07-01"))
	e.grant(grantOf("100", "04-01", "12-01"))
	e.at("2026-04-02T00:00:00Z")
	e.settle()
	e.Upgrade()
	e.wantLinks("1>2")
	fsmtest.Must(e.Operator, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: "2", Renews: "none"})
	fsmtest.Must(e.Operator, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: "3", Renews: "1"})
	e.wantAllocations("ended 0.00 0.00, active 0.00 2.00, active 0.00 200.00")
	e.verify()
}

func TestTheEndIsAnnouncedUnlessThereIsARenewal(t *testing.T) {
	t.Parallel()
	e := centre(t)
	notifytest.Record(e.Machine)
	announced := func() bool {
		return slices.ContainsFunc(notifytest.Events(e.Machine), func(event notify.Event) bool { return event.Type == notify.AllocationEnding })
	}
	e.grant(grantOf("100", "01-01", "04-01"))
	e.grant(renewing("none", grantOf("100", "04-01", "12-01")))
	e.grant(grantOf("100", "04-01", "12-01"))
	e.at("2026-03-25T00:00:00Z")
	e.settle()
	if announced() {
		t.Error("the end of a renewed allocation was announced")
	}
	fsmtest.Must(e.Operator, billing.CancelAllocation, &pb.CancelAllocationRequest{Allocation: "3"})
	if !announced() {
		t.Error("the end was not announced after the renewal was cancelled")
	}
}

func TestTheEndIsAnnouncedIfTheRenewalLeavesAGap(t *testing.T) {
	t.Parallel()
	e := centre(t)
	notifytest.Record(e.Machine)
	e.grant(grantOf("100", "01-01", "04-01"))
	e.grant(grantOf("100", "06-01", "12-01"))
	e.wantLinks("1>2")
	e.at("2026-03-25T00:00:00Z")
	e.settle()
	if !slices.ContainsFunc(notifytest.Events(e.Machine), func(event notify.Event) bool { return event.Type == notify.AllocationEnding }) {
		t.Error("the end was not announced, although two months have no funds")
	}
}

func TestOnlyAnUnrenewedAllocationIsReportedAsEnded(t *testing.T) {
	t.Parallel()
	e := centre(t)
	notifytest.Record(e.Machine)
	e.grant(grantOf("100", "01-01", "04-01"))
	e.grant(renewing("1", grantOf("100", "04-01", "12-01")))
	e.grant(renewing("none", grantOf("5", "01-01", "04-01")))
	fsmtest.Must(e.Operator, billing.CancelAllocation, &pb.CancelAllocationRequest{Allocation: "3"})
	waiting := renewing("none", grantOf("5", "01-01", "04-01"))
	waiting.AtEnd = "carry-over" // so that it is updated again after its end
	e.grant(waiting)
	for _, day := range []string{"04-01", "04-02", "08-01"} {
		e.at("2026-" + day + "T00:00:00Z")
		e.settle()
	}
	var ended []string
	for _, event := range notifytest.Events(e.Machine) {
		if event.Type == notify.AllocationEnded {
			ended = append(ended, event.Detail("allocation"))
		}
	}
	if !slices.Equal(ended, []string{"4"}) {
		t.Errorf("got events for the allocations %v, want one for 4", ended)
	}
}

// TestRandomLinks requires that links form chains, and that all money returns in the end.
func TestRandomLinks(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		e := centre(t)
		granted := 0
		anyID := func() string { return fmt.Sprint(1 + random.IntN(granted+1)) }
		inDays := func(days int) int64 { return e.Position().Time + int64(days)*24*3600e9 }
		for range 60 {
			renews := []string{"", "none", anyID(), anyID()}[random.IntN(4)]
			switch random.IntN(8) { // a refusal is a valid outcome
			case 0, 1:
				_, _ = fsmtest.Do(e.Operator, billing.GrantAllocation, &pb.GrantAllocationRequest{
					Project: physics, Source: pool, Amount: fmt.Sprint(1 + random.IntN(20)), AtEnd: "carry-over", Renews: renews, EndUnixNanos: inDays(1 + random.IntN(30)),
				})
			case 2, 3, 4:
				_ = e.relink(anyID(), renews)
			case 5:
				_, _ = fsmtest.Do(e.Operator, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: anyID(), EndUnixNanos: inDays(1 + random.IntN(30))})
			case 6:
				_, _ = fsmtest.Do(e.Operator, billing.CancelAllocation, &pb.CancelAllocationRequest{Allocation: anyID()})
			default:
				e.Wait(inDays(10) - inDays(0))
			}
			all := e.allocations()
			granted = len(all)
			predecessors, renewed := make(map[string]string), make(map[string]bool)
			for _, a := range all {
				predecessors[a.Id] = a.Renews
				for id := a.Renews; id != ""; id = predecessors[id] {
					if id == a.Id {
						t.Fatalf("seed %d: allocation %s renews itself: %v", seed, id, predecessors)
					}
				}
				if a.Renews != "" && a.State != "cancelled" {
					if renewed[a.Renews] {
						t.Fatalf("seed %d: allocation %s has two renewals", seed, a.Renews)
					}
					renewed[a.Renews] = true
				}
			}
		}
		e.at("2028-01-01T00:00:00Z")
		e.settle()
		e.wantBalance(pool, "1000.00")
		e.verify()
	}
}

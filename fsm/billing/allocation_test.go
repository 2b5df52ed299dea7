package billing_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/project"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const pool = "/account/pool"

// centre is an estate without a payer, with 1000.00 in a pool, where a thousand calls cost 0.05.
func centre(t *testing.T) *estate {
	t.Helper()
	e := newEstate(t)
	e.account(pool, "1000.00")
	return e
}

func midnight(day string) int64 { return instant("2026-" + day + "T00:00:00Z").UnixNano() }

func grantOf(amount, start, end string) *pb.GrantAllocationRequest {
	return &pb.GrantAllocationRequest{Project: physics, Amount: amount, Source: pool, StartUnixNanos: midnight(start), EndUnixNanos: midnight(end)}
}

func (e *estate) grant(req *pb.GrantAllocationRequest) {
	e.t.Helper()
	fsmtest.Must(e.Operator, billing.GrantAllocation, req)
}

// spend reports and settles usage that costs whole dollars.
func (e *estate) spend(dollars int, day string, more ...string) {
	e.t.Helper()
	e.wantSubmit("counted", fmt.Sprintf("store 2026-%sT10:00:00Z calls=%d %s", day, dollars*20_000, strings.Join(more, " ")))
	e.settle()
}

func (e *estate) allocations() (all []*pb.ProjectAllocation) {
	e.t.Helper()
	for req := (&pb.ListAllocationsRequest{Limit: 2}); ; {
		res, err := fsmtest.Ask(e.Operator, billing.Allocations, req)
		if err != nil {
			e.t.Fatalf("allocations: %v", err)
		}
		if all, req.Cursor = append(all, res.Allocations...), res.Cursor; res.Cursor == "" {
			return all
		}
	}
}

// wantAllocations compares the state, used and left of each: "active 1.00 9.00, ended 2.00 0.00".
func (e *estate) wantAllocations(want string) {
	e.t.Helper()
	var got []string
	for _, a := range e.allocations() {
		got = append(got, a.State+" "+a.Used+" "+a.Left)
	}
	wantText(e.t, "the allocations", strings.Join(got, ", "), want)
}

func TestAllocationsPayInTheOrderOfTheirEnds(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.grant(grantOf("10", "03-01", "12-01"))
	e.grant(grantOf("10", "03-01", "06-01"))
	e.grant(grantOf("10", "03-20", "04-01"))
	e.pays(physics, "3", "/account/physics")
	e.spend(12, "03-02")
	e.wantAllocations("active 2.00 8.00, active 10.00 0.00, pending 0.00 10.00")
	e.spend(13, "03-02", "id=large")
	e.wantBill("2026-03", "25.00", "23.00") // the budget limits only the payer
	e.void(store, "large")
	e.wantAllocations("active 2.00 8.00, active 10.00 0.00, pending 0.00 10.00")
	e.wantBalance("/account/physics", "1000.00")
}

func TestLateUsageIsPaidByTheAllocationOfItsTime(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.grant(grantOf("10", "03-01", "03-10"))
	e.grant(grantOf("10", "03-10", "03-20"))
	e.spend(1, "03-02")
	e.at("2026-03-15T12:00:00Z")
	e.wantBalance(pool, "989.00")
	e.spend(2, "03-15")
	e.spend(3, "03-09", "id=late")
	e.wantAllocations("ended 4.00 0.00, active 2.00 8.00")
	e.wantBalance(pool, "986.00")
	e.spend(1, "03-14")
	e.void(store, "late")
	e.wantAllocations("ended 1.00 0.00, active 3.00 7.00")
	e.wantBalance(pool, "989.00")

	e.at("2026-04-10T12:00:00Z") // a run that began in time, and a record of a closed month
	run := e.record("store 2026-04-01T10:00:00Z calls=20000")
	run.StartUnixNanos = midnight("03-19")
	fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{run}, OnlyIfFunded: true})
	e.wantSubmit("failed late", "store 2026-03-05T10:00:00Z calls=40000")
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true})
	e.spend(5, "04-10") // stays due, and is not free
	e.wantAllocations("ended 3.00 0.00, ended 4.00 0.00")
	wantText(t, "due", e.bills("2026-04")[0].Due, "5.00")
	e.verify()
}

func TestAGaugeAndAMaxAreSplitBetweenAllocations(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.grant(grantOf("100", "03-01", "03-11"))
	e.grant(grantOf("100", "03-11", "12-01"))
	e.at("2026-03-16T00:00:00Z")
	e.submit("vm 2026-03-01T00:00:00Z gib=1", "vm 2026-03-15T00:00:00Z gib=0", "store 2026-03-12T00:00:00Z gib=15", "store 2026-03-05T00:00:00Z gib=10")
	e.settle()
	e.wantAllocations("ended 14.40 0.00, active 6.96 93.04")
}

func TestCarryOver(t *testing.T) {
	t.Parallel()
	e := centre(t)
	first, second := grantOf("10", "03-01", "03-10"), grantOf("5", "03-10", "04-01")
	first.AtEnd, second.AtEnd = "carry-over", "carry-over"
	e.grant(first)
	e.at("2026-03-11T00:00:00Z")
	e.wantAllocations("ended 0.00 10.00") // it waits for a successor
	e.grant(second)
	e.spend(4, "03-09")
	e.wantAllocations("ended 4.00 0.00, active 0.00 11.00")
	e.at("2026-04-02T00:00:00Z")
	e.wantBalance(pool, "985.00")
	e.at("2026-07-01T00:00:00Z")
	e.wantBalance(pool, "996.00")
}

func TestExtensionTakesBackWhatWasCarriedOver(t *testing.T) {
	t.Parallel()
	e := centre(t)
	first := grantOf("10", "03-01", "03-10")
	first.AtEnd = "carry-over"
	e.grant(first)
	e.grant(grantOf("5", "03-10", "05-01"))
	e.at("2026-03-11T00:00:00Z")
	e.wantAllocations("ended 0.00 0.00, active 0.00 15.00")
	fsmtest.Must(e.Operator, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: "1", EndUnixNanos: midnight("04-01")})
	e.wantAllocations("active 0.00 10.00, active 0.00 5.00")
	e.verify()
}

func TestChangeAndCancelAnAllocation(t *testing.T) {
	t.Parallel()
	e := centre(t)
	change := func(req *pb.ChangeAllocationRequest) error {
		req.Allocation = "1"
		_, err := fsmtest.Do(e.Operator, billing.ChangeAllocation, req)
		return err
	}
	must := func(req *pb.ChangeAllocationRequest, want string) {
		t.Helper()
		if err := change(req); err != nil {
			t.Fatal(err)
		}
		e.wantAllocations(want)
	}
	for message, req := range map[string]*pb.GrantAllocationRequest{
		"only 1000.00 USD can": grantOf("1000.01", "03-01", "04-01"), "is in the past": grantOf("1", "02-01", "03-01"),
		"must be after the start": grantOf("1", "05-01", "04-01"), "more than 0": grantOf("0", "03-01", "04-01"),
	} {
		if _, err := fsmtest.Do(e.Operator, billing.GrantAllocation, req); !strings.Contains(fmt.Sprint(err), message) {
			t.Errorf("grant %v: %v, want %q", req, err, message)
		}
	}
	e.grant(grantOf("10", "03-01", "03-10"))
	e.spend(12, "03-02")
	wantFault(t, change(&pb.ChangeAllocationRequest{StartUnixNanos: midnight("03-05")}), fault.Conflict, "already in use")
	wantFault(t, change(&pb.ChangeAllocationRequest{Add: "1", Project: "/project/other"}), fault.Conflict, "belongs to")
	e.at("2026-03-11T00:00:00Z")
	must(&pb.ChangeAllocationRequest{Add: "10"}, "ended 12.00 0.00")
	must(&pb.ChangeAllocationRequest{EndUnixNanos: midnight("12-01")}, "active 12.00 8.00")
	wantFault(t, change(&pb.ChangeAllocationRequest{Reduce: "9"}), fault.Insufficient, "only 8.00 USD")
	must(&pb.ChangeAllocationRequest{Reduce: "2"}, "active 12.00 6.00")
	wantText(t, "runs out", time.Unix(0, e.allocations()[0].RunsOutUnixNanos).UTC().Format(time.DateOnly), "2026-03-16")
	for range 2 {
		fsmtest.Must(e.Operator, billing.CancelAllocation, &pb.CancelAllocationRequest{Allocation: "1"})
		e.wantBalance(pool, "988.00")
	}
	e.spend(1, "03-05") // usage of its period is paid, however late it is reported
	e.wantAllocations("cancelled 13.00 0.00")
	wantFault(t, change(&pb.ChangeAllocationRequest{Add: "1"}), fault.Conflict, "was cancelled")
}

func TestRemainderWaitsForAFrozenSource(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.grant(grantOf("10", "03-01", "03-10"))
	fsmtest.Must(e.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: pool, Frozen: new(true)})
	e.at("2026-03-11T00:00:00Z")
	e.wantAllocations("ended 0.00 10.00")
	fsmtest.Must(e.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: pool, Frozen: new(false)})
	e.wait(1)
	e.wantBalance(pool, "1000.00")
}

func TestFrozenAllocationIsListedAsFrozen(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.grant(grantOf("10", "03-01", "04-01"))
	account := e.allocations()[0].Account
	fsmtest.Must(e.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: account, Frozen: new(true)})
	e.wantAllocations("frozen 0.00 10.00")
	fsmtest.Must(e.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: account, Frozen: new(false)})
	e.wantAllocations("active 0.00 10.00")
}

func TestScopeOfAnAllocation(t *testing.T) {
	t.Parallel()
	e := centre(t)
	const lab = physics + "/lab"
	e.project(lab)
	e.pays(physics, "", "/account/physics")
	onlyStore := grantOf("10", "03-01", "12-01")
	onlyStore.Resources = []string{store}
	e.grant(onlyStore)
	fsmtest.Must(e.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/euros", Asset: "EUR", Overdraft: ledger.Unlimited})
	unpriced := grantOf("10", "03-01", "04-01")
	unpriced.Source = "/account/euros"
	e.grant(unpriced)
	e.submit("store 2026-03-01T10:00:00Z calls=20000 id=lab project="+lab, "vm 2026-03-01T00:00:00Z gib=1", "vm 2026-03-01T10:00:00Z gib=0")
	e.wait(2)
	e.wantAllocations("active 1.00 9.00, active 0.00 10.00")
	e.wantBalance("/account/physics", "999.90")

	for _, p := range []string{lab, physics} {
		fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: p})
	}
	e.project(physics)
	e.spend(1, "03-02") // the namesake has no funds, so it is free
	e.void(store, "lab")
	e.wantBalance(pool, "1000.00")
}

func TestManagerRequestsMore(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.Clause("/account", command.View)
	e.Clause(pool, command.Spend, "/role/cloudadmin")
	manager, admin := e.Principal("/user/ada"), e.Principal("/user/admin", "/role/cloudadmin")
	_, err := fsmtest.Do(manager, billing.GrantAllocation, grantOf("10", "03-01", "12-01"))
	wantFault(t, err, fault.Denied, "Spend")
	fsmtest.Must(admin, billing.GrantAllocation, grantOf("10", "03-01", "12-01"))
	if res, err := fsmtest.Ask(manager, billing.Allocations, &pb.ListAllocationsRequest{Project: physics}); err != nil || len(res.Allocations) != 1 {
		t.Errorf("the manager sees %v, %v", res, err)
	}
	if res, err := fsmtest.Ask(e.cloud, billing.Allocations, &pb.ListAllocationsRequest{}); err != nil || len(res.Allocations) != 0 {
		t.Errorf("a stranger sees %v, %v", res, err)
	}
	_, err = fsmtest.Do(e.cloud, billing.CancelAllocation, &pb.CancelAllocationRequest{Allocation: "1"})
	wantFault(t, err, fault.NotFound, "allocation 1 not found")

	e.spend(12, "03-02")
	more := &pb.ChangeAllocationRequest{Allocation: "1", Add: "5"}
	_, err = fsmtest.Do(manager, billing.ChangeAllocation, more)
	wantFault(t, err, fault.Denied, "Spend")
	packed, _ := anypb.New(more)
	asked := fsmtest.Must(manager, request.Make, &pb.MakeRequestRequest{Command: packed})
	fsmtest.Must(admin, request.Approve, &pb.ApproveRequestRequest{Id: asked.Id})
	e.wantAllocations("active 12.00 3.00")
}

func TestAllocationPaysForClaims(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.put(&pb.UsagePlan{Resource: vm, Name: "fee", WithoutPrice: "fail", Revenue: []string{"/account/cloud"}, Metrics: []*pb.UsageMetric{
		{Name: "amount", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "2"}}},
	}})
	place := func(id, plan string) error {
		_, err := fsmtest.Do(e.cloud, claim.Place, &pb.PlaceClaimsRequest{Project: physics, Ids: []string{id}, Items: []*pb.ClaimItem{{Resource: vm, Amount: 3}}, Plan: plan})
		return err
	}
	wantFault(t, place("a", "fee"), fault.Insufficient, "request an allocation, or set a payer")
	e.grant(grantOf("10", "03-01", "12-01"))
	wantFault(t, place("a", "basic"), fault.Conflict, "must be sums")
	for range 2 {
		if err := place("a", "fee"); err != nil {
			t.Fatal(err)
		}
	}
	wantFault(t, place("b", "fee"), fault.Insufficient, "insufficient funds")
	e.wantAllocations("active 6.00 4.00")
}

func TestManagerIsWarned(t *testing.T) {
	t.Parallel()
	e := centre(t)
	notifytest.Record(e.Machine)
	seen := 0
	want := func(want string) {
		t.Helper()
		var got []string
		for _, event := range notifytest.Events(e.Machine)[seen:] {
			got, seen = append(got, fmt.Sprint(event.Type, event.To)), seen+1
		}
		wantText(t, "the events", strings.ReplaceAll(strings.Join(got, " "), "[/user/ada]", ""), want)
	}
	e.grant(grantOf("10", "03-01", "03-30"))
	e.pays(physics, "10", "/account/physics")
	for _, step := range []struct {
		dollars int
		events  string
	}{{7, ""}, {1, "allocation.low"}, {1, ""}, {1, "allocation.exhausted"}, {8, "budget.low"}, {1, ""}, {2, "budget.exhausted bill.unpaid"}, {1, ""}} {
		e.spend(step.dollars, "03-02")
		want(step.events)
	}
	e.at("2026-03-16T00:00:00Z")
	e.wait(48)
	want("allocation.ending")
	e.at("2026-03-30T00:00:00Z")
	e.wait(48)
	want("allocation.ended")
}

// TestEachAllocationPaysForItsPeriod sends, voids and settles records in any order under allocations
// that follow each other.
func TestEachAllocationPaysForItsPeriod(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(8) {
		e, draw := centre(t), rand.New(rand.NewPCG(seed, 28))
		for i := range 4 {
			req := grantOf("250", fmt.Sprintf("03-%02d", 1+7*i), fmt.Sprintf("03-%02d", 8+7*i))
			req.AtEnd = []string{"return", "carry-over"}[draw.IntN(2)]
			e.grant(req)
		}
		var want [4]int64
		sent := make(map[int][2]int)
		for step, today := 0, 2; step < 80; step++ {
			if id := draw.IntN(80); sent[id][1] > 0 {
				e.void(store, fmt.Sprint(id))
				want[sent[id][0]] -= int64(sent[id][1])
				delete(sent, id)
				continue
			}
			if today < 28 && draw.IntN(2) == 0 {
				today++
				e.at(fmt.Sprintf("2026-03-%02dT12:00:00Z", today))
			}
			day, dollars := 1+draw.IntN(today), 1+draw.IntN(3)
			e.submit(fmt.Sprintf("store 2026-03-%02dT10:00:00Z calls=%d id=%d", day, dollars*20_000, step))
			sent[step] = [2]int{(day - 1) / 7, dollars}
			if want[(day-1)/7] += int64(dollars); draw.IntN(3) == 0 {
				e.settle()
			}
		}
		e.settle()
		for i, a := range e.allocations() {
			wantText(t, fmt.Sprintf("seed %d: allocation %s has used", seed, a.Id), a.Used, dollars(100*want[i]))
		}
	}
}

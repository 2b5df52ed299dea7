package billing_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// spending returns all pages of the recharges of physics in March.
func (e *estate) spending(by, allocation string) (rows []*pb.Recharge) {
	e.t.Helper()
	cursor := ""
	for {
		res := ask(e, e.Operator, billing.Recharges, &pb.RechargesRequest{
			Project: physics, MonthUnixNanos: midnight("03-01"), By: by, Allocation: allocation, Cursor: cursor,
		})
		if len(res.Rows) > 1100 {
			e.t.Fatalf("a page has %d rows, want about 1000", len(res.Rows))
		}
		rows, cursor = append(rows, res.Rows...), res.Cursor
		if cursor == "" {
			return rows
		}
	}
}

func (e *estate) wantSpending(by, allocation string, want ...string) {
	e.t.Helper()
	var got []string
	for _, r := range e.spending(by, allocation) {
		payer := r.Account
		if r.Allocation != "" {
			payer = "grant"
		}
		text := fmt.Sprintln(r.FirstDay, r.LastDay, strings.Join(r.Jobs, " "), r.Person, payer, r.Amount, r.Reason)
		got = append(got, strings.Join(strings.Fields(strings.ReplaceAll(text, "2026-", "")), " "))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		e.t.Fatalf("by %s (-want +got):\n%s", by, diff)
	}
}

func (e *estate) runOnDays(id, user, first, last string, billing int) *pb.UsageRecord {
	r := e.run(0, user, physics, billing)
	r.Id, r.StartUnixNanos, r.EndUnixNanos = id, midnight(first), midnight(last)+hour
	return r
}

func TestWhatAGrantPaidFor(t *testing.T) {
	t.Parallel()
	e := withCluster(centre(t))
	e.grant(grantOf("16", "03-01", "04-01"))
	e.pays(physics, "5", "/account/physics")
	e.join(physics, "/user/bo", "/user/cy")
	e.at("2026-03-20T00:00:00Z")
	e.connect(e.runOnDays("a", "/user/bo", "03-03", "03-05", 10), e.runOnDays("b", "/user/cy", "03-06", "03-06", 2),
		e.runOnDays("c", "guest", "03-06", "03-06", 6), e.runOnDays("d", "", "03-07", "03-07", 7))
	e.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/user/bo", Name: "bob"}}})
	e.Remove("/user/cy")
	e.join(physics, "/user/bo", "/user/cy")

	days := []string{"03-03 03-05 grant 10.00", "03-06 03-06 grant 6.00", "03-06 03-06 /account/physics 2.00", "03-07 03-07 /account/physics 3.00", "03-07 03-07 4.00"}
	e.wantSpending("day", "", days...)
	e.wantSpending("job", "1", "03-03 03-05 a /user/bob grant 10.00", "03-06 03-06 b /user/cy (removed) grant 1.50", "03-06 03-06 c guest grant 4.50")
	e.expireRecords()
	e.wantSpending("day", "", days...)
	e.wantSpending("job", "1", "03-03 03-05 grant 10.00 the records are no longer kept", "03-06 03-06 grant 6.00 the records are no longer kept")
}

func TestSpendingListsClaimsOnTheDayOfTheirPayment(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.payClaim("c", "10")
	e.payClaim("d", "5")
	e.at("2026-03-04T12:00:00Z")
	e.refundClaim("c", "1")
	e.wantSpending("day", "", "03-02 03-02 /account/physics 15.00", "03-04 03-04 /account/physics -1.00")
	e.wantSpending("job", "", "03-02 03-02 /account/physics 15.00 claims", "03-04 03-04 /account/physics -1.00 refund")
	e.wantSpendingToAddUp()
}

func TestSpendingListsARefundWhileItIsOwed(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.spend(10, "03-02", "id=a")
	e.setFrozen(ownAccount, true)
	fsmtest.Must(e.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{
		Resource: store, Name: "basic", Metric: "calls", Price: "0.03", Reason: "typo", FromUnixNanos: monthStart("2026-03"),
	})
	const owed, job = "/account/physics 4.00 a refund is owed", "03-02 03-02 a /account/physics 6.00"
	e.wantSpending("day", "", owed, "03-02 03-02 /account/physics 6.00")
	e.wantSpending("job", "", owed, job)
	e.wantSpendingToAddUp()
	e.setFrozen(ownAccount, false)
	e.settle()
	e.wantSpending("job", "", job)
}

func TestSpendingRefusesBadRequests(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 4)
	e.Upgrade()
	_, err := fsmtest.Ask(e.Operator, billing.Recharges, &pb.RechargesRequest{By: "week"})
	wantFault(t, err, fault.Invalid, "use day or job")
	_, err = fsmtest.Ask(e.Operator, billing.Recharges, &pb.RechargesRequest{By: "job", Cursor: "_w"})
	wantFault(t, err, fault.Invalid, "cursor")
	if _, err = fsmtest.Ask(e.Principal("/user/stranger"), billing.Recharges, &pb.RechargesRequest{Project: physics, By: "job"}); err == nil {
		t.Error("a stranger got the jobs of a project")
	}
}

// centsBy adds up rows, and leaves out the sums that are 0.
func centsBy(rows []*pb.Recharge, key func(*pb.Recharge) string) map[string]int {
	sums := make(map[string]int)
	for _, r := range rows {
		cents, _ := strconv.Atoi(strings.Replace(r.Amount, ".", "", 1))
		sums[key(r)] += cents
	}
	maps.DeleteFunc(sums, func(_ string, cents int) bool { return cents == 0 })
	return sums
}

// wantSpendingToAddUp returns the rows by job.
func (e *estate) wantSpendingToAddUp() []*pb.Recharge {
	e.t.Helper()
	account := func(r *pb.Recharge) string { return fmt.Sprintln(r.Project, r.Resource, r.Account) }
	day := func(r *pb.Recharge) string { return r.FirstDay + r.LastDay + account(r) }
	days, jobs := e.spending("day", ""), e.spending("job", "")
	if diff := cmp.Diff(centsBy(e.spending("", ""), account), centsBy(days, account)); diff != "" {
		e.t.Fatalf("-month +days:\n%s", diff)
	}
	if diff := cmp.Diff(centsBy(days, day), centsBy(jobs, day)); diff != "" {
		e.t.Fatalf("-days +jobs:\n%s", diff)
	}
	return jobs
}

// TestRandomJobsAddUpOverPages has odd cents, a subproject, a gauge, a maximum, a void and a debt.
func TestRandomJobsAddUpOverPages(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for _, format := range []uint32{4, 5} {
		e, draw := withCluster(estateAt(t, format)), rand.New(rand.NewPCG(uint64(format), 1))
		e.put(hpcPlan("0.0037"))
		e.account(pool, "1000.00")
		e.grant(grantOf("333.33", "03-01", "04-01"))
		e.pays(physics, "777.77", "/account/physics")
		e.project(physics + "/lab")
		e.at("2026-03-20T00:00:00Z")
		e.submit("vm 2026-03-08T10:00:00Z gib=3", "store 2026-03-09T10:00:00Z gib=2 calls=20000 id=calls")
		costs := map[string]int{"calls": 100}
		for range 3 {
			req := &pb.SubmitUsageRequest{}
			for range 800 {
				quantity := 20 + draw.IntN(300)
				r := e.run(len(costs), "bo", []string{physics, physics + "/lab"}[draw.IntN(2)], quantity)
				r.EndUnixNanos = midnight("03-08") + draw.Int64N(4*24)*hour
				r.StartUnixNanos = r.EndUnixNanos - draw.Int64N(50)*hour
				costs[r.Id] = quantity * 37 / 100
				req.Records = append(req.Records, r)
			}
			fsmtest.Must(e.cloud, billing.Submit, req)
			e.wait(2)
		}
		e.Upgrade()
		e.wantSpendingToAddUp()
		e.wait(20)
		if _, err := e.refund("7"); err != nil {
			t.Fatal(err)
		}
		maps.DeleteFunc(costs, func(id string, _ int) bool { return strings.HasPrefix(id, "7-") })

		listed := centsBy(e.wantSpendingToAddUp(), func(r *pb.Recharge) string { return strings.Join(r.Jobs, "") + r.Reason })
		for id, want := range costs { // each of three payers rounds its share
			if got := listed[id]; got < want-3 || got > want+3 {
				t.Fatalf("from format %d: job %s has %d cents, want about %d", format, id, got, want)
			}
			delete(listed, id)
		}
		if len(listed) != 2 || listed["peak usage, or rounding"] != 240 || listed["accrued over time"] == 0 {
			t.Errorf("from format %d: the other rows have %v, want only the maximum and the gauge", format, listed)
		}
	}
}

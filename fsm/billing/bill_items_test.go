package billing_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	grantA = "/account/a"
	grantB = "/account/b"
)

// withGrants returns an estate on 25 March with two accounts of 1000.00, of which the first pays.
func withGrants(t *testing.T, format uint32) *estate {
	e := estateAt(t, format)
	e.account(pool, "1000.00")
	e.account(grantA, "1000.00")
	e.account(grantB, "1000.00")
	e.paysFrom("03-01", grantA)
	e.at("2026-03-25T00:00:00Z")
	return e
}

func (e *estate) paysFrom(day, account string) {
	e.t.Helper()
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{account}, StartUnixNanos: midnight(day)})
}

// payerEndedOn leaves the project without a payer from a past day on.
func (e *estate) payerEndedOn(day string) {
	e.t.Helper()
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{grantA}, StartUnixNanos: midnight("03-01"), EndUnixNanos: midnight(day)})
}

func (e *estate) reassignMarch(resource string) error {
	req := &pb.ReassignRequest{Project: physics, Resource: resource, MonthUnixNanos: midnight("03-01"), Reason: "new dates"}
	_, err := fsmtest.Do(e.Operator, billing.Reassign, req)
	return err
}

func (e *estate) mustReassignMarch(resource string) {
	e.t.Helper()
	if err := e.reassignMarch(resource); err != nil {
		e.t.Fatalf("reassign: %v", err)
	}
}

func (e *estate) creditMarch(amount string) {
	e.t.Helper()
	fsmtest.Must(e.Operator, billing.Credit, &pb.CreditRequest{
		Project: physics, Resource: store, MonthUnixNanos: midnight("03-01"), Amount: amount, Reason: "an outage",
	})
}

// finishConversion upgrades the cluster, and lets it convert all bills.
func (e *estate) finishConversion() {
	e.Upgrade()
	for converting := true; converting; {
		fsmtest.Must(e.Cluster, system.Tick, &statev1.TickRequest{})
		e.View(func(v *command.ReadView) { converting = settle.IsConverting(v) })
	}
}

// fromFormats4And5 runs a test whose usage is counted in each format. The test calls finishConversion.
func fromFormats4And5(t *testing.T, test func(*testing.T, *estate)) {
	t.Parallel()
	for _, format := range []uint32{4, 5} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			t.Parallel()
			e := withGrants(t, format)
			test(t, e)
			e.verify()
		})
	}
}

func TestACreditStaysWithItsDays(t *testing.T) {
	fromFormats4And5(t, func(_ *testing.T, e *estate) {
		e.spend(100, "03-05")
		e.creditMarch("")
		e.spend(100, "03-20")
		e.finishConversion()
		e.paysFrom("03-01", grantB)
		e.paysFrom("03-15", grantA)
		e.mustReassignMarch(store)
		e.wantItems("03-05 100.00 [credit 100.00]; 03-20 100.00 [a 100.00]")
	})
}

func TestDaysAreReassignedAfterTheirRecordsHaveExpired(t *testing.T) {
	fromFormats4And5(t, func(_ *testing.T, e *estate) {
		e.submit("store 2026-03-20T10:00:00Z gib=30", "store 2026-03-05T10:00:00Z gib=10")
		e.submit("vm 2026-03-14T00:00:00Z gib=100", "vm 2026-03-15T12:00:00Z gib=0")
		e.settle()
		e.finishConversion()
		e.at("2029-01-01T00:00:00Z")
		e.paysFrom("03-15", grantB)
		e.mustReassignMarch(store)
		e.mustReassignMarch(vm)
		e.wantItems("03-05 12.00 [a 12.00]; 03-20 24.00 [b 24.00]; 03-14 24.00 [a 24.00]; 03-15 12.00 [b 12.00]")
	})
}

func TestUsageWhoseRecordsExpiredBeforeTheUpgradeMovesOnlyAsAWhole(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 4)
	e.spend(10, "03-05")
	e.spend(20, "03-20")
	e.at("2026-12-01T00:00:00Z")
	e.finishConversion()
	e.paysFrom("03-15", grantB)
	wantFault(t, e.reassignMarch(store), fault.Conflict, "cannot split the usage of 2026-03 at 2026-03-15")
	e.paysFrom("03-01", grantB)
	e.mustReassignMarch(store)
	e.wantBalance(grantA, "1000.00")
	e.wantBalance(grantB, "970.00")
	e.verify()
}

func TestABackdatedAllocationPaysInABusyMonth(t *testing.T) {
	if testing.Short() {
		t.Skip("it counts 22,000 records")
	}
	fromFormats4And5(t, func(_ *testing.T, e *estate) {
		e.payerEndedOn("03-05")
		e.spend(1, "03-10")
		e.submitEmpty(11_000, "2026-03-19T10:00:00Z")
		e.spend(50, "03-20")
		e.finishConversion()
		e.grant(grantOf("100", "03-15", "12-01"))
		e.settle()
		e.wantItems("03-10 1.00 []; 03-20 50.00 [allocation-1 50.00]")
	})
}

func TestABillIsCorrectedWhileItIsBeingDivided(t *testing.T) {
	if testing.Short() {
		t.Skip("it counts 30,000 records")
	}
	t.Parallel()
	e := withGrants(t, 4)
	e.spend(1, "03-05", "id=divided")
	e.spend(2, "03-06")
	e.submitEmpty(30_000, "2026-03-10T10:00:00Z")
	e.spend(4, "03-20", "id=undivided")
	e.spend(8, "03-21")
	e.Upgrade()
	e.void(store, "divided", "undivided")
	e.wantSubmit("counted", "store 2026-03-22T10:00:00Z calls=320000")
	wantFault(t, e.reassignMarch(store), fault.Conflict, "still being converted")
	e.finishConversion()
	e.settle()
	e.wantItems("03-06 2.00 [a 2.00]; 03-21 8.00 [a 8.00]; 03-22 16.00 [a 16.00]")
	e.verify()
}

func TestALateRecordDoesNotBlockAReassignment(t *testing.T) {
	fromFormats4And5(t, func(_ *testing.T, e *estate) {
		fsmtest.Must(e.Operator, billing.SetTerms, &pb.SetUsageTermsRequest{SlackDays: 2, KeepDays: 100})
		e.at("2026-07-05T00:00:00Z")
		e.spend(100, "07-02")
		e.wantSubmit("failed late", "store 2026-03-20T10:00:00Z calls=20000")
		fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true})
		e.at("2026-07-20T00:00:00Z")
		e.finishConversion()
		e.paysFrom("07-01", grantB)
		fsmtest.Must(e.Operator, billing.Reassign, &pb.ReassignRequest{Project: physics, Resource: store, Reason: "new dates"})
		e.wantBalance(grantA, "999.00")
		e.wantBalance(grantB, "900.00")
	})
}

func TestAReassignmentHappensWhollyOrNamesTheAccount(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.spend(100, "03-05")
	e.account("/account/small", "60.00")
	e.paysFrom("03-01", "/account/small")
	wantFault(t, e.reassignMarch(store), fault.Insufficient, "/account/small has too little money: 40.00 USD more would be due")

	e.paysFrom("03-01", grantB)
	fsmtest.Must(e.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: grantA, Frozen: new(true)})
	wantFault(t, e.reassignMarch(store), fault.Conflict, "/account/a is frozen")
	e.wantItems("03-05 100.00 [a 100.00]")
	e.wantBalance(grantB, "1000.00")
	e.verify()
}

func TestRoundingReopensNoWrittenOffDay(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.payerEndedOn("03-05")
	for day := 1; day < 20; day++ { // each costs 1.00665
		e.wantSubmit("counted", fmt.Sprintf("store 2026-03-%02dT10:00:00Z calls=20133 id=day-%d", day, day))
	}
	fsmtest.Must(e.Operator, billing.WriteOff, &pb.WriteOffRequest{Project: physics, Resource: store, Reason: "no grant"})
	for _, id := range []string{"day-1", "day-2", "day-3"} {
		e.void(store, id)
		march := e.bills("2026-03")[0]
		wantText(t, "written off and due", march.WrittenOff+" "+march.Due, "15.10 0.00")
	}
	e.verify()
}

func TestOddCentsOfSharesDoNotAddUpOverDays(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{grantA, grantB}, Shares: []string{"33.5", "66.5"}, StartUnixNanos: midnight("03-01")})
	for day := 20; day > 0; day-- {
		e.spend(1, fmt.Sprintf("03-%02d", day))
	}
	e.wantBalance(grantA, "993.30")
	e.wantBalance(grantB, "986.70")
}

func TestAGaugeThatIsReportedAheadIsSplitWhereThePayerChanges(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.submit("vm 2026-03-25T00:00:00Z gib=100", "vm 2026-03-25T20:00:00Z gib=0")
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{grantB}, StartUnixNanos: instant("2026-03-25T05:00:00Z").UnixNano()})
	e.wait(24)
	e.settle()
	e.wantItems("03-25 5.00 [a 5.00]; 03-25 15.00 [b 15.00]")
	e.verify()
}

func TestAWriteOffStaysWithADayThatWasReportedFirst(t *testing.T) {
	fromFormats4And5(t, func(_ *testing.T, e *estate) {
		e.payerEndedOn("03-03")
		e.spend(1, "03-05")
		e.spend(100, "03-20")
		fsmtest.Must(e.Operator, billing.WriteOff, &pb.WriteOffRequest{Project: physics, Resource: store, Reason: "no grant"})
		e.spend(100, "03-05")
		e.grant(grantOf("100", "03-15", "12-01"))
		e.finishConversion()
		e.settle()
		e.wantItems("03-05 101.00 [write-off 1.00]; 03-20 100.00 [write-off 100.00]")
	})
}

func wantPostedJobs(t *testing.T, postings []*pb.Recharge, want string) {
	t.Helper()
	var shown []string
	for _, p := range postings {
		shown = append(shown, fmt.Sprint(p.Account, " ", p.Amount, " ", p.UsageMonth, " ", p.Jobs))
	}
	wantText(t, "the postings", strings.Join(shown, ", "), want)
}

func TestEachRefundNamesItsOwnJobs(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.paysFrom("03-15", grantB)
	e.spend(10, "03-05", "id=first")
	e.spend(20, "03-20", "id=second")
	wantPostedJobs(t, e.void(store, "first", "second").Postings, "/account/a -10.00 2026-03 [first], /account/b -20.00 2026-03 [second]")
}

func TestALateRecordIsNamedWhenItsDebtIsPaid(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.account("/account/empty", "")
	e.paysFrom("03-01", "/account/empty")
	e.at("2026-05-10T00:00:00Z")
	e.submit("store 2026-03-20T10:00:00Z calls=20000 id=late")
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true})
	e.settle()
	e.fund("/account/empty", "5")
	res := fsmtest.Must(e.Operator, billing.Settle, &pb.SettleUsageRequest{Project: physics})
	wantPostedJobs(t, res.Postings, "/account/empty 1.00 2026-03 [late]")
}

func TestARemovedProjectsRefundCanBePaidOut(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.spend(100, "03-05")
	fsmtest.Must(e.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: grantA, Frozen: new(true)})
	fsmtest.Must(e.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{Resource: store, Name: "basic", Metric: "calls", Price: "0.04", Reason: "a typo"})
	fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: physics})
	fsmtest.Must(e.Operator, billing.Settle, &pb.SettleUsageRequest{Project: physics, RefundTo: grantB})
	e.wantBalance(grantB, "1020.00")
	e.verify()
}

func TestAMovedJobCorrectsTheMonthInWhichItRan(t *testing.T) {
	t.Parallel()
	const other = "/project/other"
	e := withSlurm(withGrants(t, 5))
	e.project(other)
	e.pays(other, "", grantB)
	e.pays(physics, "30", grantA)
	e.connect(e.run(1, "ada", physics, 10), e.run(2, "bo", other, 50))
	e.at("2026-04-10T00:00:00Z")
	closed := e.statementIn(e.Operator, "2026-03")
	e.move("2", physics)
	e.wantItems("03-25 60.00 [a 30.00]") // March's budget applies
	if got := e.statementIn(e.Operator, "2026-03"); !proto.Equal(got, closed) {
		t.Errorf("March's statement is %v, want %v", got, closed)
	}
	e.verify()
}

package billing_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// sendStatement returns a function that fails if the statement of a month has changed since.
func (e *estate) sendStatement(month string) (wantAsSent func()) {
	sent := e.statementIn(e.Operator, month)
	return func() {
		e.t.Helper()
		if now := e.statementIn(e.Operator, month); !proto.Equal(now, sent) {
			e.t.Fatalf("the statement of %s was sent as\n%v\nand is now\n%v", month, sent, now)
		}
	}
}

func (e *estate) submitLate(records ...*pb.UsageRecord) {
	fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: records})
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: records[0].Resource, IntoOpen: true})
}

func (e *estate) importLate(records ...*pb.UsageRecord) {
	fsmtest.Must(e.Operator, billing.Import, &pb.ImportUsageRequest{Records: records, Charge: true})
}

func (e *estate) recordBy(consumer, text string) *pb.UsageRecord {
	r := e.record(text)
	r.Consumer = consumer
	return r
}

func TestLateUsageLeavesTheStatementAsSent(t *testing.T) {
	t.Parallel()
	ways := map[string]func(*estate, ...*pb.UsageRecord){"retry": (*estate).submitLate, "import": (*estate).importLate}
	for _, c := range []struct{ name, timely, late, correction string }{
		{"sum", "store 2026-03-05T00:00:00Z calls=20000", "store 2026-03-06T00:00:00Z calls=40000", "2.00"},
		{"maximum", "store 2026-03-05T00:00:00Z gib=2", "store 2026-03-04T00:00:00Z gib=5", "3.60"},
		{"first of its resource", "vm 2026-03-31T00:00:00Z plan=old now=1", "store 2026-03-06T00:00:00Z calls=40000", "2.00"},
		{"interval", "vm 2026-03-31T00:00:00Z plan=old now=1", "vm 2026-03-31T20:00:00Z plan=old now=1 instance=b", "4.00"},
		{"gauge", "vm 2026-03-30T00:00:00Z gib=1", "vm 2026-03-31T00:00:00Z gib=0", "-0.24"},
	} {
		for way, report := range ways {
			t.Run(c.name+" by "+way, func(t *testing.T) {
				e := funded(t)
				e.put(&pb.UsagePlan{Resource: vm, Name: "old", WithoutPrice: "free", Revenue: []string{"/account/cloud"}, Metrics: []*pb.UsageMetric{{
					Name: "now", Function: "interval", Per: 3_600_000, Before: product("was"), Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}},
				}}})
				e.at("2026-03-31T00:00:00Z")
				fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{e.recordBy("ada", c.timely)}})
				e.at("2026-04-10T00:00:00Z")
				wantAsSent := e.sendStatement("2026-03")
				report(e, e.recordBy("bo", c.late))
				e.settle()
				wantAsSent()
				april := e.statementIn(e.Operator, "2026-04")
				wantText(t, "April's corrections and balance", april.Corrections+" "+april.ClosingBalance, c.correction+" 0.00")
				e.verify()
			})
		}
	}
}

func TestHistoryStaysInMonthsThatWereNeverBilled(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.at("2026-04-10T00:00:00Z")
	e.wantSubmit("counted", "store 2026-04-05T00:00:00Z calls=20000")
	e.at("2026-05-10T00:00:00Z")
	wantAprilAsSent := e.sendStatement("2026-04")
	e.load(true, "store 2026-03-05T00:00:00Z calls=40000", "store 2026-04-06T00:00:00Z calls=60000")
	e.wait(12)
	e.load(true, "store 2026-03-06T00:00:00Z calls=80000")
	e.settle()
	e.wantLines("2026-03", "calls 120 at 0.05: 6.00")
	e.wantLines("2026-05", "calls 60 at 0.05: 3.00 for 2026-04")
	wantText(t, "May's balance", e.statementIn(e.Operator, "2026-05").ClosingBalance, "0.00")

	e.at("2026-06-10T00:00:00Z")
	wantMarchAsSent, wantMayAsSent := e.sendStatement("2026-03"), e.sendStatement("2026-05")
	e.load(true, "store 2026-03-07T00:00:00Z calls=20000", "store 2026-05-07T00:00:00Z calls=40000")
	e.wantLines("2026-06", "calls 20 at 0.05: 1.00 for 2026-03, calls 40 at 0.05: 2.00 for 2026-05")
	wantMarchAsSent()
	wantAprilAsSent()
	wantMayAsSent()
	e.verify()
}

func TestACentreCanImportEachMonthAfterItHasClosed(t *testing.T) {
	t.Parallel()
	e := funded(t)
	for month := 3; month <= 5; month++ {
		e.at(fmt.Sprintf("2026-%02d-05T00:00:00Z", month+1))
		e.load(true, fmt.Sprintf("store 2026-%02d-20T00:00:00Z calls=20000", month))
		e.settle()
		e.wantLines(fmt.Sprintf("2026-%02d", month), "calls 20 at 0.05: 1.00")
	}
}

func TestLateUsageFromBeforeTheFirstFundsIsFreeUnlessItsBillWasImported(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.at("2026-05-10T00:00:00Z")
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/physics"}, StartUnixNanos: midnight("05-01")})
	e.load(true, "store 2026-03-05T00:00:00Z calls=20000")
	e.submit("store 2026-03-06T00:00:00Z calls=40000", "store 2026-04-06T00:00:00Z calls=80000")
	results := fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true}).Results
	if results[0].Reason != "" || !strings.Contains(results[1].Reason, "it is free") {
		t.Errorf("got %v, want a warning only for April", results)
	}
	e.settle()
	e.wantBalance("/account/cloud", "3.00")

	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/physics"}, StartUnixNanos: midnight("04-01")})
	fsmtest.Must(e.Operator, billing.Reassign, &pb.ReassignRequest{Project: physics, Resource: store, MonthUnixNanos: midnight("04-01"), Reason: "as advised"})
	e.wantBalance("/account/cloud", "7.00")
	e.verify()
}

func TestEachGrantsPostingNamesItsOwnLateRecords(t *testing.T) {
	t.Parallel()
	e := withGrants(t, system.Format)
	e.paysFrom("03-15", grantB)
	e.at("2026-04-10T00:00:00Z")
	e.submitLate(e.record("store 2026-03-05T00:00:00Z calls=20000 id=first"))
	e.submitLate(e.record("store 2026-03-20T00:00:00Z calls=40000 id=second"))
	res := fsmtest.Must(e.Operator, billing.Settle, &pb.SettleUsageRequest{Project: physics})
	wantPostedJobs(t, res.Postings, "/account/a 1.00 2026-03 [first], /account/b 2.00 2026-03 [second]")
}

func TestAMonthWithOnlyDebtsWasBilled(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.setFrozen("/account/physics", true)
	e.wantSubmit("counted", "store 2026-03-01T00:00:00Z calls=20000")
	e.at("2026-04-10T00:00:00Z")
	wantAsSent := e.sendStatement("2026-03")
	e.load(false, "store 2026-03-05T00:00:00Z calls=40000 id=a")
	e.load(true, "store 2026-03-05T00:00:00Z calls=40000 id=a")
	wantAsSent()
	e.wantLines("2026-04", "calls 40 at 0.05: 2.00 for 2026-03")
}

func TestACorrectionIsBilledInTheMonthOfItsFile(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.wantSubmit("counted, counted", "store 2026-03-01T00:00:00Z calls=20000 id=wrong", "store 2026-03-01T00:00:00Z calls=40000")
	e.at("2026-05-01T12:00:00Z")
	voided := e.void(store, "wrong")
	wantText(t, "the months of the bill and the file", voided.Changes[0].BilledIn+" "+voided.Postings[0].FileMonth, "2026-04 2026-04")
	fsmtest.Must(e.Operator, billing.Credit, marchCredit("0.50", ""))
	wantText(t, "April's corrections", e.statementIn(e.Operator, "2026-04").Corrections, "-1.50")
}

func TestALateMaximumTakesOverFromOneOfFormat5(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 5)
	e.pays(physics, "1000", "/account/physics")
	e.at("2026-04-10T00:00:00Z")
	e.submitLate(e.record("store 2026-03-05T00:00:00Z gib=2"))
	e.at("2026-05-10T00:00:00Z")
	wantAsSent := e.sendStatement("2026-04")
	e.Upgrade()
	e.submitLate(e.record("store 2026-03-06T00:00:00Z gib=5"))
	e.settle()
	e.wantBalance("/account/cloud", "6.00")
	wantAsSent()
	e.verify()
}

func TestRetryCorrectsManyClosedBillsInPages(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	e := funded(t)
	var late []string
	for i := range 120 {
		e.project(fmt.Sprint(physics, "/p", i))
		late = append(late, fmt.Sprint("store 2026-03-05T00:00:00Z calls=20000 project=", physics, "/p", i))
	}
	e.at("2026-04-10T00:00:00Z")
	e.submit(late...)
	first := fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true})
	second := fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true, After: first.Next})
	wantText(t, "the pages", fmt.Sprint(len(first.Results), len(second.Results), second.Next), "100 20")
}

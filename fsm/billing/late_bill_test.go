package billing_test

import (
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

func (e *estate) writeOffMarch() {
	fsmtest.Must(e.Operator, billing.WriteOff, &pb.WriteOffRequest{Project: physics, Resource: store, MonthUnixNanos: midnight("03-01"), Reason: "no funds"})
}

// wantUnpaidBills checks the month, the amount, what is paid and what is due. A month of 0 lists all debts.
func (e *estate) wantUnpaidBills(month int64, want string) {
	e.t.Helper()
	res, err := fsmtest.Ask(e.Operator, billing.Bills, &pb.UsageBillsRequest{Project: physics, Unpaid: true, MonthUnixNanos: month})
	if err != nil {
		e.t.Fatalf("%v", err)
	}
	var got []string
	for _, b := range res.Bills {
		got = append(got, strings.Join([]string{b.Month, b.Amount, b.Paid, b.Due}, " "))
	}
	wantText(e.t, "the unpaid bills", strings.Join(got, ", "), want)
}

// withGrantUntilMidMarch reports 3.00 of usage on a day of March in time, and closes the month.
func withGrantUntilMidMarch(t *testing.T, day string) *estate {
	e := newEstate(t)
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/physics"}, StartUnixNanos: midnight("03-01"), EndUnixNanos: midnight("03-15")})
	e.at("2026-03-25T00:00:00Z")
	e.wantSubmit("counted", "store 2026-03-"+day+"T00:00:00Z calls=60000")
	e.at("2026-04-10T00:00:00Z")
	return e
}

func TestLateUsageIsDueOnTheBillThatListsIt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, timely, late, march, april, debts string }{
		{"both paid", "05", "06", "3.00 3.00 0.00", "4.50 4.50 0.00", ""},
		{"timely paid", "05", "21", "3.00 3.00 0.00", "4.50 0.00 4.50", "2026-03 7.50 3.00 4.50"},
		{"late paid", "20", "06", "3.00 0.00 3.00", "4.50 4.50 0.00", "2026-03 3.00 0.00 3.00"},
		{"neither paid", "20", "21", "3.00 0.00 3.00", "4.50 0.00 4.50", "2026-03 7.50 0.00 7.50"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := withGrantUntilMidMarch(t, c.timely)
			e.submitLate(e.record("store 2026-03-" + c.late + "T00:00:00Z calls=90000"))
			e.wantBills("2026-04", "4.50 0.00 4.50 USD")
			e.settle()
			e.wantBills("2026-03", c.march+" USD")
			e.wantBills("2026-04", c.april+" USD")
			e.wantUnpaidBills(0, c.debts)
		})
	}
}

func TestLateUsageOfSeveralMonthsIsNeverShownAsPaid(t *testing.T) {
	t.Parallel()
	e := withGrantUntilMidMarch(t, "20")
	e.submitLate(e.record("store 2026-03-21T00:00:00Z calls=90000"))
	e.at("2026-05-10T00:00:00Z")
	e.submitLate(e.record("store 2026-03-22T00:00:00Z calls=20000"), e.record("store 2026-03-02T00:00:00Z calls=40000"))
	e.settle()
	e.wantUnpaidBills(midnight("03-01"), "2026-03 3.00 0.00 3.00")
	e.wantUnpaidBills(midnight("04-01"), "2026-04 4.50 0.00 4.50")
	e.wantUnpaidBills(midnight("05-01"), "2026-05 3.00 2.00 1.00")

	e.writeOffMarch()
	e.wantBills("2026-03", "3.00 0.00 0.00 USD")
	e.wantBills("2026-04", "4.50 0.00 0.00 USD")
	april := e.bills("2026-04")[0]
	wantText(t, "April's write-off", april.WrittenOff+" "+april.WriteOffReason, "4.50 no funds")
}

func TestAConnectorsBatchOfLateJobsFitsItsBudget(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	e := funded(t)
	const projects = 250
	jobsOn := func(day int) (records []*pb.UsageRecord) {
		for i := range projects {
			records = append(records, e.record(fmt.Sprintf("store 2026-03-%02dT00:00:00Z calls=200 project=%s/p%d", day, physics, i)))
		}
		return records
	}
	for i := range projects {
		e.project(fmt.Sprint(physics, "/p", i))
	}
	e.at("2026-03-31T23:00:00Z")
	for day := 1; day <= 30; day++ {
		fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: jobsOn(day)})
	}
	e.at("2026-04-03T02:00:00Z")
	res := fsmtest.Must(e.cloud, billing.Allow, &pb.AllowRequest{Resource: store, Plan: "basic", Measure: "calls", Connector: "a", Records: jobsOn(31)})
	wantText(t, "the last job", res.Results[projects-1].State, "counted")
}

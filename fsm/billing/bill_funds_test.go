package billing_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/slurm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (e *estate) setPayer(req *pb.SetPayerRequest) {
	e.t.Helper()
	req.Project, req.Resources = physics, []string{"/resource"}
	fsmtest.Must(e.Operator, project.SetPayer, req)
}

// wantBills checks the amount, what is paid and what is due of each bill of a month.
func (e *estate) wantBills(month, want string) {
	e.t.Helper()
	var got []string
	for _, b := range e.bills(month) {
		got = append(got, strings.Join([]string{b.Amount, b.Paid, b.Due, b.Asset}, " "))
	}
	wantText(e.t, "the bills of "+month, strings.Join(got, ", "), want)
}

// withEuros lets vm have a plan "both" whose GiB-hour costs 1 USD, 2 EUR, or 3 USD for external projects.
func (e *estate) withEuros() {
	fsmtest.Must(e.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/grant-eur", Asset: "EUR", Overdraft: ledger.Unlimited})
	fsmtest.Must(e.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/cloud-eur", Asset: "EUR"})
	e.put(&pb.UsagePlan{Resource: vm, Name: "both", WithoutPrice: "fail", Revenue: []string{"/account/cloud", "/account/cloud-eur"}, Metrics: []*pb.UsageMetric{{
		Name: "gib", Function: "gauge", Per: 3_600_000, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}, {Asset: "EUR", Amount: "2"}},
		ClassPrices: []*pb.ClassPrice{{Class: "external", Asset: "USD", Amount: "3"}},
	}}})
}

func TestARunningInstanceIsSplitByAssetAndClass(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.withEuros()
	e.at("2026-03-02T00:00:00Z")
	fsmtest.Must(e.Operator, billing.SetClass, &pb.SetClassRequest{Project: physics, Class: "standard"})
	e.wantSubmit("counted", "vm 2026-03-02T00:00:00Z gib=1 plan=both")
	e.at("2026-03-02T10:00:00Z")
	fsmtest.Must(e.Operator, billing.SetClass, &pb.SetClassRequest{Project: physics, Class: "external"})
	e.at("2026-03-02T20:00:00Z")
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/grant-eur"}, Most: "15.00"})
	e.at("2026-03-03T06:00:00Z")
	e.wantSubmit("counted", "vm 2026-03-03T06:00:00Z gib=0 plan=both")
	e.settle()
	// The class changed an instant after 10:00. The dollars are not in the budget of the euros.
	e.wantBills("2026-03", "39.99 39.99 0.00 USD, 20.00 15.00 5.00 EUR")

	// The instance had in fact stopped much earlier, and the month is closed.
	e.at("2026-04-10T00:00:00Z")
	e.wantSubmit("counted", "vm 2026-03-02T15:00:00Z gib=0 plan=both")
	e.settle()
	e.wantBills("2026-03", "39.99 39.99 0.00 USD, 20.00 20.00 0.00 EUR")
	e.wantBalance("/account/cloud", "24.99")
	e.wantBalance("/account/cloud-eur", "0.00")
	e.verify()
}

func TestAVoidRefundsThePayerBeforeTheAllocation(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.account("/account/second", "100.00")
	e.grant(grantOf("10", "03-01", "12-01"))
	e.pays(physics, "", "/account/second")
	e.spend(10, "03-01", "id=first")
	e.spend(8, "03-01", "id=second")
	e.void(store, "first")
	e.wantAllocations("active 8.00 2.00")
	e.wantBalance("/account/second", "100.00")
	e.verify()
}

func TestEachAccountOwesOnlyItsShare(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.account("/account/rich", "100.00")
	e.account("/account/poor", "4.00")
	e.grant(grantOf("50", "03-01", "12-01"))
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/rich", "/account/poor"}, Shares: []string{"56", "44"}})
	e.spend(100, "03-01")
	e.settle()
	e.wantBalance("/account/rich", "72.00")
	e.wantBills("2026-03", "100.00 82.00 18.00 USD")
	e.fund("/account/poor", "20.00")
	e.settle()
	e.wantBalance("/account/poor", "2.00")
	e.verify()

	for want, shares := range map[string][]string{"add up to 99.99": {"56", "43.99"}, "1 shares for 2": {"100"}, "from 0.01 to 100": {"100", "0"}} {
		_, err := fsmtest.Do(e.Operator, project.SetPayer, &pb.SetPayerRequest{
			Project: physics, Accounts: []string{"/account/rich", "/account/poor"}, Resources: []string{"/resource"}, Shares: shares,
		})
		wantFault(t, err, fault.Invalid, want)
	}
}

func TestPayAnOldDebtFromANewAllocation(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.grant(grantOf("10", "03-01", "04-01"))
	e.spend(30, "03-01")
	e.at("2026-04-10T00:00:00Z")
	e.grant(grantOf("15", "04-01", "12-01"))
	e.wantBills("2026-03", "30.00 10.00 20.00 USD")
	req := &pb.PayDebtsRequest{Project: physics, Allocation: "2"}
	paid := fsmtest.Must(e.Operator, billing.PayDebts, req).Debts[0]
	wantText(t, "paid and due", paid.Paid+" "+paid.Due, "15.00 5.00")
	_, err := fsmtest.Do(e.Operator, billing.PayDebts, req)
	wantFault(t, err, fault.Insufficient, "cannot pay any of the 5.00 USD")
	_, err = fsmtest.Do(e.cloud, billing.PayDebts, req)
	if err == nil {
		t.Error("the provider spent the project's allocation")
	}
	e.verify()
}

func TestACreditCancelsTheDebtBeforeItRefunds(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.grant(grantOf("10", "03-01", "12-01"))
	e.spend(12, "03-01", "id=calls")
	credit := func(amount string) (string, error) {
		res, err := fsmtest.Do(e.Operator, billing.Credit, &pb.CreditRequest{Project: physics, Resource: store, Amount: amount, Reason: "outage"})
		var got []string
		for _, c := range res.GetCredits() {
			got = append(got, c.Account+":"+c.Amount)
		}
		return strings.Join(got, " "), err
	}
	_, err := credit("12.01")
	wantFault(t, err, fault.Insufficient, "only 12.00 USD")
	got, _ := credit("5")
	wantText(t, "the credit", got, ":2.00 /account/pool/allocation-1:3.00")
	s := e.statementIn(e.Operator, "2026-03")
	wantText(t, "the statement", fmt.Sprint(s.Charges, " ", s.Corrections, " ", s.Payments, " ", s.ClosingBalance), "12.00 -5.00 7.00 0.00")
	e.void(store, "calls") // which gives back only what the credit has left
	e.wantBalance("/account/cloud", "0.00")
	e.wantAllocations("active 0.00 10.00")
	wantText(t, "the balance", e.statementIn(e.Operator, "2026-03").ClosingBalance, "0.00")
	e.verify()
}

func TestAnAllocationRenews(t *testing.T) {
	t.Parallel()
	e := centre(t)
	req := grantOf("600", "03-01", "06-16")
	req.Renew = "month"
	e.grant(req)
	e.spend(500, "03-01")
	e.at("2026-04-02T00:00:00Z")
	e.wantAllocations("ended 500.00 0.00, active 0.00 500.00") // the pool has no more
	e.fund(pool, "1000.00")
	e.at("2026-04-03T00:00:00Z")
	e.wantAllocations("ended 500.00 0.00, active 0.00 600.00")
	e.at("2026-08-01T00:00:00Z")
	e.settle()
	var ends []string
	for _, a := range e.allocations() {
		ends = append(ends, time.Unix(0, a.EndUnixNanos).UTC().Format("01-02"))
	}
	wantText(t, "the ends", strings.Join(ends, " "), "04-01 05-01 06-01 06-16")
	e.wantBalance(pool, "1500.00")
	e.verify()
}

func TestCancellingStopsTheRenewals(t *testing.T) {
	t.Parallel()
	e := centre(t)
	req := grantOf("10", "03-01", "12-01")
	req.Renew = "month"
	e.grant(req)
	fsmtest.Must(e.Operator, billing.CancelAllocation, &pb.CancelAllocationRequest{Allocation: "1"})
	e.at("2026-04-02T00:00:00Z")
	e.spend(1, "04-01")
	e.wantAllocations("cancelled 0.00 0.00")
	e.wantBills("2026-04", "1.00 0.00 1.00 USD")
}

func TestWhatIsReservedAheadIsLeft(t *testing.T) {
	t.Parallel()
	e := withCluster(centre(t))
	e.grant(grantOf("100", "03-01", "12-01"))
	req := allowRequest()
	req.Sizes = []*pb.AllowanceSize{{Project: physics, Want: 1 << 40, Running: 36}}
	fsmtest.Must(e.Operator, billing.Allow, req)
	res, err := fsmtest.Ask(e.Operator, slurm.Allowances, &pb.AllowancesRequest{})
	if err != nil {
		t.Fatal(err)
	}
	allowance, allocation := res.Allowances[0], e.allocations()[0]
	if allowance.Held != "100.00" || allowance.Running == "0.00" {
		t.Fatalf("the allowance is %v, want it to hold everything, and some of that for running jobs", allowance)
	}
	wantText(t, "left and reserved", allocation.Left+" "+allocation.Reserved, allowance.Left+" "+allowance.Running)
}

func TestAMaxCountsOnceWhenLabelsChange(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.submit("store 2026-03-01T01:00:00Z gib=10 space=old id=old", "store 2026-03-01T02:00:00Z gib=15 space=new id=new", "store 2026-03-01T02:00:00Z gib=5 instance=other")
	e.settle()
	e.wantBill("2026-03", "24.00", "24.00")
	e.wantUsed("2026-03", "calls=0 0, gib=20 24")
	e.void(store, "new")
	e.wantBill("2026-03", "18.00", "18.00")
	e.verify()
}

func TestAStrayStopLeavesOtherInstancesAlone(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.put(&pb.UsagePlan{Resource: vm, Name: "old", WithoutPrice: "free", Revenue: []string{"/account/cloud"}, Metrics: []*pb.UsageMetric{{
		Name: "now", Function: "interval", Per: 3_600_000, Before: product("was"), Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}},
	}}})
	e.submit("vm 2026-03-01T02:00:00Z plan=old now=1 was=0", "vm 2026-03-01T06:00:00Z plan=old now=0 was=1", "vm 2026-03-01T08:00:00Z plan=old now=0 was=1 instance=stray")
	e.settle()
	e.wantBill("2026-03", "4.00", "4.00")
	e.submit("vm 2026-03-01T07:00:00Z plan=old now=1 was=0 instance=stray")
	e.settle()
	e.wantBill("2026-03", "5.00", "5.00")
	e.verify()
}

func TestPagesOfAStatementAddUp(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
	e := funded(t)
	const projects = 520
	var records []string
	for i := range projects {
		name, manager := fmt.Sprint(physics, "/p", i), fmt.Sprint("/user/m", i/100)
		if i%100 == 0 {
			e.Principal(path.Path(manager))
		}
		fsmtest.Must(e.Operator, project.Create, &pb.CreateProjectRequest{Path: name, Manager: manager})
		records = append(records, "store 2026-03-01T01:00:00Z calls=20000 project="+name)
	}
	e.submit(records...)
	var charges, pages int64
	req := &pb.UsageStatementRequest{Paged: true, WithoutPayments: true, MonthUnixNanos: monthStart("2026-01"), LastMonthUnixNanos: monthStart("2026-12")}
	for more := true; more; pages++ {
		res, err := fsmtest.Ask(e.Operator, billing.Statement, req)
		if err != nil {
			t.Fatal(err)
		}
		charges += centsOf(res.Assets[0].Charges)
		req.Cursor, more = res.Cursor, res.Cursor != ""
	}
	if charges != projects*100 || pages != 2 {
		t.Errorf("%d pages have %d cents, want 2 with %d", pages, charges, projects*100)
	}
}

func TestReplacingAPayerFromItsStartDoesNotMakeUsageFree(t *testing.T) {
	t.Parallel()
	e := estateAt(t, project.CoveredPayersFormat-1) // later formats leave the other resources to the first payer
	e.pays(physics, "1000", "/account/physics")
	fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{
		Project: physics, Accounts: []string{"/account/physics"}, Resources: []string{vm}, StartUnixNanos: midnight("01-01"),
	})
	e.Upgrade()
	e.spend(5, "03-01")
	e.wantBills("2026-03", "5.00 0.00 5.00 USD")
}

func TestAVoidedMaxIsNotChargedAgain(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.account("/account/next", "100.00")
	e.submit("store 2026-03-01T01:00:00Z gib=10", "store 2026-03-01T02:00:00Z gib=50 id=wrong")
	e.void(store, "wrong")
	e.pays(physics, "", "/account/next")
	e.at("2026-03-03T00:00:00Z")
	e.submit("store 2026-03-02T12:00:00Z gib=50 instance=other")
	e.settle()
	e.wantBalance("/account/physics", "988.00")
	e.wantBalance("/account/next", "40.00")
}

func TestLaterAllocationsPayOnlyForTheirPeriod(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.grant(grantOf("1", "03-01", "03-03"))
	e.at("2026-03-20T00:00:00Z")
	e.spend(10, "03-10")
	e.spend(20, "03-18")
	e.grant(grantOf("15", "03-15", "12-01"))
	e.grant(grantOf("100", "03-15", "12-01"))
	e.wantAllocations("ended 0.00 0.00, active 15.00 0.00, active 5.00 95.00")
	e.verify()
}

func TestACancelledAllocationPaysLateUsageFromWhatWasCarriedIn(t *testing.T) {
	t.Parallel()
	e := centre(t)
	first := grantOf("90", "03-01", "03-03")
	first.AtEnd = "carry-over"
	e.grant(first)
	e.grant(renewing("1", grantOf("10", "03-03", "12-01")))
	e.at("2026-03-20T00:00:00Z")
	fsmtest.Must(e.Operator, billing.CancelAllocation, &pb.CancelAllocationRequest{Allocation: "2"})
	e.grant(renewing("1", grantOf("5", "03-20", "12-01")))
	e.spend(50, "03-10")
	e.wantAllocations("ended 0.00 0.00, cancelled 50.00 0.00, active 0.00 55.00")
	e.verify()
}

func TestAMonthThatWasFreeStaysSoAfterTheUpgrade(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 3)
	e.account(pool, "1000.00")
	e.grant(grantOf("1", "03-01", "12-01"))
	fsmtest.Must(e.Operator, billing.CancelAllocation, &pb.CancelAllocationRequest{Allocation: "1"})
	e.submit("vm 2026-03-01T00:00:00Z gib=1")
	for _, day := range []string{"03-02", "04-01", "04-02", "04-10"} {
		e.at("2026-" + day + "T00:00:00Z")
	}
	e.Upgrade()
	fsmtest.Must(e.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{
		Resource: vm, Name: "basic", Metric: "gib-hours", Price: "1", Reason: "typo", FromUnixNanos: monthStart("2026-03"),
	})
	e.settle()
	e.wantBills("2026-03", "7.44 0.00 0.00 USD") // as when it closed
	e.wantBalance("/account/cloud", "0.00")
}

func TestAnAccountsAdminEndsOnlyItsOwnPayer(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.account("/account/later", "100.00")
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/later"}, StartUnixNanos: midnight("06-01")})
	owner := e.Principal("/user/owner", "/role/owner")
	e.Clause("/project", command.View)
	e.Clause("/account", command.View)
	e.Clause("/account/later", command.Admin, "/role/owner")
	fsmtest.Must(owner, project.SetPayer, &pb.SetPayerRequest{Project: physics})
	e.at("2026-03-05T00:00:00Z")
	e.spend(5, "03-04")
	e.wantBalance("/account/physics", "995.00")
	e.at("2026-06-05T00:00:00Z")
	e.spend(5, "06-04")
	e.wantBalance("/account/physics", "995.00")
	e.wantBills("2026-06", "5.00 0.00 5.00 USD")

	e.at("2026-08-05T00:00:00Z")
	fsmtest.Must(e.Operator, billing.WriteOff, &pb.WriteOffRequest{Project: physics, Resource: store, MonthUnixNanos: monthStart("2026-06"), Reason: "no grant"})
	wantText(t, "the reason", e.bills("2026-06")[0].WriteOffReason, "no grant")
}

func TestAVoidAfterABackdatedRecordRefundsOnce(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.account("/account/second", "100.00")
	e.account("/account/third", "100.00")
	e.grant(grantOf("10", "03-01", "12-01"))
	e.pays(physics, "", "/account/second")
	e.spend(10, "03-01", "id=first")
	e.spend(5, "03-01", "id=second")
	e.at("2026-03-03T00:00:00Z")
	e.pays(physics, "", "/account/third")
	e.at("2026-03-05T00:00:00Z")
	e.spend(1, "03-04")
	e.wantSubmit("counted", "store 2026-03-02T10:00:00Z calls=0")
	e.void(store, "first")
	e.wantAllocations("active 6.00 4.00")
	e.wantBalance("/account/second", "100.00")
	e.wantBalance("/account/third", "100.00")
	e.verify()
}

func TestReassignedUsageStaysPaidUnderALowerBudget(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.withEuros()
	e.account("/account/first", "100.00")
	e.account("/account/second", "100.00")
	march := instant("2026-03-01T00:00:00Z").UnixNano()
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/first"}, StartUnixNanos: march})
	e.wantSubmit("counted", "vm 2026-03-02T00:00:00Z gib=1 plan=both")
	e.at("2026-03-02T20:00:00Z")
	e.wantSubmit("counted", "vm 2026-03-02T20:00:00Z gib=0 plan=both")
	e.settle()

	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/first", "/account/second"}, Most: "5.00", StartUnixNanos: march})
	fsmtest.Must(e.Operator, billing.Reassign, &pb.ReassignRequest{Project: physics, Resource: vm, MonthUnixNanos: march, Reason: "a second account"})
	e.wantBills("2026-03", "20.00 20.00 0.00 USD")
	e.wantBalance("/account/first", "80.00")
	e.verify()
}

func TestALaterPayerPaysNoShareOfEarlierUsage(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.account("/account/empty", "")
	e.account("/account/small", "45.00")
	e.account("/account/later", "100.00")
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/empty", "/account/small"}, Shares: []string{"50", "50"}})
	e.spend(80, "03-01")
	e.at("2026-03-11T00:00:00Z")
	e.spend(20, "03-10")

	// Of the second record, the first account owes 10.00 and the second 5.00.
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/later"}, StartUnixNanos: midnight("03-05")})
	for range 3 {
		e.settle()
		e.wantBalance("/account/later", "85.00")
	}
	e.verify()
}

// The later payer owes what the first account cannot pay of the second record, and what the second
// account has not paid of it. Rounding may move a cent, but only once.
func TestALaterPayerPaysOddCentsOnce(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	const callsPerCent = 200
	random := rand.New(rand.NewPCG(1, 1))
	for range 40 {
		early, late, share := 8000+random.IntN(100), 2000+random.IntN(100), 46+random.IntN(10)
		e := newEstate(t)
		e.account("/account/empty", "")
		e.account("/account/small", "45.00")
		e.account("/account/later", "100.00")
		e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/empty", "/account/small"}, Shares: []string{fmt.Sprint(100 - share), fmt.Sprint(share)}})
		e.at("2026-03-11T00:00:00Z")
		e.wantSubmit("counted", fmt.Sprintf("store 2026-03-09T01:00:00Z calls=%d", early*callsPerCent))
		e.wantSubmit("counted", fmt.Sprintf("store 2026-03-10T01:00:00Z calls=%d", late*callsPerCent))
		e.settle()
		e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/later"}, StartUnixNanos: midnight("03-10")})

		unpaid := early * (100 - share) / 100
		allowed := []string{fmt.Sprintf("%d.%02d", unpaid/100, unpaid%100), fmt.Sprintf("%d.%02d", (unpaid+1)/100, (unpaid+1)%100)}
		for range 3 {
			e.settle()
			due := e.bills("2026-03")[0].Due
			if !slices.Contains(allowed, due) {
				t.Fatalf("%d and %d cents with a share of %d %%: %s is due, want one of %v", early, late, share, due, allowed)
			}
			allowed = []string{due}
		}
	}
}

func TestALaterPayerLeavesNoOddCentDue(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.account("/account/first", "40.00")
	e.account("/account/second", "40.01")
	e.account("/account/later", "100.00")
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/first", "/account/second"}, Shares: []string{"50", "50"}})
	e.at("2026-03-11T00:00:00Z")
	e.wantSubmit("counted", "store 2026-03-09T01:00:00Z calls=1600200")
	e.wantSubmit("counted", "store 2026-03-10T01:00:00Z calls=400200")
	e.settle()
	e.wantBills("2026-03", "100.02 80.01 20.01 USD")

	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/later"}, StartUnixNanos: midnight("03-10")})
	e.settle()
	e.wantBills("2026-03", "100.02 100.02 0.00 USD")
}

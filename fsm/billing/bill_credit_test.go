package billing_test

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
)

// credited has three records of 10.00 on one bill, of which 5.00 are credited.
func credited(t *testing.T, fund func(*estate)) *estate {
	e := centre(t)
	fund(e)
	for _, id := range []string{"first", "second", "third"} {
		e.spend(10, "03-01", "id="+id)
	}
	fsmtest.Must(e.Operator, billing.Credit, &pb.CreditRequest{Project: physics, Resource: store, Amount: "5", Reason: "outage"})
	return e
}

// wantNet checks the credit on the statement, what the provider keeps, and what is due.
func (e *estate) wantNet(corrections, revenue, due string) {
	e.t.Helper()
	e.settle()
	s := e.statementIn(e.Operator, "2026-03")
	wantText(e.t, "the corrections and the balance", s.Corrections+" "+s.ClosingBalance, corrections+" "+due)
	e.wantBalance("/account/cloud", revenue)
	e.verify()
}

func TestAVoidLeavesACreditWhole(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fund         func(*estate)
		revenue, due string
	}{
		"allocation": {func(e *estate) { e.grant(grantOf("100", "03-01", "12-01")) }, "15.00", "0.00"},
		"debt":       {func(e *estate) { e.grant(grantOf("12", "03-01", "12-01")) }, "12.00", "3.00"},
		"allocation and payer": {func(e *estate) {
			e.account("/account/second", "100.00")
			e.grant(grantOf("12", "03-01", "12-01"))
			e.pays(physics, "", "/account/second")
		}, "15.00", "0.00"},
	} {
		for _, id := range []string{"first", "second", "third"} {
			t.Run(name+"/"+id, func(t *testing.T) {
				e := credited(t, c.fund)
				e.void(store, id)
				e.wantNet("-5.00", c.revenue, c.due)
			})
		}
	}
}

func TestACreditShrinksOnlyToWhatItsPartCosts(t *testing.T) {
	t.Parallel()
	e := credited(t, func(e *estate) { e.grant(grantOf("100", "03-01", "12-01")) })
	correct := func(price string) {
		fsmtest.Must(e.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{
			Resource: store, Name: "basic", Metric: "calls", Price: price, Reason: "typo", FromUnixNanos: monthStart("2026-03"),
		})
	}
	correct("0.025") // half
	e.wantNet("-5.00", "10.00", "0.00")
	correct("0.005")
	e.wantNet("-3.00", "0.00", "0.00")
	e.void(store, "second")
	e.wantNet("-2.00", "0.00", "0.00")
}

func TestACreditLeavesLaterFundsInTheirPeriod(t *testing.T) {
	t.Parallel()
	e := centre(t)
	fsmtest.Must(e.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/empty", Asset: "USD"})
	e.pays(physics, "", "/account/empty")
	e.spend(10, "03-01", "id=credited")
	fsmtest.Must(e.Operator, billing.Credit, &pb.CreditRequest{Project: physics, Resource: store, Reason: "outage"})
	e.at("2026-03-21T00:00:00Z")
	e.spend(10, "03-10", "id=covered")
	e.spend(20, "03-05")
	e.grant(grantOf("100", "03-10", "12-01"))
	e.settle()
	wantText(t, "what the allocation pays", e.allocations()[0].Used, "10.00")
	e.void(store, "credited")
	e.void(store, "covered")
	e.settle()
	wantText(t, "what it pays without usage in its period", e.allocations()[0].Used, "0.00")
	e.verify()
}

package billing_test

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// TestTheRulesOfWhoPays has corrections whose results follow from the rules in docs/manage/payers.md alone.
func TestTheRulesOfWhoPays(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name string
		run  func(*estate)
		want string
	}{
		{"an allocation reuses its refund", func(e *estate) {
			e.grant(grantOf("100", "03-01", "04-01"))
			e.spend(80, "03-05", "id=wrong")
			e.spend(70, "03-20")
			e.void(store, "wrong")
		}, "03-20 70.00 [allocation-1 70.00]"},
		{"but only on its own days", func(e *estate) {
			e.grant(grantOf("100", "03-01", "03-26"))
			e.spend(80, "03-05", "id=wrong")
			e.at("2026-03-28T00:00:00Z")
			e.spend(70, "03-27")
			e.void(store, "wrong")
		}, "03-27 70.00 [a 70.00]"},
		{"a lower price refunds the payer first", func(e *estate) {
			e.grant(grantOf("100", "03-01", "04-01"))
			e.spend(200, "03-05")
			e.spend(100, "03-20")
			fsmtest.Must(e.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{Resource: store, Name: "basic", Metric: "calls", Price: "0.025", Reason: "a typo"})
		}, "03-05 100.00 [allocation-1 100.00]; 03-20 50.00 [a 50.00]"},
		{"a credit refunds the latest days", func(e *estate) {
			e.paysFrom("03-15", grantB)
			e.spend(100, "03-05")
			e.spend(40, "03-20")
			e.creditMarch("60")
		}, "03-05 100.00 [credit 20.00, a 80.00]; 03-20 40.00 [credit 40.00]"},
		{"a credit cancels debts", func(e *estate) {
			e.payerEndedOn("03-15")
			e.spend(100, "03-05")
			e.spend(40, "03-20")
			e.creditMarch("60")
		}, "03-05 100.00 [credit 20.00, a 80.00]; 03-20 40.00 [credit 40.00]"},
		{"a write-off falls before a payment", func(e *estate) {
			e.pays(physics, "50", grantA)
			e.spend(60, "03-05", "id=wrong")
			e.spend(40, "03-05")
			fsmtest.Must(e.Operator, billing.WriteOff, &pb.WriteOffRequest{Project: physics, Resource: store, Reason: "no budget"})
			e.void(store, "wrong")
		}, "03-05 40.00 [a 40.00]"},
		{"backdated funds pay only debts", func(e *estate) {
			e.pays(physics, "120", grantA)
			e.spend(100, "03-05")
			e.spend(60, "03-20")
			e.paysFrom("03-01", grantB)
			e.settle()
		}, "03-05 100.00 [a 100.00]; 03-20 60.00 [a 20.00, b 40.00]"},
		{"a credit stays in a reassignment", func(e *estate) {
			e.spend(100, "03-05")
			e.creditMarch("30")
			e.spend(50, "03-20")
			e.paysFrom("03-01", grantB)
			e.paysFrom("03-15", grantA)
			e.mustReassignMarch(store)
		}, "03-05 100.00 [credit 30.00, b 70.00]; 03-20 50.00 [a 50.00]"},
		{"a frozen account stops a reassignment", func(e *estate) {
			e.spend(100, "03-05")
			fsmtest.Must(e.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: grantA, Frozen: new(true)})
			e.paysFrom("03-01", grantB)
			wantFault(e.t, e.reassignMarch(store), fault.Conflict, "/account/a is frozen")
		}, "03-05 100.00 [a 100.00]"},
		{"a closed month is corrected in the open one", func(e *estate) {
			e.payerEndedOn("03-15")
			e.spend(100, "03-05")
			e.spend(30, "03-20", "id=wrong")
			e.spend(20, "03-20")
			e.at("2026-04-10T00:00:00Z")
			fsmtest.Must(e.Operator, billing.PayDebts, &pb.PayDebtsRequest{Project: physics, Account: grantB})
			e.void(store, "wrong")
			e.wantSumsInFile("03-01", "100.00 0.00")
			e.wantSumsInFile("04-01", "0.00 20.00")
		}, "03-05 100.00 [a 100.00]; 03-20 20.00 [b 20.00]"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			e := withGrants(t, system.Format)
			test.run(e)
			e.wantItems(test.want)
			e.verify()
		})
	}
}

// wantSumsInFile checks what the file of a month charges grants A and B.
func (e *estate) wantSumsInFile(day, want string) {
	e.t.Helper()
	cents := make(map[string]int64)
	for _, row := range ask(e, e.Operator, billing.Recharges, &pb.RechargesRequest{MonthUnixNanos: midnight(day), Final: true}).Rows {
		cents[row.Account] += centsOf(row.Amount)
	}
	wantText(e.t, "the file's sums", dollars(cents[grantA])+" "+dollars(cents[grantB]), want)
}

package billing_test

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (e *estate) creditDay(amount string, day int64) error {
	_, err := fsmtest.Do(e.Operator, billing.Credit, &pb.CreditRequest{Project: physics, Resource: store, DayUnixNanos: day, Amount: amount, Reason: "outage"})
	return err
}

func TestCreditForADayRefundsThatDaysGrant(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.paysFrom("03-15", grantB)
	e.spend(100, "03-05")
	e.spend(100, "03-20", "id=wrong")
	e.at("2026-04-10T00:00:00Z")
	wantFault(t, e.creditDay("101", midnight("03-05")), fault.Insufficient, "only 100.00 USD")
	wantFault(t, e.creditDay("1", midnight("03-06")), fault.NotFound, "on 2026-03-06 (billed in 2026-03)")
	wantFault(t, e.creditDay("1", -1), fault.Invalid, "the day is before 1970")
	if err := e.creditDay("40", midnight("03-05")); err != nil {
		t.Fatal(err)
	}
	e.void(store, "wrong")
	e.wantFile("2026-04", "open: 2026-03 refund a -40.00 outage, 2026-03 refund b -100.00 a mistake wrong")
	e.verify()
}

func TestCreditWhoseRefundPaysADebtSaysSo(t *testing.T) {
	t.Parallel()
	e := withGrants(t, 5)
	e.pays(physics, "100", grantA)
	e.spend(100, "03-05")
	e.spend(30, "03-15")
	req := marchCredit("40", "")
	req.DayUnixNanos = midnight("03-05")
	res := fsmtest.Must(e.Operator, billing.Credit, req)
	wantText(t, "the postings", describePostings(res.Postings), "2026-03 credit 30.00 outage, 2026-03 refund a -10.00 outage")
}

package billing_test

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

func TestAReassignmentThatMovesNoUsageMovesNoMoney(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 5) // which bills a late record in the open month
	e.account("/account/old", "1.00")
	e.account("/account/a", "100.00")
	e.account("/account/b", "100.00")
	e.pays(physics, "1000", "/account/old")
	e.at("2026-04-04T00:00:00Z")
	e.submit("store 2026-03-31T23:00:00Z calls=820000")
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true})
	e.Upgrade()
	accounts, shares := []string{"/account/a", "/account/b"}, []string{"50", "50"}
	e.setPayer(&pb.SetPayerRequest{Accounts: accounts, Shares: shares, Most: "100", StartUnixNanos: midnight("04-01")})
	e.settle()
	e.setPayer(&pb.SetPayerRequest{Accounts: accounts, Shares: shares, Most: "10"})

	fsmtest.Must(e.Operator, billing.Reassign, &pb.ReassignRequest{Project: physics, Resource: store, Reason: "to be sure"})
	e.wantBills("2026-04", "41.00 41.00 0.00 USD")
	e.verify()
}

func TestAWriteOffFollowsItsUsageWhenOtherUsageTakesItsPlace(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.account("/account/a", "1.00")
	e.account("/account/b", "100.00")
	e.account("/account/c", "60.00")
	paysFrom := func(account, day string) {
		e.setPayer(&pb.SetPayerRequest{Accounts: []string{account}, StartUnixNanos: midnight(day)})
	}
	paysFrom("/account/b", "03-01")
	paysFrom("/account/a", "03-10")
	e.at("2026-03-16T00:00:00Z")
	e.spend(50, "03-05")
	e.spend(101, "03-15")
	paysFrom("/account/c", "03-10")
	e.settle()
	fsmtest.Must(e.Operator, billing.WriteOff, &pb.WriteOffRequest{Project: physics, Resource: store, MonthUnixNanos: midnight("03-01"), Reason: "hopeless"})
	e.fund("/account/a", "100.00")
	e.fund("/account/c", "100.00")

	paysFrom("/account/a", "03-01")
	paysFrom("/account/c", "03-10")
	fsmtest.Must(e.Operator, billing.Reassign, &pb.ReassignRequest{Project: physics, Resource: store, Reason: "wrong dates"})
	e.wantBalance("/account/a", "51.00")
	e.wantBalance("/account/b", "100.00")
	e.wantBalance("/account/c", "99.00") // 101.00 less the 40.00 that are written off
	e.verify()
}

package billing_test

import (
	"fmt"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

func TestAPayerThatEndedBeforeTheUpgradePaysNoLaterUsage(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for _, test := range []struct {
		name, upgradeAt string
		// emptyRecords is how many more records the bill has.
		emptyRecords int
	}{
		{"upgraded on the same day", "2026-03-10T15:00:00Z", 0},
		{"upgraded a week later", "2026-03-17T15:00:00Z", 0},
		{"with too many records to trace", "2026-03-17T15:00:00Z", 10_000},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			e := estateAt(t, 3)
			e.pays(physics, "1000", "/account/physics")
			e.at("2026-03-10T12:00:00Z")
			e.wantSubmit("counted", "store 2026-03-10T11:00:00Z calls=300000")
			e.submitEmpty(test.emptyRecords, "2026-03-10T11:30:00Z")
			e.settle()
			fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{Project: physics})
			e.at("2026-03-10T14:00:00Z")
			e.wantSubmit("counted", "store 2026-03-10T13:00:00Z calls=600000")
			e.at(test.upgradeAt)
			e.settle()
			e.wantBills("2026-03", "45.00 15.00 30.00 USD")

			e.Upgrade()
			e.settle()
			e.wantBills("2026-03", "45.00 15.00 30.00 USD")
		})
	}
}

func TestAPayerThatEndsAfterTheUpgradePaysItsUnsettledUsage(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	e := estateAt(t, 3)
	e.pays(physics, "1000", "/account/physics")
	e.at("2026-03-10T12:00:00Z")
	e.submitEmpty(10_000, "2026-03-10T10:00:00Z")
	e.settle()
	e.wantSubmit("counted", "store 2026-03-10T11:00:00Z calls=300000")
	e.Upgrade()
	fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{Project: physics})
	e.settle()
	e.wantBills("2026-03", "15.00 15.00 0.00 USD")
}

func TestUsageFromBeforeTheUpgradeKeepsItsPayer(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, backdatedTo string
		endedFirst        bool
	}{
		{"replaced from today", "03-10", false},
		{"replaced from yesterday", "03-09", false},
		{"replaced entirely", "03-01", false},
		{"ended and then replaced", "03-10", true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			e := estateAt(t, 3)
			e.account("/account/next", "100.00")
			e.pays(physics, "1000", "/account/physics")
			e.spend(1, "03-01")
			e.at("2026-03-10T12:00:00Z")
			e.wantSubmit("counted", "store 2026-03-10T11:00:00Z calls=600000")
			e.Upgrade()
			if test.endedFirst {
				fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{Project: physics})
			}
			e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/next"}, StartUnixNanos: midnight(test.backdatedTo)})
			e.wantSubmit("counted", "store 2026-03-10T11:30:00Z calls=100000")
			e.settle()
			e.wantBills("2026-03", "36.00 36.00 0.00 USD")
			e.wantBalance("/account/next", "95.00")
			e.verify()
		})
	}
}

func TestASuccessorPaysFromWhereAPayerEndedBeforeTheUpgrade(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 3)
	e.account("/account/old", "100.00")
	e.account("/account/next", "100.00")
	e.pays(physics, "1000", "/account/old")
	e.at("2026-03-10T12:00:00Z")
	e.wantSubmit("counted", "store 2026-03-10T11:00:00Z calls=300000")
	e.settle()
	fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{Project: physics})
	e.at("2026-03-10T14:00:00Z")
	e.wantSubmit("counted", "store 2026-03-10T13:00:00Z calls=600000")
	e.settle()

	e.Upgrade()
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/next"}})
	e.settle()
	e.wantBalance("/account/old", "85.00")
	e.wantBalance("/account/next", "70.00")
}

func TestAPayerPaysNoOldDebtForAResourceThatItGaveUp(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 3)
	e.pays(physics, "1000", "/account/physics")
	e.spend(15, "03-01")
	fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{Project: physics})
	e.at("2026-03-11T00:00:00Z")
	e.spend(30, "03-10")
	fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{Project: physics, Accounts: []string{"/account/physics"}, Resources: []string{vm}})
	e.settle()
	e.wantBills("2026-03", "45.00 15.00 30.00 USD")

	e.Upgrade()
	e.settle()
	e.wantBills("2026-03", "45.00 15.00 30.00 USD")
}

// submitEmpty submits records that cost nothing. Their count is a multiple of billing.MaxRecords.
func (e *estate) submitEmpty(count int, at string) {
	e.t.Helper()
	for range count / billing.MaxRecords {
		req := &pb.SubmitUsageRequest{}
		for range billing.MaxRecords {
			req.Records = append(req.Records, e.record(fmt.Sprintf("store %s calls=0", at)))
		}
		fsmtest.Must(e.Operator, billing.Submit, req)
	}
}

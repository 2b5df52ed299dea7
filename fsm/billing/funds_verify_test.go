package billing_test

import (
	"strings"
	"testing"

	"acquired/fsm/billing/internal/slurm"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

func TestVerifyFindsErrorsInFunds(t *testing.T) {
	t.Parallel()
	for mistake, want := range map[string]string{
		"orphaned hold":               "hold tab#1.1 reserves 0.01 USD, but does not belong to any job, sale, allowance or drive",
		"released hold":               "reserves 29.99 USD in the ledger, but its owner has recorded 30.00",
		"miscounted budget":           "the budget of /project/physics for 2026-03 shows 49.99 USD as used, but its payments and holds add up to 50.00",
		"wrong account in a budget":   "by one account, but that account's payments",
		"reservation counted as paid": "shows 0.00 USD as reserved by one account, but that account's holds add up to",
		"lost budget":                 "shows 0.00 USD as used, but its payments and holds add up to 50.00",
		"unrecorded payment":          "allocation 1 of /project/physics has used 9.99 USD, but its payments minus refunds are 10.00",
		"grown line":                  "its line for billing has the quantity 31, but its items add up to 30",
		"stale totals":                "its stored totals do not match its items",
		"unposted payment":            "the monthly files charge account /account/physics a total of 20.00 USD, but the ledger shows 20.01",
		"posting without money":       "the monthly files charge account /account/other a total of 0.01 USD, but the ledger shows 0.00",
	} {
		e := withCluster(centre(t))
		e.pays(physics, "100", "/account/physics")
		e.grant(grantOf("10", "03-01", "12-01"))
		e.resize(&pb.AllowanceSize{Want: 60}, "60 60 110")
		e.ran("2026-03-02T00:00:00Z billing=30")
		e.verify()
		fsmtest.Must(e.Operator, plantFundsError, &pb.StopUsageRequest{Instance: mistake})
		if got := e.findings(); !strings.Contains(got, want) {
			t.Errorf("%s: verify finds %q, want %q", mistake, got, want)
		}
	}
}

func TestAnAllowanceIsReservedInShares(t *testing.T) {
	t.Parallel()
	e := withCluster(centre(t))
	e.account("/account/dean", "44.00")
	fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{
		Project: physics, Accounts: []string{pool, "/account/dean"}, Shares: []string{"56", "44"}, Resources: []string{hpc},
	})
	e.resize(&pb.AllowanceSize{Want: 500}, "100 100 100")
	list, err := fsmtest.Ask(e.Operator, slurm.Allowances, &pb.AllowancesRequest{Project: physics})
	if err != nil {
		t.Fatal(err)
	}
	wantText(t, "the reason", list.Allowances[0].Reason, "the account that pays 44 % of each cost has 0.00 USD available")
	e.resize(&pb.AllowanceSize{Want: 50}, "50 50 100")
	e.ran("2026-03-02T00:00:00Z billing=50")
	e.wantBalance(pool, "972.00")
	e.wantBalance("/account/dean", "22.00")
	e.verify()
}

package billing_test

import (
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
)

func TestPaymentWithoutACostCodeGetsTheOneAtClosing(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.at("2026-03-20T00:00:00Z")
	e.spend(60, "03-05")
	withoutCode := e.Save()
	e.setCostCode("/account", "FIRST")
	e.wantFile("2026-03", "open: 2026-03 payment physics 60.00 FIRST")
	e.spend(40, "03-06")
	e.at("2026-04-02T00:00:00Z")
	e.setCostCode(ownAccount, "CLOSING")
	e.at("2026-04-05T00:00:00Z")
	e.setCostCode(ownAccount, "LATER")
	const sent = "final: 2026-03 payment physics 40.00 FIRST, 2026-03 payment physics 60.00 CLOSING"
	e.wantFile("2026-03", sent)

	e.Restore(withoutCode)
	e.wantFile("2026-03", sent)
	e.wantFile("2026-04", "open: 2026-03 refund physics -40.00 FIRST a backup was restored")
	e.wantSummary("2026-04", "Total -40.00 Paid -40.00 Paid by")
	e.verify()
}

func TestCostCodeLeavesClosedFilesAlone(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 5)
	e.pays(physics, "1000", ownAccount)
	e.at("2026-04-02T00:00:00Z")
	e.spend(60, "03-05")
	e.spend(40, "04-01")
	e.setCostCode(ownAccount, "CODE")
	e.at("2026-04-05T00:00:00Z")
	e.Upgrade()
	e.at("2026-05-05T00:00:00Z")
	e.wantFile("2026-03", "final: 2026-03 payment physics 60.00")
	e.wantFile("2026-04", "final: 2026-04 payment physics 40.00 CODE")
}

func TestCostCodeReachesEveryPostingOfALongFile(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	const credits = 600
	e := funded(t)
	e.at("2026-03-20T00:00:00Z")
	e.spend(60, "03-05")
	for i := range credits {
		req := marchCredit("0.01", "")
		req.Reason = fmt.Sprint("outage ", i)
		fsmtest.Must(e.Operator, billing.Credit, req)
	}
	e.setCostCode(ownAccount, "CODE")
	e.at("2026-04-05T00:00:00Z")
	for e.file("2026-03").Provisional {
		e.wait(1)
	}
	if got := strings.Count(describePostings(e.file("2026-03").Rows), "CODE"); got != credits+1 {
		t.Errorf("%d postings have the code, want %d", got, credits+1)
	}
	e.wantSummary("2026-03", "Corrections -6.00", "more corrections store 2026-03 -1.00")
}

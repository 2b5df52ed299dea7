package billing_test

import (
	"fmt"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

func TestAnImportIntoABilledMonthChargesThePresentPayer(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.project("/project/other")
	e.pays("/project/other", "1000", "/account/physics")
	e.wantSubmit("counted", "store 2026-03-01T00:00:00Z calls=20000 project=/project/other")
	e.at("2026-05-10T00:00:00Z")
	e.setPayer(&pb.SetPayerRequest{Accounts: []string{"/account/physics"}, StartUnixNanos: midnight("05-01")})
	e.importLate(e.recordBy("ada", "store 2026-03-05T00:00:00Z calls=40000"))
	e.load(true, "vm 2026-03-30T00:00:00Z gib=1", "vm 2026-03-31T00:00:00Z gib=0")
	e.settle()
	e.wantBalance("/account/cloud", "3.24")
	may := e.statementIn(e.Operator, "2026-05")
	wantText(t, "May's corrections and balance", may.Corrections+" "+may.ClosingBalance, "2.24 0.00")
	if march := e.marchStatement(); len(march.Assets) > 0 {
		t.Errorf("March's statement was empty, and is now %v", march)
	}
	e.verify()
}

func (e *estate) marchStatement() *pb.UsageStatementResponse {
	res, err := fsmtest.Ask(e.Operator, billing.Statement, &pb.UsageStatementRequest{Project: physics, MonthUnixNanos: midnight("03-01")})
	if err != nil {
		e.t.Fatalf("%v", err)
	}
	return res
}

func TestAnImportedMonthIsFinalAfterADay(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.at("2026-04-05T00:00:00Z")
	e.load(true, "store 2026-03-05T00:00:00Z calls=20000")
	e.wait(23)
	if !e.marchStatement().Provisional {
		t.Error("March is final, although an import can still change it")
	}
	e.load(true, "store 2026-03-06T00:00:00Z calls=20000")
	e.wait(1)
	if e.marchStatement().Provisional {
		t.Error("March is still provisional")
	}
	wantAsSent := e.sendStatement("2026-03")
	e.load(true, "store 2026-03-07T00:00:00Z calls=60000")
	wantAsSent()
	e.wantLines("2026-04", "calls 60 at 0.05: 3.00 for 2026-03")
}

func TestAnImportThatChargedNothingDoesNotBillItsMonth(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.at("2026-04-05T00:00:00Z")
	e.load(true, "store 2026-03-05T00:00:00Z calls=20000")
	e.at("2026-05-05T00:00:00Z")
	e.pays(physics, "1000", "/account/physics")
	e.load(true, "store 2026-03-06T00:00:00Z calls=20000")
	e.wantLines("2026-03", "calls 40 at 0.05: 2.00")
}

func TestMonthlyImportsContinueAfterTheUpgrade(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 5)
	e.pays(physics, "1000", "/account/physics")
	for month := 3; month <= 6; month++ {
		e.at(fmt.Sprintf("2026-%02d-05T00:00:00Z", month+1))
		if month == 4 {
			e.Upgrade()
		}
		e.load(true, fmt.Sprintf("store 2026-%02d-20T00:00:00Z calls=20000", month))
		e.settle()
		e.wantLines(fmt.Sprintf("2026-%02d", month), "calls 20 at 0.05: 1.00")
	}
}

func TestHistoryJoinsTheBalanceOfTheFirstOpenMonth(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.at("2026-04-10T00:00:00Z")
	e.wantSubmit("counted", "store 2026-04-05T00:00:00Z calls=20000")
	e.settle()
	e.at("2026-05-01T12:00:00Z")
	e.setFrozen("/account/physics", true)
	e.load(true, "store 2026-03-05T00:00:00Z calls=40000")
	e.writeOffMarch()
	wantText(t, "April's balance", e.statementIn(e.Operator, "2026-04").ClosingBalance, "0.00")
}

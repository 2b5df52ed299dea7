package billing_test

import (
	"testing"

	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

const creditLine = "/account/credit-line"

func (e *estate) openCreditLine(overdraft string) {
	fsmtest.Must(e.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: creditLine, Asset: "USD", Overdraft: overdraft})
}

func TestAnOverdraftPaysForReservationsFromFormat11(t *testing.T) {
	t.Parallel()
	for name, reachFormat11 := range waysToFormat11 {
		t.Run(name, func(t *testing.T) {
			s := budgetShopAt(t, 10)
			s.openCreditLine("50")
			s.pays(physics, "100", creditLine)
			s.wantNoSale(1)

			reachFormat11(s.Machine)
			s.wantNoSale(5001)
			sale := s.reserve("all", 5000)
			s.wantNoSale(1)
			s.finish(sale, 2000)
			s.wantBalance(creditLine, "-20.00")
			s.verify()
		})
	}
}

func TestABudgetLimitsAnUnlimitedOverdraft(t *testing.T) {
	t.Parallel()
	s := budgetShopAt(t, system.Format)
	s.openCreditLine(ledger.Unlimited)
	s.pays(physics, "100", creditLine)
	s.wantNoSale(10_001)
	withCluster(s.estate).resize(&pb.AllowanceSize{Want: 5000}, "100 100 100")
	s.verify()
}

func TestReservationsAndBillsUseAccountsInTheSameOrder(t *testing.T) {
	t.Parallel()
	for name, spend30 := range map[string]func(*shop){
		"sale": func(s *shop) { s.finish(s.reserve("one", 3000), 3000) },
		"bill": func(s *shop) {
			s.wantSubmit("counted", "store 2026-03-02T00:30:00Z calls=600000")
			s.settle()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := budgetShopAt(t, system.Format)
			s.openCreditLine("20")
			s.pays(physics, "100", creditLine, pool)
			s.wait(1)
			spend30(s)
			s.wantBalance(creditLine, "-20.00")
			s.wantBalance(pool, "990.00")
		})
	}
}

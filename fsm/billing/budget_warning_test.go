package billing_test

import (
	"strings"
	"testing"

	"acquired/fsm/claim"
	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// budgetShopAt is a shop that sells tokens at 0.01, whose project has no allocation, an account with 1000.00 and a
// budget of 100.00. It records events.
func budgetShopAt(t *testing.T, format uint32) *shop {
	t.Helper()
	s := &shop{estate: estateAt(t, format)}
	fsmtest.Must(s.Operator, claim.PutResource, &pb.PutResourceRequest{Path: llm})
	s.put(llmPlan("0.01"))
	s.account(pool, "1000.00")
	s.pays(physics, "100", "/account/physics")
	s.bo = s.join(physics, bo)
	notifytest.Record(s.Machine)
	return s
}

// wantEvents compares the events about money so far, each with its detail "used" or "reason": "budget.low 80.00 USD, funds.refused cap".
func (e *estate) wantEvents(want string) {
	e.t.Helper()
	fsmtest.Must(e.Cluster, system.Tick, &statev1.TickRequest{})
	var got []string
	for _, event := range notifytest.Events(e.Machine) {
		if event.Type != notify.MemberAdded {
			got = append(got, string(event.Type)+" "+event.Detail("used")+event.Detail("reason"))
		}
	}
	wantText(e.t, "the events", strings.Join(got, ", "), want)
	e.verify()
}

func TestBudgetThresholdsCountOnlyPaidMoney(t *testing.T) {
	t.Parallel()
	s := budgetShopAt(t, system.Format)
	s.finish(s.reserve("large", 10_000), 1)
	s.wantEvents("")

	open := s.reserve("open", 1500)
	s.finish(s.reserve("almost", 8000), 7998)
	s.wantEvents("")
	s.finish(s.reserve("cent", 1), 1)
	s.wantEvents("budget.low 80.00 USD")

	last := s.reserve("last", 500)
	s.finish(open, 1500)
	s.wantEvents("budget.low 80.00 USD")
	s.finish(last, 500)
	s.wantEvents("budget.low 80.00 USD, budget.exhausted 100.00 USD")
}

func TestAnExpiredReservationLeavesTheThresholdsAlone(t *testing.T) {
	t.Parallel()
	s := budgetShopAt(t, system.Format)
	s.reserve("forgotten", 9000)
	s.wait(1)
	s.wantEvents("")
	s.spend(80, "03-02")
	s.wantEvents("budget.low 80.00 USD")
}

func TestTheReservationsOfAReplacedPayerAreNotPaidMoney(t *testing.T) {
	t.Parallel()
	s := budgetShopAt(t, system.Format)
	earlier := s.reserve("earlier", 8500)
	s.pays(physics, "100", pool)
	s.finish(s.reserve("later", 100), 100)
	s.wantEvents("")
	s.finish(earlier, 8500)
	s.wait(2)
	s.wantEvents("budget.low 86.00 USD")
}

func TestEachOfSeveralBudgetsCountsItsOwnPayments(t *testing.T) {
	t.Parallel()
	s := budgetShopAt(t, system.Format)
	s.paysOnlyFor(store, "30", pool)
	s.wait(1)
	s.reserve("open", 9000)
	s.wantSubmit("counted", "store 2026-03-02T00:30:00Z calls=500000")
	s.settle()
	s.wantEvents("budget.low 25.00 USD")
}

func TestAnAllowanceCountsAsItsJobsArePaid(t *testing.T) {
	t.Parallel()
	e := withCluster(budgetShopAt(t, system.Format).estate)
	e.resize(&pb.AllowanceSize{Want: 100}, "100 100 100")
	e.wantEvents("")

	e.at("2026-04-02T00:00:00Z") // the hold moves to April's budget
	e.resize(&pb.AllowanceSize{Want: 100}, "100 100 100")
	e.ran("2026-04-01T10:00:00Z billing=79")
	e.settle()
	e.wantEvents("")
	e.ran("2026-04-01T11:00:00Z billing=1")
	e.settle()
	e.wantEvents("budget.low 80.00 USD")
}

// waysToFormat11 each take a state of format 10 to the newest format.
var waysToFormat11 = map[string]func(*fsmtest.Machine){
	"upgrade": (*fsmtest.Machine).Upgrade,
	"repeated upgrade": func(m *fsmtest.Machine) {
		m.Upgrade()
		m.Upgrade()
	},
	"restore": func(m *fsmtest.Machine) {
		backup := m.Save()
		m.Upgrade()
		m.Restore(backup)
	},
}

func TestReservationsOfFormat10AreNotPaidMoney(t *testing.T) {
	t.Parallel()
	for name, reachFormat11 := range waysToFormat11 {
		t.Run(name, func(t *testing.T) {
			s := budgetShopAt(t, 10)
			withCluster(s.estate).resize(&pb.AllowanceSize{Want: 10}, "10 10 100")
			s.finish(s.reserve("paid", 500), 500)
			open := s.reserve("open", 8000)
			const early = "budget.low 95.00 USD"
			s.wantEvents(early)

			reachFormat11(s.Machine)
			s.finish(s.reserve("small", 100), 100)
			s.wantEvents(early)
			s.finish(open, 7500)
			s.wantEvents(early + ", budget.low 81.00 USD")
		})
	}
}

func TestTheUpgradeRepeatsNoThresholdThatWasPaid(t *testing.T) {
	t.Parallel()
	s := budgetShopAt(t, 10)
	s.finish(s.reserve("paid", 8000), 8000)
	open := s.reserve("open", 2000)
	const early = "budget.low 80.00 USD, budget.exhausted 100.00 USD"
	s.wantEvents(early)

	s.Upgrade()
	s.finish(open, 1000)
	s.wantEvents(early)
	s.finish(s.reserve("rest", 1000), 1000)
	s.wantEvents(early + ", budget.exhausted 100.00 USD")
}

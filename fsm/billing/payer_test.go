package billing_test

import (
	"slices"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

func (e *estate) paysOnlyFor(resource, most, account string) {
	e.t.Helper()
	fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{
		Project: physics, Accounts: []string{account}, Resources: []string{resource}, Most: most, KeepOthers: true,
	})
}

func TestSimultaneousPayersHaveSeparateBudgets(t *testing.T) {
	t.Parallel()
	e := withCluster(centre(t))
	notifytest.Record(e.Machine)
	e.paysOnlyFor(store, "30", pool)
	e.paysOnlyFor("/resource", "100", "/account/physics")
	e.at("2026-03-03T00:00:00Z")
	e.spend(20, "03-02", "id=wrong")
	e.resize(&pb.AllowanceSize{Want: 500}, "100 100 100")
	e.spend(25, "03-02")
	e.wantBalance(pool, "970.00")
	e.resize(&pb.AllowanceSize{Want: 500}, "100 100 100") // the debt is the storage payer's
	e.ran("2026-03-02T10:00:00Z billing=40")
	e.settle()
	e.wantBalance("/account/physics", "960.00")
	e.verify()

	e.void(store, "wrong")
	e.wantBalance(pool, "975.00")
	e.resize(&pb.AllowanceSize{Want: 500}, "60 60 60")
	e.verify()

	e.ran("2026-03-02T11:00:00Z billing=60")
	e.settle()
	warnings := slices.DeleteFunc(notifytest.Events(e.Machine), func(event notify.Event) bool { return event.Type != notify.BudgetExhausted })
	if len(warnings) != 2 {
		t.Errorf("the warnings are %v, want one for each budget", warnings)
	}
}

func TestStorageMovesToItsOwnPayerDuringAMonth(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.pays(physics, "30", "/account/physics")
	e.at("2026-03-10T00:00:00Z")
	e.spend(25, "03-05")
	e.paysOnlyFor(store, "20", pool)
	e.at("2026-03-20T00:00:00Z")
	e.spend(50, "03-15")
	e.spend(50, "03-06")
	e.wantBalance(pool, "980.00")
	e.wantBalance("/account/physics", "970.00")
	e.verify()
}

func TestOneAccountCanHaveTwoBudgets(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.paysOnlyFor(store, "30", pool)
	e.paysOnlyFor(vm, "5", pool)
	e.spend(40, "03-02")
	e.wantBalance(pool, "970.00")
}

func TestABackdatedClassAppliesAfterReassigning(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.put(&pb.UsagePlan{Resource: store, Name: "classes", WithoutPrice: "fail", Revenue: []string{"/account/cloud"}, Metrics: []*pb.UsageMetric{{
		Name: "calls", Function: "sum", Per: 1, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}},
		ClassPrices: []*pb.ClassPrice{{Class: "external", Asset: "USD", Amount: "3"}},
	}}})
	e.at("2026-03-20T00:00:00Z")
	e.wantSubmit("counted, counted", "store 2026-03-05T10:00:00Z calls=1 plan=classes", "store 2026-03-15T10:00:00Z calls=10 plan=classes")
	e.at("2026-04-20T00:00:00Z")
	for _, start := range []int64{0, midnight("03-10"), midnight("03-10")} {
		fsmtest.Must(e.Operator, billing.SetClass, &pb.SetClassRequest{Project: physics, Class: "external", StartUnixNanos: start})
	}
	periods := ask(e, e.Operator, funds.Classes, &pb.ClassesRequest{Project: physics}).Periods
	if len(periods) != 1 || periods[0].FromUnixNanos != midnight("03-10") {
		t.Errorf("the periods are %v, want one from 10 March", periods)
	}
	e.settle()
	e.wantBalance("/account/cloud", "11.00")
	fsmtest.Must(e.Operator, billing.Reassign, &pb.ReassignRequest{Project: physics, Resource: store, MonthUnixNanos: midnight("03-01"), Reason: "a spin-off"})
	e.wantBalance("/account/cloud", "31.00")
	e.verify()
}

func TestTheLastCostCodeApplies(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.spend(1, "03-02")
	for _, node := range []string{"/account", "/account/physics"} {
		for _, code := range []string{node + "-old", node + "-new", node + "-old"} {
			annotate := &pb.Annotate{Path: node, Annotation: &pb.Annotation{Tag: "cost-code", Content: &pb.Annotation_Text{Text: code}}}
			fsmtest.Must(e.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Annotate{Annotate: annotate}}}})
			res := ask(e, e.Operator, billing.Recharges, &pb.RechargesRequest{Project: physics, MonthUnixNanos: midnight("03-01")})
			wantText(t, "the cost code", res.Rows[0].CostCode, code)
		}
	}
}

package worklimit_test

import (
	"errors"
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	"acquired/fsm/userlimit"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestTheBudgetOfAFullBatchOfGauges(t *testing.T) {
	if testing.Short() {
		t.Skip("the requests are large")
	}
	t.Parallel()
	for _, test := range []struct {
		format  uint32
		gauges  int
		refused bool
	}{
		{4, 8, true},
		{5, 8, false},
		{system.Format, 8, false},
		{system.Format, 20, true},
	} {
		w := newWorldAt(t, kv.NewMemory(), test.format)
		w.full = true
		w.putPlans()
		names := numbered("g", test.gauges)
		metrics := each(names, func(name string) *pb.UsageMetric {
			return &pb.UsageMetric{Name: name, Function: "gauge", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.5"}}}
		})
		prepare(w, member, billing.PutPlan, plan("machines", metrics...))
		req := &pb.SubmitUsageRequest{Records: w.usageRecords("vm", "machines", w.createProjects(200), names...)}
		if test.format >= fsm.Transact.Since {
			step, _ := anypb.New(req)
			preview := w.send("", member, fsm.Transact.Name, &pb.TransactRequest{Steps: []*anypb.Any{step}, DryRun: true})
			if (preview.Err != nil) != test.refused {
				t.Errorf("%+v: the dry run got %v", test, preview.Err)
			}
		}
		result := w.send("", member, billing.Submit.Name, req)
		t.Logf("%+v: %d units", test, result.Work)
		if test.refused && !isOverBudget(result.Err) || !test.refused && result.Err != nil {
			t.Errorf("%+v: got %v", test, result.Err)
		}
	}
}

func TestAClusterOfFormat3KeepsAcceptingLargeRequests(t *testing.T) {
	if testing.Short() {
		t.Skip("the requests are large")
	}
	t.Parallel()
	w := newWorldAt(t, kv.NewMemory(), 3)
	w.full = true
	prepare(w, cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: system.Format})
	w.putPlans()
	names := numbered("g", billing.MaxMeasures)
	prepare(w, member, billing.PutPlan, plan("machines", each(names, func(name string) *pb.UsageMetric {
		return &pb.UsageMetric{Name: name, Function: "gauge", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.5"}}}
	})...))
	records := w.usageRecords("vm", "machines", w.createProjects(500), names...)
	result := w.send("", member, billing.Submit.Name, &pb.SubmitUsageRequest{Records: records})
	t.Logf("%d units", result.Work)
	if result.Err != nil {
		t.Errorf("a full batch with the most gauges: %v", result.Err)
	}

	prepare(w, operator, userlimit.Set, &pb.SetUserLimitRequest{Name: "work", RestoreDefault: true})
	nodes := changes(each(numbered("/data/n", 10_000), create)...)
	if err := w.send("", member, acl.Change.Name, nodes).Err; !isOverBudget(err) {
		t.Errorf("after a reset: got %v, want it over the budget", err)
	}
	prepare(w, operator, userlimit.Set, &pb.SetUserLimitRequest{Name: "work", Principal: mia, Limit: new(uint64(10_000_000))})
	if err := w.send("", member, acl.Change.Name, nodes).Err; err != nil {
		t.Errorf("with a limit of her own: %v", err)
	}
}

func TestTheLimitOfWorkIsChecked(t *testing.T) {
	for _, test := range []struct {
		format uint32
		limit  uint64
	}{{4, 2_000_000}, {system.Format, 1_599_999}, {system.Format, 100_000_001}} {
		w := newWorldAt(t, kv.NewMemory(), test.format)
		err := w.send("", operator, userlimit.Set.Name, &pb.SetUserLimitRequest{Name: "work", Limit: &test.limit}).Err
		if !errors.Is(err, fault.Invalid) {
			t.Errorf("%+v: got %v, want invalid", test, err)
		}
	}
}

func TestWorkIsAnUnknownLimitUntilFormat5(t *testing.T) {
	w := newWorldAt(t, kv.NewMemory(), 4)
	work := &pb.SetUserLimitRequest{Name: "work", RestoreDefault: true}
	misspelled := &pb.SetUserLimitRequest{Name: "wrok", RestoreDefault: true}
	got := w.send("", operator, userlimit.Set.Name, work).Work
	want := w.send("", operator, userlimit.Set.Name, misspelled).Work
	if got != want {
		t.Errorf("the refusal took %d units, want %d as for any unknown limit", got, want)
	}

	prepare(w, cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 5})
	err := w.send("", operator, userlimit.Set.Name, misspelled).Err
	if err == nil || !strings.HasSuffix(err.Error(), ", work") {
		t.Errorf("got %v, want work among the limits", err)
	}
}

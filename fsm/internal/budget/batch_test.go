package budget_test

import (
	"testing"

	"acquired/fsm/kv"
	"acquired/fsm/system"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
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
		prepare(w, member, usage.PutPlan, plan("machines", metrics...))
		req := &pb.SubmitUsageRequest{Records: w.usageRecords("vm", "machines", w.createProjects(200), names...)}
		result := w.send("", member, usage.Submit.Name, req)
		t.Logf("%+v: %d units", test, result.Work)
		if test.refused && !isOverBudget(result.Err) || !test.refused && result.Err != nil {
			t.Errorf("%+v: got %v", test, result.Err)
		}
	}
}

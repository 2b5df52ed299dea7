package billing_test

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

func TestOnlyAnUnusedPlanIsReplacedAtOnce(t *testing.T) {
	for _, test := range []struct {
		name     string
		before   func(*shop)
		wantCost string
	}{
		{"unused", func(*shop) {}, "2.00"},
		{"an open sale", func(s *shop) { s.reserve("open", 1) }, "1.00"},
		{"a finished sale", func(s *shop) { s.finish(s.reserve("finished", 1), 1) }, "1.00"},
		{"an announced version", func(s *shop) { s.put(llmPlan("0.05")) }, "1.00"},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newShop(t, "0.01")
			test.before(s)
			next := llmPlan("0.20")
			next.Metrics[0].Per, next.Metrics[0].PerMultiplier = 2, 5
			req := &pb.PutPlanRequest{Plan: next, ReplaceUnused: true}
			first := fsmtest.Must(s.Operator, billing.PutPlan, req)
			if again := fsmtest.Must(s.Operator, billing.PutPlan, req); again.Version != first.Version {
				t.Errorf("the same plan again got version %d, want %d", again.Version, first.Version)
			}
			wantText(t, "the cost of 100 tokens", s.finish(s.reserve("next", 100), 100).Cost, test.wantCost)
			s.verify()
		})
	}
}

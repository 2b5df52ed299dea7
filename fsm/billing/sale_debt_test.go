package billing_test

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (s *shop) hasSaleDebts() (found bool) {
	for _, table := range schema.Tables.Tables() {
		if table.Name() == "usage/sale_debt" {
			s.View(func(r *command.ReadView) { found = !table.IsEmpty(r) })
		}
	}
	return found
}

func TestADebtThatEndsLeavesNoRow(t *testing.T) {
	for name, end := range map[string]func(*shop, *pb.Sale){
		"hourly settlement": func(s *shop, _ *pb.Sale) { s.wait(25) },
		"settlement":        func(s *shop, _ *pb.Sale) { s.settle() },
		"void": func(s *shop, sale *pb.Sale) {
			fsmtest.Must(s.Operator, billing.Void, &pb.VoidUsageRequest{Resource: llm, Ids: []string{sale.Id}, Reason: "wrong"})
		},
	} {
		s := newShop(t, "0.01")
		other := s.reserve("", 9000)
		overrun := s.finish(s.reserve("", 1000), 8000)
		fsmtest.Must(s.cloud, billing.Finish, &pb.FinishRequest{Id: other.Id})
		if !s.hasSaleDebts() {
			t.Fatal("the overrun left no debt")
		}
		end(s, overrun)
		if s.hasSaleDebts() {
			t.Errorf("%s: the debt is still stored", name)
		}
	}
}

func TestAMaximumOfZeroRequiresFunds(t *testing.T) {
	for name, exhaust := range map[string]func(*shop){
		"reserved": func(s *shop) { s.reserve("", 10_000) },
		"spent":    func(s *shop) { s.finish(s.reserve("", 1), 10_000) },
		"in debt":  func(s *shop) { s.finish(s.reserve("", 1), 10_020) },
		"released to a debt": func(s *shop) {
			other := s.reserve("", 9000)
			s.finish(s.reserve("", 1), 10_020)
			fsmtest.Must(s.cloud, billing.Finish, &pb.FinishRequest{Id: other.Id})
		},
		"capped": func(s *shop) {
			fsmtest.Must(s.Operator, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: physics, Amount: "1"})
			s.finish(s.reserve("", 100), 100)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t, "0.01")
			free := llmPlan("0")
			free.Name = "free"
			s.put(free)
			wantText(t, "reserved with funds", s.reserve("", 0).Reserved, "0.00")
			exhaust(s)
			order := s.order(bo, "", 0)
			_, err := fsmtest.Do(s.cloud, billing.Reserve, order)
			wantRefusal(t, err, fault.Insufficient, physics)
			order.Plan = free.Name
			fsmtest.Must(s.cloud, billing.Reserve, order)
		})
	}
}

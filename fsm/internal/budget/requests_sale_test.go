package budget_test

import (
	"acquired/fsm/calendar"
	"acquired/fsm/usage"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// saleRequests has sales with the most metrics, and as many open ones as a user can have.
func saleRequests(w *world) {
	w.putPlans()
	names := numbered("m", usage.MaxMeasures)
	prepare(w, member, usage.PutPlan, plan("sums", each(names, func(name string) *pb.UsageMetric {
		return &pb.UsageMetric{Name: name, Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.5"}}}
	})...))
	measures := each(names, func(name string) *pb.SaleMeasure { return &pb.SaleMeasure{Name: name, Quantity: "1"} })
	order := &statev1.ReserveSale{User: member, Resource: vm, Project: physics, Plan: "sums", AtMost: measures}
	sale := fits(w, "the most measures", member, usage.Reserve, order).Sale
	fits(w, "the most measures", member, usage.Finish, &pb.FinishRequest{Id: sale.Id, Measures: measures})
	fits(w, "of a sale", member, usage.Receipt, &pb.UsageReceiptRequest{Id: sale.Id})
	sale = prepare(w, member, usage.Reserve, order).Sale
	fits(w, "an open sale", member, usage.ReleaseSale, &pb.ReleaseSaleRequest{Resource: vm, Id: sale.Id, Reason: "stuck"})

	order.Plan, order.AtMost = "basic", []*pb.SaleMeasure{{Name: "calls", Quantity: "1"}}
	for range w.most(2000) {
		prepare(w, member, usage.Reserve, order)
	}
	w.wait("sales expire", calendar.Day)
}

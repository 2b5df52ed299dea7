package worklimit_test

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
	"acquired/fsm/job"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// saleRequests has sales with the most metrics, and as many open ones as a user can have.
func saleRequests(w *world) {
	w.putPlans()
	names := numbered("m", billing.MaxMeasures)
	prepare(w, member, billing.PutPlan, plan("sums", each(names, func(name string) *pb.UsageMetric {
		return &pb.UsageMetric{Name: name, Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.5"}}}
	})...))
	measures := each(names, func(name string) *pb.SaleMeasure { return &pb.SaleMeasure{Name: name, Quantity: "1"} })
	order := &statev1.ReserveSale{User: member, Resource: vm, Project: physics, Plan: "sums", AtMost: measures}
	sale := fits(w, "the most measures", member, billing.Reserve, order).Sale
	fits(w, "the most measures", member, billing.Finish, &pb.FinishRequest{Id: sale.Id, Measures: measures})
	fits(w, "of a sale", member, billing.Receipt, &pb.UsageReceiptRequest{Id: sale.Id})
	sale = prepare(w, member, billing.Reserve, order).Sale
	fits(w, "an open sale", member, billing.ReleaseSale, &pb.ReleaseSaleRequest{Resource: vm, Id: sale.Id, Reason: "stuck"})

	order.Plan, order.AtMost = "basic", []*pb.SaleMeasure{{Name: "calls", Quantity: "1"}}
	for range w.most(2000) {
		prepare(w, member, billing.Reserve, order)
	}
	w.wait("sales expire", calendar.Day)
}

// A retry opens a reservation for each job, and each reservation is a purchase.
func TestOthersDebtsAreCollectedOncePerCommand(t *testing.T) {
	const queue = "/queue/short"
	w := newWorld(t, kv.NewMemory())
	w.putPlans()
	for _, debtor := range w.createProjects(20) {
		prepare(w, operator, project.SetPayer, &pb.SetPayerRequest{Project: debtor, Accounts: []string{"/account/bank"}, Resources: []string{"/resource"}, Most: "1"})
		prepare(w, operator, project.AddMember, &pb.AddMemberRequest{Project: debtor, Principal: mia})
		order := &statev1.ReserveSale{User: member, Resource: vm, Project: debtor, AtMost: []*pb.SaleMeasure{{Name: "calls", Quantity: "1"}}}
		sale := prepare(w, member, billing.Reserve, order).Sale
		prepare(w, member, billing.Finish, &pb.FinishRequest{Id: sale.Id, Measures: []*pb.SaleMeasure{{Name: "calls", Quantity: "100"}}})
	}
	prepare(w, member, billing.PutPlan, plan("jobs", &pb.UsageMetric{
		Name: "core", Function: "sum", Per: 3_600_000_000, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.05"}},
	}))
	prepare(w, member, job.CreateQueue, &pb.CreateQueueRequest{Path: queue, Resource: vm, Plan: "jobs"})
	specs := times(job.MaxSubmitted, func(int) *pb.JobSpec {
		return &pb.JobSpec{Queue: queue, Project: physics, Command: []string{"simulate"}}
	})
	ids := each(prepare(w, member, job.Submit, &pb.SubmitJobsRequest{Jobs: specs}).Jobs, (*pb.SubmittedJob).GetId)
	prepare(w, member, job.Cancel, &pb.CancelJobsRequest{Ids: ids})
	fits(w, "the most jobs", member, job.Retry, &pb.RetryJobsRequest{Ids: ids})
}

package paying

import (
	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
)

// The steps here are for the properties. Their predictions only guide the choice of later steps.

// importJob imports a Slurm job. Its ID is a number, which also names the import.
type importJob struct{ use }

func (s importJob) apply(c *centre, m *model) error {
	used := s.span(m)
	return c.importCharged(&pb.UsageRecord{
		Source: "slurm/hpc", Id: runOf(s.ID), Project: s.Project, Resource: slurm, Plan: "basic", Instance: "one",
		StartUnixNanos: used.first.nanos(), EndUnixNanos: used.last.nanos(), Measures: []*pb.UsageMeasure{measure("amount", s.Quantity)},
	})
}

// predict does not settle the bill, unlike the connector.
func (s importJob) predict(m *model) bool {
	p := m.project(s.Project)
	m.count(p, slurm, &record{id: s.ID, span: s.span(m), amount: s.Quantity})
	m.recount(p, slurm)
	return true
}

func runOf(job string) string { return job + "-1772323200" }

// undoImport takes back an importJob.
type undoImport struct{ void }

func (s undoImport) apply(c *centre, _ *model) error {
	return do(c, billing.UndoImport, &pb.UndoImportRequest{Resource: slurm, Name: runOf(s.ID), Reason: "the wrong file"})
}

// predict refuses an undo that reverses a credit.
func (s undoImport) predict(m *model) bool {
	b := s.record(m).bill
	credited := func() cents { return total(b.items, func(it *item) cents { return it.credited }) }
	before := credited()
	return s.void.predict(m) && credited() >= before
}

// refundSlurmJob gives back an amount of a job's cost or, without an amount, the rest.
type refundSlurmJob struct {
	void
	Amount cents
}

func (s refundSlurmJob) apply(c *centre, _ *model) error {
	return do(c, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Resource: slurm, Jobs: []string{s.ID}, Amount: optional(s.Amount), Reason: "a faulty node"})
}

func (s refundSlurmJob) predict(m *model) bool { return s.Amount > 0 || s.void.predict(m) }

// undoRefund takes back an amount of a job's partial refunds or, without an amount, all of them.
type undoRefund refundSlurmJob

func (s undoRefund) apply(c *centre, _ *model) error {
	return do(c, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Resource: slurm, Jobs: []string{s.ID}, Amount: optional(s.Amount), Undo: true, Reason: "a typo"})
}

func (undoRefund) predict(*model) bool { return true }

// gpuJob imports a job of the lab in a second plan, at 1.00 USD a unit. The model does not see it.
type gpuJob struct{ use }

func (s gpuJob) apply(c *centre, m *model) error {
	used := s.span(m)
	return c.importCharged(&pb.UsageRecord{
		Source: "slurm/hpc", Id: runOf(s.ID), Project: lab, Resource: slurm, Plan: "gpu", Instance: "one",
		StartUnixNanos: used.first.nanos(), EndUnixNanos: used.last.nanos(), Measures: []*pb.UsageMeasure{measure("amount", s.Quantity)},
	})
}

func (gpuJob) fits(*model) bool    { return true }
func (gpuJob) predict(*model) bool { return true }

// addGPUPlan must come before the time of a gpuJob.
type addGPUPlan struct{}

func (addGPUPlan) apply(c *centre, _ *model) error {
	metric := &pb.UsageMetric{Name: "amount", Function: "sum", Per: 1, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}}}
	gpu := &pb.UsagePlan{Resource: slurm, Name: "gpu", Metrics: []*pb.UsageMetric{metric}, Revenue: []string{accountPath(incomeIn("USD"))}, WithoutPrice: "fail"}
	return do(c, billing.PutPlan, &pb.PutPlanRequest{Plan: gpu})
}

func (addGPUPlan) predict(*model) bool { return true }

// unmodelled is a step for something that the model does not have.
type unmodelled struct{ step }

func (unmodelled) predict(*model) bool { return true }

type moveSlurmJob struct {
	void
	To string
}

func (s moveSlurmJob) apply(c *centre, _ *model) error {
	return do(c, billing.MoveSlurmJobs, &pb.MoveSlurmJobsRequest{Resource: slurm, Jobs: []string{s.ID}, To: s.To})
}

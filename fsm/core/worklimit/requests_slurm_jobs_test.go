package worklimit_test

import (
	"fmt"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// slurmJobRequests has imports of Slurm jobs, which are moved, refunded and undone.
func slurmJobRequests(w *world) {
	const payer, lab = "/account/payer", physics + "/lab"
	prepare(w, member, claim.PutResource, &pb.PutResourceRequest{Path: vm})
	prepare(w, member, billing.PutPlan, plan("basic", &pb.UsageMetric{Name: "billing", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}}}))
	prepare(w, member, ledger.OpenAccount, &pb.OpenAccountRequest{Path: payer, Asset: "USD", Overdraft: ledger.Unlimited})
	prepare(w, member, project.SetPayer, &pb.SetPayerRequest{Project: physics, Accounts: []string{payer}, Resources: []string{"/resource"}})
	prepare(w, member, project.Create, &pb.CreateProjectRequest{Path: lab, Manager: mia})
	load := func(name string, first int) (*pb.SubmitUsageRequest, []string) {
		req := &pb.SubmitUsageRequest{Records: w.usageRecords(name, "basic", []string{physics}, "billing"), Label: &pb.ImportLabel{Name: name}}
		var jobs []string
		for i, r := range req.Records {
			jobs = append(jobs, fmt.Sprint(first+i))
			r.Source, r.Id, r.Instance, r.Consumer = "slurm/hpc", jobs[i]+"-1", "batch", fmt.Sprint("u", i%10)
		}
		return req, jobs
	}
	first, jobs := load("first", 1)
	prepare(w, member, billing.Submit, first)
	prepare(w, member, billing.Settle, &pb.SettleUsageRequest{Project: physics})
	fits(w, "the most jobs", member, billing.MoveSlurmJobs, &pb.MoveSlurmJobsRequest{Resource: vm, Jobs: jobs, To: lab})
	fits(w, "the most jobs", member, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Resource: vm, Jobs: jobs, Reason: "outage"})
	second, _ := load("second", 10_000)
	fits(w, "the most Slurm jobs, beside refunded ones", member, billing.Submit, second)
	fits(w, "the most records", member, billing.UndoImport, &pb.UndoImportRequest{Resource: vm, Name: "second", Reason: "a wrong file", Limit: billing.MaxRecords})
}

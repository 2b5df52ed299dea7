package worklimit_test

import (
	"fmt"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// refundRequests has the tasks of an array, whose cost two accounts share, voided, retried and refunded.
func refundRequests(w *world) {
	const queue, second = "/queue/short", "/account/second"
	prepare(w, member, claim.PutResource, &pb.PutResourceRequest{Path: vm})
	prepare(w, member, billing.PutPlan, plan("jobs", &pb.UsageMetric{Name: "start", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}}}))
	prepare(w, member, job.CreateQueue, &pb.CreateQueueRequest{Path: queue, Resource: vm, Plan: "jobs"})
	prepare(w, member, ledger.OpenAccount, &pb.OpenAccountRequest{Path: second, Asset: "USD", Overdraft: ledger.Unlimited, HoldOverdraft: true})
	prepare(w, member, project.SetPayer, &pb.SetPayerRequest{
		Project: physics, Accounts: []string{"/account/bank", second}, Shares: []string{"56", "44"}, Resources: []string{"/resource"},
	})
	n := w.most(job.MaxSubmitted)
	array := prepare(w, member, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{
		{Queue: queue, Project: physics, Command: []string{"simulate"}, Array: fmt.Sprint("1-", n)},
	}}).Jobs[0].Id
	size := &pb.JobSize{CoreThousandths: 1_000_000}
	worker := prepare(w, member, job.Join, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: size, Host: "n1", LeaseSeconds: 3600}).Worker
	runAll := func() (tasks []string) {
		for len(tasks) < n {
			for _, t := range prepare(w, member, job.Take, &pb.TakeJobsRequest{Worker: worker, Free: size, Max: job.MaxTaken}).Jobs {
				prepare(w, member, job.Complete, &pb.CompleteJobRequest{Id: t.Id, Token: t.Token})
				tasks = append(tasks, t.Id)
			}
		}
		return tasks
	}
	tasks := runAll()
	records := each(tasks, func(id string) string { return id + "/1" })
	fits(w, "the most runs of jobs", administrator, billing.Void, &pb.VoidUsageRequest{Resource: vm, Source: "job", Ids: records, Reason: "outage"})
	fits(w, "the most tasks", member, job.Retry, &pb.RetryJobsRequest{Ids: tasks})
	runAll()
	fits(w, "of a retried array", member, job.Receipt, &pb.JobReceiptRequest{Id: array})
	fits(w, "a retried array", member, job.Refund, &pb.RefundJobRequest{Id: array, Reason: "outage"})

	for range w.most(100) {
		id := prepare(w, member, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Project: physics, Command: []string{"simulate"}}}}).Jobs[0].Id
		taken := prepare(w, member, job.Take, &pb.TakeJobsRequest{Worker: worker, Free: size}).Jobs[0]
		prepare(w, member, job.Complete, &pb.CompleteJobRequest{Id: id, Token: taken.Token})
	}
	fits(w, "many submissions", member, billing.Receipt, &pb.UsageReceiptRequest{Project: physics, Resource: vm})
}

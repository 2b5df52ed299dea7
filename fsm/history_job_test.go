package fsm_test

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/claim"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/usage"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// The ids of jobs, and the tokens of workers and runs, follow from where in jobLog they are made.
const jobBase = 6

func jobID(step uint64, counter int) string { return fmt.Sprintf("%d.%d", jobBase+step, counter) }

func jobToken(step, further uint64) uint64 { return (jobBase+step)<<20 + further }

var jobLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 2}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{create("/user/ada"), create("/role/member"), {Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}}}}},
	{project.Create.Name, &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/ada"}},
	{claim.PutResource.Name, &pb.PutResourceRequest{Path: "/resource/cores"}},
	{ledger.CreateAsset.Name, &pb.CreateAssetRequest{Code: "USD", Scale: 2}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/b", Asset: "USD"}},

	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/c", Asset: "USD", Overdraft: ledger.Unlimited, HoldOverdraft: true}},
	{usage.PutPlan.Name, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/cores", Name: "jobs", WithoutPrice: "fail", Revenue: []string{"/account/b"},
		Metrics: []*pb.UsageMetric{{Name: "core", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.01"}}}},
	}}},
	{job.CreateQueue.Name, &pb.CreateQueueRequest{Path: "/queue/short", Resource: "/resource/cores", Plan: "jobs"}},
	{job.ChangeQueue.Name, &pb.ChangeQueueRequest{Path: "/queue/short", MaxTimeSeconds: proto.Uint64(7200), FreeFailures: proto.Bool(true)}},
	{job.SetShare.Name, &pb.SetShareRequest{Project: "/project/physics", Weight: 3}},
	{job.Join.Name, &pb.JoinWorkersRequest{Queues: []string{"/queue/short"}, Size: &pb.JobSize{CoreThousandths: 4000, MemoryMib: 10, Gpus: 1}, LeaseSeconds: 15}},
	{job.Submit.Name, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{
		{Queue: "/queue/short", Payer: "/account/c", Name: "a", Command: []string{"a", "b"}, Tags: []*pb.Metadatum{{Key: "k", Value: "v"}}},
		{Queue: "/queue/short", Payer: "/account/c", Payload: []byte{1}, Size: &pb.JobSize{CoreThousandths: 2, MemoryMib: 3, Gpus: 1}, TimeLimitSeconds: 60, Tries: 1},
		{Queue: "/queue/short", Payer: "/account/c", Payload: []byte{2}, Environment: []*pb.Metadatum{{Key: "A", Value: "B"}}, Priority: proto.Uint32(9)},
	}}},
	{job.Take.Name, &pb.TakeJobsRequest{Worker: jobToken(6, 0), Free: &pb.JobSize{CoreThousandths: 4000, MemoryMib: 10, Gpus: 1}, Max: 3}},
	{job.Complete.Name, &pb.CompleteJobRequest{Id: jobID(7, 5), Token: jobToken(8, 0), Milliseconds: 7, Result: []byte("r"), Log: "l", Tail: "t"}},
	{job.GiveBack.Name, &pb.GiveBackJobRequest{Id: jobID(7, 3), Token: jobToken(8, 1)}},
	{job.Requeue.Name, &pb.RequeueJobsRequest{Ids: []string{jobID(7, 4)}}},
	{job.Cancel.Name, &pb.CancelJobsRequest{Ids: []string{jobID(7, 4)}}},
	{job.Take.Name, &pb.TakeJobsRequest{Worker: jobToken(6, 0), Free: &pb.JobSize{CoreThousandths: 4000}}},
	{job.Renew.Name, &statev1.RenewLeasesRequest{ElapsedNanos: 9e9, Beats: []*statev1.WorkerBeat{{Worker: jobToken(6, 0), Tokens: []uint64{jobToken(13, 0)}}}}},
	{job.Complete.Name, &pb.CompleteJobRequest{Id: jobID(7, 3), Token: jobToken(13, 0), Exit: 1, Final: true}},
	{job.Receipt.Name, &pb.JobReceiptRequest{Id: jobID(7, 3)}},
	{job.Retry.Name, &pb.RetryJobsRequest{Ids: []string{jobID(7, 4)}}},
	{job.Take.Name, &pb.TakeJobsRequest{Worker: jobToken(6, 0), Free: &pb.JobSize{CoreThousandths: 4000, MemoryMib: 10, Gpus: 1}}},
	{job.Leave.Name, &pb.LeaveWorkersRequest{Worker: jobToken(6, 0)}},
	{job.CreateQueue.Name, &pb.CreateQueueRequest{Path: "/queue/gone"}},
	{job.RemoveQueue.Name, &pb.RemoveQueueRequest{Path: "/queue/gone"}},
}

// workerLog has the worker's commands of format 3. A token is the index of its entry, shifted.
var workerLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 3}},
	{job.CreateQueue.Name, &pb.CreateQueueRequest{Path: "/queue/short", MaxTimeSeconds: 600}},
	{job.Join.Name, &pb.JoinWorkersRequest{Queues: []string{"/queue/short"}}},
	{job.Submit.Name, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{
		{Queue: "/queue/short", Command: []string{"a"}, Priority: proto.Uint32(9)},
		{Queue: "/queue/short", Command: []string{"b"}, FailWhenLost: true},
	}}},
	{job.Take.Name, &pb.TakeJobsRequest{Worker: 3 << 20, Free: &pb.JobSize{CoreThousandths: 2000}, Max: 2}},
	{job.GiveBack.Name, &pb.GiveBackJobRequest{Id: "4.2", Token: 5<<20 + 1, NotStarted: true}},
	{job.GiveBack.Name, &pb.GiveBackJobRequest{Id: "4.1", Token: 5 << 20, Lost: true}},
	{job.Reclaim.Name, &pb.ReclaimJobRequest{Id: "4.1", Token: 5 << 20, Worker: 3 << 20}},
	{job.Complete.Name, &pb.CompleteJobRequest{Id: "4.1", Token: 5 << 20, Exit: 124, Final: true, Output: "o"}},
	{job.ReportFault.Name, &pb.ReportWorkerFaultRequest{Worker: 3 << 20, Fault: "disk full"}},
}

var arrayLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 3}},
	{job.CreateQueue.Name, &pb.CreateQueueRequest{Path: "/queue/short"}},
	{job.Join.Name, &pb.JoinWorkersRequest{Queues: []string{"/queue/short"}, Host: "n1"}},
	{job.Submit.Name, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{
		{Queue: "/queue/short", Script: []byte("a"), Directory: "/d", Image: "/i", Array: "1-9:2%2"},
		{Queue: "/queue/short", Command: []string{"b"}, After: []*pb.JobDependency{{Position: 1, When: "any"}}},
	}}},
	{job.Take.Name, &pb.TakeJobsRequest{Worker: 3 << 20, Free: &pb.JobSize{CoreThousandths: 1000}}},
	{job.Cancel.Name, &pb.CancelJobsRequest{Ids: []string{"4.1:3"}}},
	{job.Follow.Name, &pb.FollowJobRequest{Id: "4.1:1"}},
	{job.Append.Name, &pb.AppendOutputRequest{Id: "4.2", Token: 5 << 20, Data: []byte("o")}},
	{job.CreateQueue.Name, &pb.CreateQueueRequest{Path: "/queue/audit", Audit: true}},
	{job.Submit.Name, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: "/queue/audit", Payload: []byte("q")}}}},
	{job.Answers.Name, &pb.JobAnswersRequest{Id: "10.1"}},
	{job.Drain.Name, &pb.DrainHostRequest{Queue: "/queue/short", Host: "n1"}},
}

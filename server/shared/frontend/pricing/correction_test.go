package pricing

import (
	"testing"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/bucket"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func (c centre) correct(resource, plan, metric, price string) {
	fsmtest.Must(c.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{Resource: resource, Name: plan, Metric: metric, Price: price, Reason: "a typo"})
}

// wantPaidAndReported checks the revenue, and the report for the year from a month on.
func (c centre) wantPaidAndReported(month int64, want string) {
	c.t.Helper()
	paid, err := fsmtest.Ask(c.Operator, ledger.Balance, &pb.BalanceRequest{Path: revenue})
	if paid.GetBalance() != want {
		c.t.Errorf("the centre received %s (%v), want %s", paid.GetBalance(), err, want)
	}
	until, _ := calendar.Month(month + 366*calendar.Day)
	for _, by := range []string{"resource", "instance"} {
		report, err := fsmtest.Ask(c.Operator, billing.Report, &pb.UsageReportRequest{By: []string{by}, FromUnixNanos: month, UntilUnixNanos: until})
		if len(report.GetRows()) != 1 || report.Rows[0].Amount != want {
			c.t.Errorf("the report by %s has %v (%v), want %s", by, report.GetRows(), err, want)
		}
	}
}

func TestAJobPaysThePriceThatWasListedAtSubmission(t *testing.T) {
	const resource, queue, elapsed = "/resource/cluster", "/queue/q", time.Second
	c := newCentre(t)
	_, month := calendar.Month(c.Position().Time)
	fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: resource})
	c.setPrice(resource, "basic", nil, "run")
	c.Clause("/queue", command.Submit)
	c.Clause("/queue", command.Work)
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: queue, Resource: resource, Plan: "basic"})
	size := &pb.JobSize{CoreThousandths: 1000}
	for _, next := range []string{"1", "0", "100", "5"} {
		fsmtest.Must(c.ann, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"true"}, Project: "/project/lab", Size: size}}})
		c.correct(resource, "basic", "start", next)
	}
	worker := c.Principal("/workload/worker")
	joined := fsmtest.Must(worker, job.Join, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: size, Host: "node"})
	var last string
	for range 4 {
		taken := fsmtest.Must(worker, job.Take, &pb.TakeJobsRequest{Worker: joined.Worker, Free: size, Max: 1}).Jobs[0]
		c.Wait(elapsed.Nanoseconds())
		fsmtest.Must(worker, job.Complete, &pb.CompleteJobRequest{Id: taken.Id, Token: taken.Token, Milliseconds: uint64(elapsed.Milliseconds())})
		last = taken.Id
	}
	c.wantPaidAndReported(month, "173.31")
	c.Restore(c.Save())
	fsmtest.Must(c.Operator, billing.Void, &pb.VoidUsageRequest{Resource: resource, Ids: []string{last + "/1"}, Reason: "a broken node"})
	c.wantPaidAndReported(month, "73.31")
}

func TestAPrepaidTermKeepsTheCorrectedPrice(t *testing.T) {
	const resource, data = "/resource/storage/hot", "/drive/lab/data"
	c := newCentre(t)
	_, month := calendar.Month(c.Position().Time)
	fsmtest.Must(c.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store: &pb.StoreSettings{Name: "local", Folder: true, Tiers: []*pb.StorageTier{{Name: "hot"}}}, Features: &pb.StoreFeatures{}, Owner: "test",
	})
	fsmtest.Must(c.ann, drive.Create, &pb.CreateDriveRequest{Path: data, Settings: &pb.DriveSettings{SizeBytes: new(uint64(1 << 30))}})
	c.setPrice(resource, DrivePlan, drives, "GiB-month")
	c.correct(resource, DrivePlan, "storage", "3.01")
	fsmtest.Must(c.ann, drive.Change, &pb.ChangeDriveRequest{Path: data, Settings: &pb.DriveSettings{PaidUntilUnixNanos: month + 60*calendar.Day}})
	c.correct(resource, DrivePlan, "storage", "9")
	c.Restore(c.Save())
	c.passDays(60)
	fsmtest.Must(c.ann, drive.Remove, &pb.RemoveDriveRequest{Path: data, Purge: true})
	c.wantPaidAndReported(month, "6.02")
}

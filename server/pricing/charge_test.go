package pricing

import (
	"testing"
	"time"

	"acquired/fsm/bucket"
	"acquired/fsm/calendar"
	"acquired/fsm/claim"
	"acquired/fsm/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/usage"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const (
	listedPrice = "72.31"
	payer       = "/account/lab"
	revenue     = "/account/centre"
)

// centre is a state machine at the start of a month, with a project that can pay.
type centre struct {
	*fsmtest.Machine
	t   *testing.T
	ann *fsmtest.Client
}

func newCentre(t *testing.T) centre {
	c := centre{Machine: fsmtest.New(t), t: t}
	c.Upgrade()
	c.Clause("/", command.View)
	c.ann = c.Principal("/user/ann")
	fsmtest.Must(c.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/bank", Asset: "USD", Overdraft: ledger.Unlimited})
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: payer, Asset: "USD"})
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: revenue, Asset: "USD"})
	fsmtest.Must(c.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: "funds", Debit: "/account/bank", Credit: payer, Amount: "1000"}}})
	fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/lab", Manager: "/user/ann"})
	_, nextMonth := calendar.Month(c.Position().Time)
	c.EntryNanos = 0
	c.Wait(nextMonth - c.Position().Time)
	return c
}

func (c centre) setPrice(resource, name string, r *reporter, unitName string) {
	plan := Plan{UsagePlan: &pb.UsagePlan{Resource: resource, Name: name, Revenue: []string{revenue}, WithoutPrice: "fail"}, known: r}
	typed := &pb.UsageMetric{Name: plan.MetricFor(unitName), Unit: unitName, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: listedPrice}}}
	if _, err := plan.SetPrice(typed); err != nil {
		c.t.Fatal(err)
	}
	fsmtest.Must(c.Operator, usage.PutPlan, &pb.PutPlanRequest{Plan: plan.UsagePlan})
	fsmtest.Must(c.Operator, project.SetPayer, &pb.SetPayerRequest{Project: "/project/lab", Accounts: []string{payer}, Resources: []string{resource}})
}

func (c centre) passDays(days int) {
	for range days {
		c.Wait(calendar.Day)
		fsmtest.Must(c.Cluster, system.Tick, &statev1.TickRequest{})
	}
}

func (c centre) wantListedPricePaid() {
	c.passDays(3)
	got, err := fsmtest.Ask(c.Operator, ledger.Balance, &pb.BalanceRequest{Path: revenue})
	if got.GetBalance() != listedPrice {
		c.t.Errorf("the centre received %s (%v), want %s", got.GetBalance(), err, listedPrice)
	}
}

func TestAFinishedJobPaysTheListedPrice(t *testing.T) {
	const resource, queue, elapsed = "/resource/cluster", "/queue/q", 15 * time.Minute
	c := newCentre(t)
	fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: resource})
	c.setPrice(resource, "basic", nil, "core-hour")
	c.Clause("/queue", command.Submit)
	c.Clause("/queue", command.Work)
	c.Clause(payer, command.Spend)
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: queue, Resource: resource, Plan: "basic"})
	size := &pb.JobSize{CoreThousandths: 4000}
	fsmtest.Must(c.ann, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Command: []string{"true"}, Payer: payer, Size: size}}})
	worker := c.Principal("/workload/worker")
	joined := fsmtest.Must(worker, job.Join, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: size, Host: "node"})
	taken := fsmtest.Must(worker, job.Take, &pb.TakeJobsRequest{Worker: joined.Worker, Free: size, Max: 1}).Jobs[0]
	c.Wait(elapsed.Nanoseconds())
	fsmtest.Must(worker, job.Complete, &pb.CompleteJobRequest{Id: taken.Id, Token: taken.Token, Milliseconds: uint64(elapsed.Milliseconds())})
	c.wantListedPricePaid()
}

func TestAMeteredDrivePaysTheListedPrice(t *testing.T) {
	const data = "/drive/lab/data"
	c := newCentre(t)
	fsmtest.Must(c.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store: &pb.StoreSettings{Name: "local", Folder: true, Tiers: []*pb.StorageTier{{Name: "hot"}}}, Features: &pb.StoreFeatures{}, Owner: "test",
	})
	fsmtest.Must(c.ann, drive.Create, &pb.CreateDriveRequest{Path: data, Settings: &pb.DriveSettings{SizeBytes: new(uint64(2 << 40))}})
	c.setPrice("/resource/storage/hot", DrivePlan, drives, "TiB-month")
	c.passDays(15)
	fsmtest.Must(c.ann, drive.Remove, &pb.RemoveDriveRequest{Path: data, Purge: true})
	c.wantListedPricePaid()
}

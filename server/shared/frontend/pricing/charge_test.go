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
	"acquired/fsm/project"
	"acquired/fsm/system"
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
	fsmtest.Must(c.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: plan.UsagePlan})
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

// newPlan returns the plan that the first price of a resource creates.
func newPlan(t *testing.T, r *reporter, metric, unitName string) *pb.UsagePlan {
	t.Helper()
	plan := Plan{UsagePlan: &pb.UsagePlan{Resource: "/resource/cluster", Name: "basic", Revenue: []string{revenue}, WithoutPrice: "fail"}, known: r}
	if _, err := plan.SetPrice(sumOf(metric, unitName, listedPrice)); err != nil {
		t.Fatal(err)
	}
	return plan.UsagePlan
}

func TestANewPlanAcceptsDecimalsOfATime(t *testing.T) {
	for _, c := range []struct {
		reporter     *reporter
		metric, unit string
		want         uint32
	}{
		{nil, "core_hours", "core-hour", 6}, {nil, "cpu_seconds", "core-hour", 6}, {nil, "gpu_hours", "GPU-day", 6}, {nil, "hours", "hour", 6},
		{nil, "core", "core-hour", 0}, {queueJobs, "cpu", "core-hour", 0}, {nil, "billing", "core-hour", 0}, {queueJobs, "core_hours", "core-hour", 0},
	} {
		if got := newPlan(t, c.reporter, c.metric, c.unit).Digits; got != c.want {
			t.Errorf("%s per %s: got %d digits, want %d", c.metric, c.unit, got, c.want)
		}
	}
	stored := Plan{UsagePlan: &pb.UsagePlan{Version: 1}}
	if _, err := stored.SetPrice(sumOf("core_hours", "core-hour", listedPrice)); err != nil || stored.Digits != 0 {
		t.Errorf("a stored plan got %d digits (%v), want 0", stored.Digits, err)
	}
}

// chargeFor returns what a plan charges for one record.
func chargeFor(t *testing.T, plan *pb.UsagePlan, measure, quantity string) string {
	t.Helper()
	c := newCentre(t)
	fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: plan.Resource})
	fsmtest.Must(c.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: plan})
	fsmtest.Must(c.Operator, project.SetPayer, &pb.SetPayerRequest{Project: "/project/lab", Accounts: []string{"/account/bank"}, Resources: []string{plan.Resource}})
	record := &pb.UsageRecord{
		Id: "1", Project: "/project/lab", Resource: plan.Resource, Plan: plan.Name, Instance: "jobs", EndUnixNanos: c.Position().Time,
		Measures: []*pb.UsageMeasure{{Name: measure, Quantity: quantity}},
	}
	result := fsmtest.Must(c.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{record}}).Results[0]
	if result.State != "counted" {
		t.Fatalf("%s of %s: got %v, want it counted", quantity, measure, result)
	}
	c.passDays(3)
	got, err := fsmtest.Ask(c.Operator, ledger.Balance, &pb.BalanceRequest{Path: revenue})
	if err != nil {
		t.Fatal(err)
	}
	return got.Balance
}

func TestDecimalsDoNotChangeWhatWholeNumbersCost(t *testing.T) {
	for _, c := range []struct{ measure, quantity, want string }{
		{"core_hours", "1250", "90387.50"},
		{"core_hours", "22000000000000", "1590820000000000.00"}, // nearly the most that a record can have
		{"core", "1234567890", "24.79"},                         // millicore-milliseconds, as jobs report them
		{"core", "2592000000000000000", "52063200000.00"},       // the largest job: a million cores for 30 days
	} {
		for _, digits := range []uint32{0, defaultDigits} {
			plan := newPlan(t, nil, "core_hours", "core-hour")
			plan.Digits = digits
			if got := chargeFor(t, plan, c.measure, c.quantity); got != c.want {
				t.Errorf("%s of %s with %d digits: got %s, want %s", c.quantity, c.measure, digits, got, c.want)
			}
		}
	}
	if got, want := chargeFor(t, newPlan(t, nil, "core_hours", "core-hour"), "core_hours", "1250.5"), "90423.65"; got != want {
		t.Errorf("1250.5 core-hours: got %s, want %s", got, want)
	}
}

package job_test

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const memoryIsMissing = "charges for memory, so the job must say how much it needs"

// priceMemory sets what a GiB-hour of a resource costs, beside 1.00 for an hour of a core.
func (c *centre) priceMemory(resource, revenue, amount string) {
	c.t.Helper()
	fsmtest.Must(c.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: resource, Name: "basic", WithoutPrice: "fail", Revenue: []string{revenue},
		Metrics: []*pb.UsageMetric{
			{Name: "core", Function: "sum", Per: 3_600_000_000, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1.00"}}},
			{Name: "memory", Function: "sum", Per: 1024 * 3_600_000, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: amount}}},
		},
	}})
	c.tick(2 * day) // a changed price starts tomorrow
}

func withTwoGiB(s *pb.JobSpec) { s.Size = &pb.JobSize{MemoryMib: 2048} }

func TestPricedMemoryMustBeStated(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.priceMemory("/resource/cluster", income, "0.50")
	_, err := submit(c.paul, spec(short))
	expectRefusal(t, err, fault.Invalid, memoryIsMissing)
	oneCore := spec(short, func(s *pb.JobSpec) { s.Size = &pb.JobSize{CoreThousandths: 1000} })
	_, err = fsmtest.Ask(c.paul, job.Quote, &pb.QuoteJobsRequest{Jobs: []*pb.JobSpec{oneCore}})
	expectRefusal(t, err, fault.Invalid, memoryIsMissing)
	c.expectMoney(physics, "10.00 available, 0.00 held")

	c.submit(c.paul, spec(short, withTwoGiB))
	c.expectMoney(physics, "8.00 available, 2.00 held")
	if _, err := fsmtest.Ask(c.paul, job.Quote, &pb.QuoteJobsRequest{Jobs: []*pb.JobSpec{spec(short)}}); err != nil {
		t.Errorf("a forwarder's probe: %v", err)
	}
}

func TestFreeMemoryNeedsNoAmount(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.priceMemory("/resource/cluster", income, "0")
	c.submit(c.paul, spec(short))
	c.expectMoney(physics, "9.00 available, 1.00 held")
}

func TestAuditScanNeedsNoMemory(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.priceMemory("/resource/cluster", income, "0.50")
	const scans = "/queue/scans"
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: scans, Resource: "/resource/cluster", Plan: "basic", Audit: true})
	c.submit(c.Operator, spec(scans, func(s *pb.JobSpec) { s.Payer = physics }))
}

func TestJobWithoutMemoryFromFormat9IsFoundByItsName(t *testing.T) {
	t.Parallel()
	c := newCentreAt(t, 9)
	c.priceMemory("/resource/cluster", income, "0.50")
	named := spec(short, func(s *pb.JobSpec) { s.Name = "fit" })
	id := c.submit(c.paul, named)
	c.Upgrade()
	if again := c.submit(c.paul, named); again != id {
		t.Errorf("got job %s, want %s", again, id)
	}
	_, err := submit(c.paul, spec(short))
	expectRefusal(t, err, fault.Invalid, memoryIsMissing)
}

func TestBrokerSkipsPricedMemoryWithoutAnAmount(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	cheap := c.provider("cheap", "high/high/high", "1.00")
	c.priceMemory("/resource/outside/cheap", "/account/cheap", "0.50")
	rejoin := &pb.JoinWorkersRequest{Queues: []string{"/queue/cheap"}, Size: &pb.JobSize{CoreThousandths: 8000}, Host: "cheap"}
	fsmtest.Must(cheap.Client, job.Join, rejoin) // its lease has expired meanwhile
	_, err := submit(c.paul, brokered("5.00"))
	expectRefusal(t, err, fault.Invalid, memoryIsMissing)

	c.provider("dear", "high/high/high", "3.00")
	c.submit(c.paul, brokered("5.00"))
	c.expectMoney(physics, "7.00 available, 3.00 held")
}

package job_test

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// TestAllocationsPayForJobs runs a job of 4.00 that needs two allocations and outlasts both.
func TestAllocationsPayForJobs(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.project("/project/lab", "/user/physics/paul")
	for _, lasts := range []int64{2 * minute, minute} {
		fsmtest.Must(c.Operator, billing.GrantAllocation, &pb.GrantAllocationRequest{
			Project: "/project/lab", Amount: "3", Source: physics, EndUnixNanos: c.Position().Time + lasts,
		})
	}
	forLab := spec(short, forProject("/project/lab"), func(s *pb.JobSpec) { s.Payer = "" })
	run := c.one.run(c.submit(c.paul, forLab))
	c.expectMoney(physics+"/allocation-2", "0.00 available, 3.00 held")
	c.expectMoney(physics+"/allocation-1", "2.00 available, 1.00 held")
	_, err := submit(c.paul, forLab)
	expectRefusal(t, err, fault.Insufficient, "it needs 4.00 USD, but only 2.00 is available")

	c.silence(54*minute, c.one.beat(run.Token))
	c.expectMoney(physics, "6.00 available, 0.00 held")
	_, err = submit(c.paul, forLab)
	expectRefusal(t, err, fault.Insufficient, "no active allocation")

	freeze := func(frozen bool) {
		fsmtest.Must(c.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: physics + "/allocation-1", Frozen: &frozen})
	}
	freeze(true)
	c.one.mustComplete(run, 54*60_000, 0)
	c.expectMoney(income, "3.00 available, 0.00 held")
	freeze(false)
	c.tick(day)
	c.expectMoney(income, "3.60 available, 0.00 held")
	c.expectMoney(physics, "6.40 available, 0.00 held")
	fsmtest.Must(c.paul, job.Receipt, &pb.JobReceiptRequest{Id: run.Id})
	c.check()
}

func TestAdminOfAResourceCanPriceAQueue(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.Clause("/resource", command.View)
	c.Clause("/queue", command.Write, "/role/physics")
	req := &pb.CreateQueueRequest{Path: "/queue/new", Resource: "/resource/cluster", Plan: "basic"}
	_, err := fsmtest.Do(c.paul, job.CreateQueue, req)
	expectRefusal(t, err, fault.Denied, "Meter")
	c.Clause("/resource", command.Admin, "/role/physics")
	fsmtest.Must(c.paul, job.CreateQueue, req)
}

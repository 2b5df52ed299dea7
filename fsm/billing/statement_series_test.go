package billing_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

// rentMachines lets each of some tenants run a virtual machine for an hour in two projects, for 1 USD each.
func (e *estate) rentMachines(tenants int) {
	e.at("2026-03-03T12:00:00Z")
	req := &pb.SubmitUsageRequest{}
	for i := range tenants {
		for _, of := range []string{physics, chemistry} {
			for _, change := range []string{"vm 2026-03-03T01:00:00Z gib=100", "vm 2026-03-03T02:00:00Z gib=0"} {
				r := e.record(change)
				r.Project, r.Instance, r.Consumer = of, fmt.Sprint("machine", i), fmt.Sprint("tenant", i)
				req.Records = append(req.Records, r)
			}
		}
	}
	fsmtest.Must(e.cloud, billing.Submit, req)
}

func TestStatementDividesAGaugeBesideManyJobs(t *testing.T) {
	t.Parallel()
	for _, size := range []struct{ tenants, jobs int }{{3, 5}, {20, 250}, {50, 350}, {120, 150}} {
		e := withSlurm(newEstate(t))
		e.submitRuns(size.jobs, 1)
		e.rentMachines(size.tenants)
		later := physics + "/lab" // its series are looked for after those of physics
		e.project(later)
		start, stop := e.record("vm 2026-03-03T01:00:00Z gib=100 project="+later), e.record("vm 2026-03-03T04:00:00Z gib=0 project="+later)
		start.Consumer, stop.Consumer = "guest", "guest"
		fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{start, stop}})

		want := map[string]string{"user0": fmt.Sprint(size.jobs, ".00"), "guest": "3.00"}
		for i := range size.tenants {
			want[fmt.Sprint("tenant", i)] = "1.00"
		}
		got := make(map[string]string)
		for _, person := range e.statementIn(e.Operator, "2026-03").ByPerson {
			got[person.Name] = person.Amount
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%+v: the charges by person (-want +got):\n%s", size, diff)
		}
	}
}

func TestWorkOfAStatementWithAGaugeDoesNotGrowWithJobs(t *testing.T) {
	t.Parallel()
	workWith := func(jobs int) int64 {
		e := withSlurm(newEstate(t))
		e.submitRuns(jobs, 5)
		e.rentMachines(2)
		return e.workOf(billing.Statement.Definition, &pb.UsageStatementRequest{Project: physics})
	}
	less, more := workWith(150), workWith(700)
	if more > less*11/10 {
		t.Errorf("the statement takes %d units with 150 jobs, and %d with 700", less, more)
	}
}

package billing_test

import (
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// call reports thousands of calls, at 0.05 each, that end now.
func (e *estate) call(p, end string, thousands int) {
	e.t.Helper()
	e.at(end)
	e.wantSubmit("counted", fmt.Sprint("store ", end, " calls=", 1000*thousands, " project=", p))
}

func TestUsageByDepartment(t *testing.T) {
	t.Parallel()
	e := funded(t)
	const lab = physics + "/lab"
	e.project(lab)
	e.project("/project/other")
	fsmtest.Must(e.Operator, project.Change, &pb.ChangeProjectRequest{Path: physics, Fields: []*pb.ProjectField{{Name: "department", Value: "Physics"}}})
	e.call(physics, "2026-03-03T00:00:00Z", 1)
	e.call(physics, "2026-04-03T00:00:00Z", 20)
	e.call(lab, "2026-04-04T00:00:00Z", 40)
	e.call("/project/other", "2026-04-05T00:00:00Z", 80)
	e.call(physics, "2026-05-03T00:00:00Z", 1)
	fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: lab})

	april := &pb.UsageByDepartmentRequest{FromUnixNanos: instant("2026-04-01T00:00:00Z").UnixNano()}
	for client, want := range map[*fsmtest.Client]string{e.Operator: "2026-04  4 USD; 2026-04 Physics 3 USD", e.Principal("/user/stranger"): ""} {
		res, err := fsmtest.Ask(client, billing.ByDepartment, april)
		var rows []string
		for _, row := range res.GetRows() {
			rows = append(rows, strings.Join([]string{row.Month, row.Department, row.Amount, row.Asset}, " "))
		}
		if got := strings.Join(rows, "; "); err != nil || got != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}

func TestABillIsOverdueOnlyIfItsFundsFallShort(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.pays(physics, "10", "/account/physics")
	wantOverdue := func(want int) {
		t.Helper()
		for _, p := range []string{"", physics} {
			if res, err := fsmtest.Ask(e.Operator, billing.Bills, &pb.UsageBillsRequest{Project: p, Overdue: true}); err != nil || len(res.Bills) != want {
				t.Errorf("overdue bills of %q: got %v, %v, want %d", p, res, err, want)
			}
		}
	}
	e.call(physics, "2026-03-03T00:00:00Z", 100)
	wantOverdue(0)
	e.call(physics, "2026-03-04T00:00:00Z", 200) // over the budget
	wantOverdue(1)
	e.at("2026-06-01T00:00:00Z")
	wantOverdue(1)
	fsmtest.Must(e.Operator, billing.PayDebts, &pb.PayDebtsRequest{Project: physics, Account: "/account/physics"})
	wantOverdue(0)
}

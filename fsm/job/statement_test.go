package job_test

import (
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// TestJobsOnStatements submits jobs of two projects in one call, paid by one account.
func TestJobsOnStatements(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.fund(physics, "10000.00")
	var specs []*pb.JobSpec
	for _, p := range []string{"/project/a", "/project/a-b"} {
		fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: "/user/physics/paul"})
		specs = append(specs, spec(short, func(s *pb.JobSpec) { s.Project = p }))
	}
	if _, err := submit(c.paul, specs...); err != nil {
		t.Fatal(err)
	}
	taken := c.one.take(2)
	c.Wait(30 * second)
	for _, j := range taken {
		c.one.mustComplete(j, 30_000, 0)
	}
	journal, err := fsmtest.Ask(c.Operator, ledger.Statement, &pb.StatementRequest{Path: income})
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range []string{"/project/a", "/project/a-b"} {
		res, err := fsmtest.Ask(c.paul, billing.Statement, &pb.UsageStatementRequest{Project: p})
		if err != nil || len(res.Assets) != 1 {
			t.Fatalf("the statement of %s: %v, %v; the ledger has %v", p, res, err, journal.Lines)
		}
		s, paid := res.Assets[0], ""
		for _, l := range journal.Lines {
			if strings.HasSuffix(l.Description, " by /user/physics/paul for "+p+" on /resource/cluster") {
				paid += l.Credit
			}
		}
		if paid == "" || s.Charges != paid || s.Payments != paid || s.ClosingBalance != "0.00" || len(s.ByPerson) != 1 || s.ByPerson[0].Name != "/user/physics/paul" {
			t.Errorf("the statement of %s is %v, and the ledger has %q for it", p, s, paid)
		}
	}
}

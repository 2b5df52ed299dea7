package billing_test

import (
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/erasure/erasuretest"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

// TestErasuresMoveNoCharge erases people while others take their logins, and at last all who are left.
func TestErasuresMoveNoCharge(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(2) {
		m := newPeopleModel(t, seed)
		erase := func(h *human) {
			erasuretest.Start(m.Machine, h.id)
			h.isRemoved = true
		}
		for step := range 200 {
			m.step()
			if step%40 == 39 {
				erase(randomOf(m.random, m.people...))
			}
		}
		for _, h := range m.people {
			erase(h)
		}
		erasuretest.Finish(m.Machine)
		for _, run := range m.runs {
			m.connect(run.UsageRecord)
			run.isReported = true
		}
		m.compareCharges()
		m.verify()
		for _, login := range reusedLogins {
			erasuretest.WantGone(t, m.Machine, "usage/", login)
			erasuretest.WantGone(t, m.Machine, "tree/tenure", login)
		}
	}
}

func TestErasureReachesReasonsAndLateRecords(t *testing.T) {
	t.Parallel()
	e := withSlurm(estateAt(t, 4))
	e.join(physics, "/user/marzipan")
	e.setUnixName("/user/marzipan", "marzipan")
	id := erasuretest.IDOf(e.Machine, "/user/marzipan")
	e.connect(e.runNow(1, "marzipan", 1), e.runNow(2, "marzipan", 2))
	e.Upgrade()
	late, failing := e.runNow(3, "marzipan", 4), e.run(4, "marzipan", "/project/none", 8)
	e.connect(failing)
	e.wait(2)
	fsmtest.Must(e.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: []string{"2"}, Reason: "the job of /user/marzipan hung"})
	exported := erasuretest.Export(t, e.Machine, id)
	for _, want := range []string{"usage records: id=1-", "usage records: id=2-", "usage records: failed=no-project", "usage totals: billing=1\n"} {
		if !strings.Contains(exported, want) {
			t.Errorf("the export lacks %q:\n%s", want, exported)
		}
	}

	erasuretest.Start(e.Machine, id)
	erasuretest.Finish(e.Machine)
	e.connect(late, failing, e.runNow(5, "marzipan", 16))
	erasuretest.WantGone(t, e.Machine, "usage/", "marzipan")
	e.join(physics, "/user/marzipan")
	e.connect(e.runNow(6, "marzipan", 32))
	wantText(t, "the shares", e.sharesOfMarch(), fmt.Sprintf("(erased) 16.00\nmarzipan 32.00\nperson-%d 5.00\n", id))
	e.verify()
}

func TestErasureOfManyJobsTakesSteps(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	e.join(physics, "/user/marzipan")
	var records []*pb.UsageRecord
	for job := range 2000 {
		records = append(records, e.run(job, "marzipan", physics, 1))
	}
	e.connectAll(records)
	erasuretest.Start(e.Machine, erasuretest.IDOf(e.Machine, "/user/marzipan"))
	e.move("0", chemistry)
	e.move("1999", chemistry)
	e.verify()
	steps := erasuretest.Finish(e.Machine)
	if steps < 3 {
		t.Errorf("the erasure took %d steps, want at least 3", steps)
	}
	erasuretest.WantGone(t, e.Machine, "usage/", "marzipan")
	e.verify()
}

func TestErasureKeepsTheCostOfSales(t *testing.T) {
	t.Parallel()
	s := newShop(t, "0.01")
	s.finish(s.reserve("finished", 500), 100)
	open := s.reserve("open", 500)
	id := erasuretest.IDOf(s.Machine, bo)
	if got := strings.Count(erasuretest.Export(t, s.Machine, id), "purchases from services: id="); got != 2 {
		t.Errorf("the export has %d purchases, want 2", got)
	}

	erasuretest.Start(s.Machine, id)
	erasuretest.Finish(s.Machine)
	s.finish(open, 200)
	s.wantFunds("3.00", "0.00")
	erasuretest.WantGone(t, s.Machine, "", bo)
	s.verify()
}

package job_test

import (
	"os"
	"strings"
	"testing"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// submitWithOutput submits a job of paul that has an output folder.
func (c *centre) submitWithOutput() string {
	const folder = "/drive/physics/results"
	c.Clause("/", command.View)
	fsmtest.Must(c.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store: &pb.StoreSettings{Name: "local", Folder: true, Tiers: []*pb.StorageTier{{Name: "hot"}}}, Features: &pb.StoreFeatures{}, Owner: "test",
	})
	fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/physics/paul"})
	fsmtest.Must(c.paul, drive.Create, &pb.CreateDriveRequest{Path: folder})
	return c.submit(c.paul, spec(short, func(s *pb.JobSpec) { s.Output = folder }))
}

// store reports that a run took six minutes, which cost 0.40.
func (w *worker) store(t *pb.TakenJob, waitsFor string, versions ...*pb.VersionRange) error {
	_, err := fsmtest.Do(w.Client, job.Reclaim, &pb.ReclaimJobRequest{
		Id: t.Id, Token: t.Token, Worker: w.number, Storing: &pb.StoringResults{Milliseconds: 360_000, WaitsFor: waitsFor, Versions: versions},
	})
	return err
}

func (w *worker) restart(kept ...uint64) *worker {
	res := fsmtest.Must(w.Client, job.Join, &pb.JoinWorkersRequest{Queues: []string{short}, Host: "node", Before: w.number, Kept: kept})
	return &worker{w.Client, w.c, res.Worker}
}

func TestWhatBecomesOfARunThatIsStoring(t *testing.T) {
	t.Parallel()
	const unpaid, paid, reserved = "10.00 available, 0.00 held", "9.60 available, 0.00 held", "6.00 available, 4.00 held"
	for name, test := range map[string]struct {
		happen       func(c *centre, run *pb.TakenJob)
		state, money string
	}{
		"its worker is silent past the time limit": {func(c *centre, _ *pb.TakenJob) { c.silence(2 * hour) }, "running storing", reserved},
		"its worker leaves": {func(c *centre, _ *pb.TakenJob) {
			fsmtest.Must(c.one.Client, job.Leave, &pb.LeaveWorkersRequest{Worker: c.one.number})
		}, "running storing", reserved},
		"its worker returns with the results": {func(c *centre, run *pb.TakenJob) {
			c.silence(2 * minute)
			c.one.restart(run.Token).mustComplete(run, 360_000, 0)
		}, "ended succeeded", paid},
		"its worker returns without them": {func(c *centre, _ *pb.TakenJob) {
			c.silence(2 * minute)
			c.one.restart()
		}, "ready", reserved},
		"another worker claims to be its worker": {func(c *centre, _ *pb.TakenJob) {
			c.silence(2 * minute)
			(&worker{c.two.Client, c, c.one.number}).restart()
		}, "running storing", reserved},
		"it is cancelled without a worker": {func(c *centre, run *pb.TakenJob) {
			c.silence(2 * minute)
			fsmtest.Must(c.paul, job.Cancel, &pb.CancelJobsRequest{Ids: []string{run.Id}})
			c.tick(second)
		}, "ended cancelled cancelled", unpaid},
		"it is cancelled too late": {func(c *centre, run *pb.TakenJob) {
			fsmtest.Must(c.paul, job.Cancel, &pb.CancelJobsRequest{Ids: []string{run.Id}})
			c.one.mustComplete(run, 360_000, 0)
		}, "ended succeeded", paid},
		"it is cancelled, and its results are discarded": {func(c *centre, run *pb.TakenJob) {
			fsmtest.Must(c.paul, job.Cancel, &pb.CancelJobsRequest{Ids: []string{run.Id}})
			c.one.mustComplete(run, 360_000, 74)
		}, "ended cancelled cancelled", paid},
		"its worker never returns": {func(c *centre, _ *pb.TakenJob) {
			for range job.MaxStoring / (10 * second) {
				fsmtest.Must(c.Cluster, job.Renew, &statev1.RenewLeasesRequest{ElapsedNanos: 10 * second})
			}
		}, "ended failed unstored", unpaid},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if strings.Contains(name, "never") && os.Getenv("ACQUIRED_LONG") == "" {
				t.Skip("a week of leases takes 60,000 commands: set ACQUIRED_LONG=1")
			}
			c := newCentre(t)
			run := c.one.run(c.submitWithOutput())
			c.Wait(6 * minute)
			if err := c.one.store(run, "the drive is full"); err != nil {
				t.Fatal(err)
			}
			test.happen(c, run)
			c.expect(run.Id, test.state)
			c.expectMoney(physics, test.money)
			c.check()
		})
	}
}

func TestALateCancellationCountsAtFormat9(t *testing.T) {
	t.Parallel()
	c := newCentreAt(t, 9)
	run := c.one.run(c.submitWithOutput())
	if err := c.one.store(run, ""); err != nil {
		t.Fatal(err)
	}
	fsmtest.Must(c.paul, job.Cancel, &pb.CancelJobsRequest{Ids: []string{run.Id}})
	c.one.mustComplete(run, 0, 0)
	c.expect(run.Id, "ended cancelled cancelled")
}

func TestAFinishedRunIsReclaimedLate(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	run := c.one.run(c.submitWithOutput())
	c.silence(minute)
	c.tick(3 * hour)
	w := c.one.restart(run.Token)
	expectRefusal(t, w.store(run, "", &pb.VersionRange{First: 2, Last: 1}), fault.Invalid, "before its start")
	if err := w.store(run, "/drive/physics/results is full", &pb.VersionRange{Index: 7, First: 1, Last: 3}); err != nil {
		t.Fatal(err)
	}
	c.Clause(short, command.Read, "/role/people")
	for asker, seesPath := range map[*fsmtest.Client]bool{c.paul: true, c.tomas: false} {
		why, err := fsmtest.Ask(asker, job.Why, &pb.WhyJobRequest{Id: run.Id})
		if err != nil || why.Reason != "storing" || strings.Contains(why.Text, "/drive") != seesPath {
			t.Errorf("got %v, %v; want storing, and the path only for the submitter", why, err)
		}
	}

	w.mustComplete(run, 360_000, 1)
	c.tick(minute)
	next := &pb.TakeJobsResponse{Jobs: []*pb.TakenJob{c.join(c.two.Client, 8).run(run.Id)}}
	c.View(func(v *command.ReadView) { job.Fill(v, next) })
	if earlier := next.Jobs[0].EarlierResults; len(earlier) != 1 || earlier[0].Index != 7 || earlier[0].Last != 3 {
		t.Errorf("the next run learns of %v", earlier)
	}
	if j := c.show(run.Id); j.WaitsFor != "" || j.Losses != 0 {
		t.Errorf("the next run waits for %q, after %d losses", j.WaitsFor, j.Losses)
	}
	c.check()
}

func TestAJobThatCannotStartCostsNothing(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short, failWhenLost))
	for range job.MaxAgain + 1 {
		fsmtest.Must(c.one.Client, job.GiveBack, &pb.GiveBackJobRequest{Id: id, Token: c.one.run(id).Token, NotStarted: true, WaitsFor: "no room"})
		c.expect(id, "waiting files")
		if got := c.show(id).WaitsFor; got != "no room" {
			t.Fatalf("it waits for %q", got)
		}
		c.tick(6 * minute)
	}
	run := c.one.run(id)
	expectRefusal(t, c.one.store(run, ""), fault.Conflict, "no output folder")
	c.Wait(6 * minute)
	fsmtest.Must(c.one.Client, job.Complete, &pb.CompleteJobRequest{Id: id, Token: run.Token, Milliseconds: 360_000, Exit: 74, Final: true, NotStarted: true})
	c.expect(id, "ended failed exit")
	c.expectMoney(physics, "10.00 available, 0.00 held")
	c.check()
}

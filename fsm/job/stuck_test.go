package job_test

import (
	"strings"
	"testing"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
)

func (r *leaversRun) moveOutputFolder() {
	move := &pb.MoveFile{From: resultsFolder, To: resultsFolder + "2"}
	fsmtest.Must(r.Operator, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Move{Move: move}}}})
}

func (r *leaversRun) createOutputFolder() {
	fsmtest.Must(r.Operator, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: resultsFolder}}}})
}

func (r *leaversRun) reportStoring(waitsFor string) {
	r.t.Helper()
	if err := r.one.store(r.run, waitsFor); err != nil {
		r.t.Fatalf("%v", err)
	}
}

func TestAStuckJobSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	const reported = "what the worker saw"
	for name, test := range map[string]struct {
		happen, repair  func(*leaversRun)
		problem, remedy string
	}{
		"disabled": {
			func(r *leaversRun) { fsmtest.Must(r.Operator, identity.Disable, &pb.DisableRequest{Principal: leaver}) },
			func(r *leaversRun) { fsmtest.Must(r.Operator, identity.Enable, &pb.EnableRequest{Principal: leaver}) },
			"is disabled", "enable",
		},
		"full drive of a revoked submitter": {
			func(r *leaversRun) { fsmtest.Must(r.Operator, identity.Revoke, &pb.RevokeRequest{Principal: leaver}) }, nil, reported, "free some space",
		},
		"moved folder": {(*leaversRun).moveOutputFolder, (*leaversRun).createOutputFolder, resultsFolder + " was moved", "drive mkdir"},
		"moved folder of a former member": {
			func(r *leaversRun) {
				r.remove(r.people[director])
				r.moveOutputFolder()
			},
			(*leaversRun).createOutputFolder, "was moved", "drive mkdir",
		},
		"no Write":                      {func(r *leaversRun) { r.Clause(resultsDrive, command.Write, "/role/workers") }, nil, "may no longer use", "Write"},
		"no Work":                       {func(r *leaversRun) { r.Clause(free, command.Work, "/role/people") }, nil, "its worker may no longer", "worker's access"},
		"no worker":                     {func(r *leaversRun) { r.one.leave() }, nil, "offline, and last reported: " + reported, "start that worker"},
		"full drive":                    {func(*leaversRun) {}, nil, reported, "free some space"},
		"full drive of a former member": {func(r *leaversRun) { r.remove(r.people[director]) }, nil, reported, "free some space"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startRunFor(t, institute, "")
			r.Clause(free, command.Read, "/role/people")
			r.reportStoring("")
			if j := r.show(r.run.Id); j.GetDiscardUnixNanos() != 0 || j.GetRemedy() != "" {
				t.Errorf("a job that is only storing is stuck: %v", j)
			}
			r.reportStoring(reported)
			test.happen(r)

			j := r.show(r.run.Id)
			if !strings.Contains(j.WaitsFor, test.problem) || !strings.Contains(j.GetRemedy(), test.remedy) {
				t.Errorf("got %q and %q, want %q and %q", j.WaitsFor, j.GetRemedy(), test.problem, test.remedy)
			}
			want := int64(job.MaxStoring - hour) // when its worker gives up
			if name == "no worker" {
				want = job.MaxStoring
			}
			if left := j.GetDiscardUnixNanos() - r.now(); left != want {
				t.Errorf("the results are discarded in %d ns, want %d", left, want)
			}
			for asker, seesProblem := range map[*fsmtest.Client]bool{r.people[director]: true, r.tomas: false} {
				why, err := fsmtest.Ask(asker, job.Why, &pb.WhyJobRequest{Id: j.Id})
				hasDeadline := strings.Contains(why.GetText(), calendar.Format(j.GetDiscardUnixNanos()))
				if err != nil || why.Reason != "storing" || !hasDeadline || strings.Contains(why.Text, j.WaitsFor+". Remedy: "+j.GetRemedy()) != seesProblem {
					t.Errorf("got %v, %v; want the deadline, and the problem only for the manager", why, err)
				}
			}
			if seen, err := fsmtest.Ask(r.tomas, job.Show, &pb.ShowJobRequest{Id: j.Id}); err != nil || seen.WaitsFor+seen.GetRemedy() != "" {
				t.Errorf("with Read on the queue, got %v, %v; want no problem and no remedy", seen, err)
			}

			if test.repair == nil {
				return
			}
			test.repair(r)
			if _, err := r.store("answer", "42"); err != nil {
				t.Errorf("after the remedy: %v", err)
			}
		})
	}
}

func TestListsAndArraysShowAStuckTask(t *testing.T) {
	t.Parallel()
	r := startRunFor(t, institute, "7")
	r.reportStoring("the drive is full")
	isListedAsStuck := func() bool {
		list, err := fsmtest.Ask(r.people[leaver], job.List, &pb.JobsRequest{})
		if err != nil {
			t.Fatal(err)
		}
		return list.Jobs[0].GetDiscardUnixNanos() != 0
	}
	why, err := fsmtest.Ask(r.Operator, job.Why, &pb.WhyJobRequest{Id: r.run.Array})
	if err != nil || !strings.HasPrefix(why.Text, "task 7: it has finished, but") || !isListedAsStuck() {
		t.Errorf("got %v, %v; want an array that is stuck with task 7", why, err)
	}
	r.cancelRun()
	if isListedAsStuck() {
		t.Error("a cancelled task is still stuck")
	}
}

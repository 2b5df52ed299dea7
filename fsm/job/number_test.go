package job_test

import (
	"fmt"
	"slices"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// nextNumber submits a job, and returns its number.
func (c *centre) nextNumber() uint32 {
	c.t.Helper()
	return c.show(c.submit(c.Operator, spec(free))).Number
}

// takeFilled returns the jobs as their worker gets them.
func (w *worker) takeFilled(most int) []*pb.TakenJob {
	w.c.t.Helper()
	res := &pb.TakeJobsResponse{Jobs: w.take(most)}
	w.c.View(func(v *command.ReadView) { job.Fill(v, res) })
	return res.Jobs
}

// numberAfter returns the number that a new job would get if the sequence stood at last.
func (c *centre) numberAfter(last uint64) (number uint32) {
	c.View(func(v *command.ReadView) { number = job.NumberAfter(v, last) })
	return number
}

func TestJobsArraysAndTasksHaveTheirOwnNumbers(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	named := spec(free, func(s *pb.JobSpec) { s.Name, s.Tries = "fit", 1 })
	single := c.submit(c.paul, named)
	c.submit(c.paul, named)
	sweep := c.submit(c.paul, spec(free, array("4-5")))
	var got []string
	for _, run := range c.one.takeFilled(8) {
		got = append(got, fmt.Sprint(run.Number, " of ", run.ArrayNumber))
		c.one.mustComplete(run, 1, 1)
	}
	if want := []string{"1 of 0", "3 of 2", "4 of 2"}; !slices.Equal(got, want) {
		t.Errorf("the worker gets the numbers %q, want %q", got, want)
	}
	if ofArray, ofTask := c.show(sweep).Number, c.show(sweep+":5").Number; ofArray != 2 || ofTask != 4 {
		t.Errorf("the array shows %d and its last task %d, want 2 and 4", ofArray, ofTask)
	}
	fsmtest.Must(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: []string{single}})
	if again := c.one.takeFilled(1)[0]; again.Id != single || again.Number != 1 {
		t.Errorf("the retried job is %v, want it to keep its number", again)
	}
	c.check()
}

func TestNumbersWrapAroundAndSkipStoredJobs(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	const stored = 200 // more than the probes for one job
	ids, err := submit(c.Operator, slices.Repeat([]*pb.JobSpec{spec(free)}, stored)...)
	if err != nil {
		t.Fatal(err)
	}
	if got := c.numberAfter(job.MaxNumber - 1); got != job.MaxNumber || got >= 1<<26 {
		t.Errorf("the last number is %d", got)
	}
	if got := c.numberAfter(job.MaxNumber); got <= stored || got > 2*stored {
		t.Errorf("after the last number comes %d, want one shortly after the %d stored jobs", got, stored)
	}
	fsmtest.Must(c.Operator, job.Cancel, &pb.CancelJobsRequest{Ids: ids[:1]})
	if got := c.numberAfter(job.MaxNumber); got == 1 {
		t.Error("the number of an ended job is used again while the job is stored")
	}
	fsmtest.Must(c.Operator, job.Cancel, &pb.CancelJobsRequest{Ids: ids[1:]})
	c.tick(31 * day)
	c.tick(second)
	if got := c.numberAfter(job.MaxNumber); got != 1 {
		t.Errorf("once the jobs are deleted, the numbers start again at %d", got)
	}
}

func TestJobsFromBeforeTheUpgradeKeepTheirDerivedNumbers(t *testing.T) {
	t.Parallel()
	c := newCentreAt(t, 10)
	old := c.submit(c.paul, spec(free, array("1-2%1")))
	first := c.one.takeFilled(1)[0]
	c.Upgrade()
	c.one.mustComplete(first, 1, 0)
	later := c.one.takeFilled(1)[0]
	if first.Number != 0 || later.Number != 1 || later.ArrayNumber != 0 || c.show(old).Number != 0 {
		t.Errorf("the tasks are %v and %v, want a number only for the one that was created after the upgrade", first, later)
	}
	id, _ := command.ParseID(first.Id)
	derived := id.Index*100_003 + uint64(id.Counter)
	if got := c.numberAfter(derived - 1); derived > job.MaxNumber || got == 0 || uint64(got) == derived {
		t.Errorf("a new job gets the number %d, and the script of job %s sees %d", got, first.Id, derived)
	}
	c.check()
}

func TestARestoreDoesNotRepeatNumbers(t *testing.T) {
	t.Parallel()
	for _, format := range []uint32{10, system.Format} {
		c := newCentreAt(t, format)
		backup := c.Save()
		c.Upgrade()
		dropped := c.nextNumber()
		c.Restore(backup)
		afterRestore := c.nextNumber()
		if afterRestore != dropped+1 {
			t.Errorf("format %d: after %d and a restore comes %d", format, dropped, afterRestore)
		}
		last := afterRestore
		for range 2 {
			c.Wait(hour)
			c.Lose()
			fsmtest.Must(c.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: system.Format})
			c.Restore(backup)
			afterRebuild := c.nextNumber()
			if afterRebuild == last || afterRebuild <= afterRestore {
				t.Errorf("format %d: after %d and a rebuild comes %d", format, last, afterRebuild)
			}
			last = afterRebuild
		}
	}
}

func TestTheWorkerLearnsThatAJobDiscardsItsFiles(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	discarding := func(s *pb.JobSpec) { s.DiscardFiles = true }
	id := c.submit(c.paul, spec(free, array("1"), discarding))
	c.submit(c.paul, spec(free))
	if runs := c.one.takeFilled(2); !runs[0].DiscardFiles || runs[1].DiscardFiles || !c.show(id).Spec.DiscardFiles {
		t.Errorf("the worker gets %v, want only the first to discard its files", runs)
	}
	_, err := submit(c.paul, spec(free, discarding, func(s *pb.JobSpec) { s.Output = resultsFolder }))
	expectRefusal(t, err, fault.Invalid, "cannot have an output folder")

	// Below format 11, --out none was not sent.
	named := func(s *pb.JobSpec) { s.Name = "once" }
	if first, again := c.submit(c.paul, spec(free, named)), c.submit(c.paul, spec(free, named, discarding)); again != first {
		t.Errorf("the repeated submission is job %s, want %s", again, first)
	}
}

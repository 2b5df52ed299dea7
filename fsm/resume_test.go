package fsm_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/pause"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func newResumeCentre(t *testing.T, format uint32) *centre {
	c := &centre{Machine: fsmtest.New(t), random: rand.New(rand.NewPCG(1, 1)), numbers: map[string]command.ID{}}
	c.form(format)
	c.furnish()
	notifytest.Record(c.Machine)
	return c
}

// pass lets time pass, and the cluster do what is due.
func (c *centre) pass(nanos int64) {
	c.Wait(nanos)
	for range 10 {
		fsmtest.Must(c.Cluster, system.Tick, &statev1.TickRequest{})
	}
}

func (c *centre) resume(discard ...string) *pb.ResumeResponse {
	res := fsmtest.Must(c.Operator, system.Resume, &pb.ResumeRequest{Discard: discard})
	c.pass(0)
	return res
}

func (c *centre) heldKinds() (kinds []string) {
	c.View(func(v *command.ReadView) { kinds = system.HeldKinds(v) })
	return kinds
}

func (c *centre) rebuildFrom(b fsmtest.Backup) {
	c.Lose()
	c.form(system.Format)
	c.Restore(b)
}

// TestRestoreHoldsEveryEffect takes each outside effect through each way of restoring a backup.
func TestRestoreHoldsEveryEffect(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	ways := map[string]func(c *centre, b fsmtest.Backup){
		"once":          func(c *centre, b fsmtest.Backup) { c.Restore(b) },
		"from format 4": func(c *centre, b fsmtest.Backup) { c.Restore(b) },
		"rebuild":       (*centre).rebuildFrom,
		"twice": func(c *centre, b fsmtest.Backup) {
			c.Restore(b)
			c.Restore(b)
		},
		"saved while paused": func(c *centre, b fsmtest.Backup) {
			c.Restore(b)
			paused := c.Save()
			c.resume()
			c.Restore(paused)
		},
		"saved while resuming": func(c *centre, b fsmtest.Backup) {
			c.Restore(b)
			fsmtest.Must(c.Operator, system.Resume, &pb.ResumeRequest{})
			c.rebuildFrom(c.Save())
		},
	}
	for _, e := range pause.Effects() {
		prepare := outsideEffects[e.Kind]
		if prepare == nil {
			t.Fatalf("outsideEffects needs an example of %s", e.Kind)
		}
		for way, restore := range ways {
			for _, discard := range slices.Compact([]bool{false, e.CanDiscard}) {
				t.Run(fmt.Sprintf("%s/%s/discard=%t", e.Kind, way, discard), func(t *testing.T) {
					format := uint32(system.Format)
					if way == "from format 4" {
						format = 4
					}
					c := newResumeCentre(t, format)
					effect := prepare(c)
					backup := c.Save()
					c.Upgrade()
					effect.sinceBackup()
					restore(c, backup)
					c.Restart()
					wantHeldUntilResume(t, c, e.Kind, effect, discard)
				})
			}
		}
	}
}

func wantHeldUntilResume(t *testing.T, c *centre, kind string, effect outsideEffect, discard bool) {
	if effect.happens() {
		t.Fatal("it happened before the cluster resumed")
	}
	if _, err := fsmtest.Do(c.Principal("/user/bystander"), system.Resume, &pb.ResumeRequest{}); !errors.Is(err, fault.Denied) {
		t.Errorf("a user resumes: got %v, want it denied", err)
	}
	if got := c.heldKinds(); !slices.Equal(got, []string{kind}) {
		t.Errorf("got %v held, want only %s", got, kind)
	}
	var discarded []string
	if discard {
		discarded = []string{kind}
	}
	if res := c.resume(discarded...); !slices.Equal(res.Discarded, discarded) || len(res.Released)+len(res.Discarded) != 1 {
		t.Errorf("resume: got %v, want %s named once", res, kind)
	}
	if res := c.resume("jobs", "notifications"); len(res.Released)+len(res.Discarded) > 0 {
		t.Errorf("a second resume: got %v, want nothing done", res)
	}
	if got := effect.happens(); got == discard {
		t.Errorf("after resume: got happened = %t, want %t", got, !discard)
	}
}

// TestOnlyDoubtfulWorkWaits compares jobs and notifications with a model, in random histories. A thing
// that a restore brings back must wait if it was done since, and everything else must go ahead.
func TestOnlyDoubtfulWorkWaits(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(20) {
		c, random := newResumeCentre(t, system.Format), rand.New(rand.NewPCG(seed, 2))
		add, perform := func() string { return c.submitJob(&pb.JobSpec{}) }, c.runReadyJobs
		if seed%2 == 1 {
			add, perform = c.queueNotification, c.deliverNotifications
		}
		var free, held, savedFree, savedHeld []string
		backup := c.Save()
		for step := range 80 {
			switch random.IntN(7) {
			case 0:
				backup, savedFree, savedHeld = c.Save(), slices.Clone(free), slices.Clone(held)
			case 1:
				c.Restore(backup)
				undone := free
				free, held = nil, slices.Clone(savedHeld)
				for _, id := range savedFree {
					if slices.Contains(undone, id) {
						free = append(free, id)
					} else {
						held = append(held, id)
					}
				}
			case 2:
				c.resume()
				free, held = append(free, held...), nil
				fallthrough
			case 3:
				got := perform()
				slices.Sort(got)
				slices.Sort(free)
				if !slices.Equal(got, free) {
					t.Fatalf("seed %d, step %d: got %v done, want %v, with %v held", seed, step, got, free, held)
				}
				free = nil
			default:
				free = append(free, add())
			}
		}
	}
}

func TestResumeRunsEachHeldJobOnce(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	const tasks, singles = 300, pause.Step + 1
	c := newResumeCentre(t, system.Format)
	c.submitJob(&pb.JobSpec{Array: fmt.Sprintf("1-%d%%20", tasks)})
	for range singles {
		c.submitJob(&pb.JobSpec{})
	}
	backup := c.Save()
	c.Wait(60 * calendar.Day) // longer than a job waits
	c.rebuildFrom(backup)
	if ran := c.runReadyJobs(); len(ran) > 0 {
		t.Fatalf("got %d runs before resume, want none", len(ran))
	}
	c.resume()
	if got := len(c.runReadyJobs()); got != tasks+singles {
		t.Errorf("got %d runs, want %d", got, tasks+singles)
	}
}

func TestDoubtfulRunCompletesButDoesNotRepeat(t *testing.T) {
	t.Parallel()
	c := newResumeCentre(t, system.Format)
	c.submitJob(&pb.JobSpec{})
	c.submitJob(&pb.JobSpec{})
	worker := c.joinWorker()
	taken := c.takeJobs(worker)
	c.rebuildFrom(c.Save())
	for _, j := range taken {
		fsmtest.Must(c.Operator, job.GiveBack, &pb.GiveBackJobRequest{Id: j.Id, Token: j.Token, Lost: true})
	}
	if ran := c.runReadyJobs(); len(ran) > 0 {
		t.Fatalf("got the runs %v before resume, want none", ran)
	}
	fsmtest.Must(c.Operator, job.Reclaim, &pb.ReclaimJobRequest{Worker: worker, Id: taken[0].Id, Token: taken[0].Token})
	fsmtest.Must(c.Operator, job.Complete, &pb.CompleteJobRequest{Id: taken[0].Id, Token: taken[0].Token})
	c.resume()
	if got := c.runReadyJobs(); !slices.Equal(got, []string{taken[1].Id}) {
		t.Errorf("got the runs %v, want only the run of %s", got, taken[1].Id)
	}
}

func TestRestoreDoesNotListClusterChangesAsDropped(t *testing.T) {
	t.Parallel()
	c := newResumeCentre(t, 4)
	backup := c.Save()
	c.Upgrade()
	fsmtest.Must(c.Operator, system.BeginDrill, &pb.BeginDrillRequest{})
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/newer"})
	got := c.Restore(backup)
	if len(got.DroppedChanges) != 1 || len(got.Dropped) != 1 || got.Dropped[0].Command != job.CreateQueue.Name {
		t.Errorf("got %v and %v dropped, want only the queue", got.Dropped, got.DroppedChanges)
	}
}

func TestRestoreHoldsRepeatedWarning(t *testing.T) {
	t.Parallel()
	c := newResumeCentre(t, system.Format)
	fsmtest.Must(c.Operator, billing.GrantAllocation, &pb.GrantAllocationRequest{
		Project: centreProject, Amount: "1", Source: "/account/bank", EndUnixNanos: c.Position().Time + 300*calendar.Day,
	})
	backup := c.Save()
	c.pass(299 * calendar.Day)
	sent := len(c.deliverNotifications())
	c.Restore(backup)
	c.pass(calendar.Second)
	early := len(c.deliverNotifications())
	c.resume()
	if late := len(c.deliverNotifications()); sent == 0 || early > 0 || late != sent {
		t.Errorf("of %d warnings, got %d again before resume and %d after it, want all after it", sent, early, late)
	}
}

package job_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
)

const teamProject = labProject + "/sub"

// timedRun is a job that runs until its time limit.
type timedRun struct {
	*pb.TakenJob
	ends int64
}

// backfillHistory has random jobs running under a quota of 8 cores, and a wide one that waits for them.
// With latecomers, small jobs of both users keep arriving. It returns the minute in which the wide job
// starts, and how many jobs have passed it.
func backfillHistory(t *testing.T, seed uint64, latecomers bool) (started int64, passed int) {
	c, random := newQuotaCentre(t), rand.New(rand.NewPCG(seed, 0))
	c.EntryNanos = 0
	c.setLabQuota(coresResource, "8")
	minutes := make(map[string]int64)
	submitJob := func(by *fsmtest.Client, project, queue string, cores uint64, limit int64) string {
		s := jobOf(project, cores*1000)
		s.Queue, s.Payer, s.TimeLimitSeconds = queue, spec(queue).Payer, uint64(limit*60)
		id := c.submit(by, s)
		minutes[id] = limit
		return id
	}
	anyUser := func() *fsmtest.Client { return []*fsmtest.Client{c.paul, c.marie}[random.IntN(2)] }
	anyQueue := func() string { return quotaQueues[random.IntN(2)] }
	for range 3 {
		project := []string{labProject, labProject, labProject, teamProject}[random.IntN(4)] // the team shares the quota
		submitJob(anyUser(), project, anyQueue(), 1+random.Uint64N(2), 12+random.Int64N(40))
	}
	submitJob(anyUser(), labProject, anyQueue(), 1, 12+random.Int64N(40))

	var running []timedRun
	var wide string
	var wideCores, teamCores uint64
	for now := int64(0); now < 120; now++ {
		running = slices.DeleteFunc(running, func(r timedRun) bool {
			return r.ends <= now && c.one.mustComplete(r.TakenJob, 0, 0) != ""
		})
		for latecomers && now > 10 && random.IntN(3) > 0 {
			limit := 1 + random.Int64N([]int64{5, 40}[random.IntN(2)])
			submitJob(anyUser(), labProject, anyQueue(), 1+random.Uint64N(min(2, wideCores-1)), limit)
		}
		taken := c.one.takeAny()
		if slices.ContainsFunc(taken, func(j *pb.TakenJob) bool { return j.Id == wide }) {
			return now, passed
		}
		for _, j := range taken {
			running = append(running, timedRun{j, now + minutes[j.Id]})
			if shown := c.show(j.Id); shown.Project == teamProject {
				teamCores += shown.Spec.Size.CoreThousandths / 1000
			}
		}
		if now == 0 { // room is only kept for a job that fits beside those of other projects
			wideCores = max(2, 8-teamCores-random.Uint64N(2))
			wide = submitJob(anyUser(), labProject, anyQueue(), wideCores, 10)
		} else {
			passed += len(taken)
		}
		c.Wait(minute)
	}
	t.Fatal("the wide job never starts")
	return 0, 0
}

func TestBackfillNeverDelaysTheJobThatItPasses(t *testing.T) {
	t.Parallel()
	histories, passed := uint64(30), 0
	if testing.Short() {
		histories = 5
	}
	for seed := range histories {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			alone, _ := backfillHistory(t, seed, false)
			got, n := backfillHistory(t, seed, true)
			if got != alone {
				t.Errorf("the wide job starts in minute %d, and in minute %d if no job passes it", got, alone)
			}
			passed += n
		})
	}
	t.Logf("%d jobs passed a wide one", passed)
	if passed < int(histories) {
		t.Error("too few jobs were backfilled")
	}
}

func timedJob(cores, seconds uint64) *pb.JobSpec {
	s := jobOf(labProject, cores*1000)
	s.TimeLimitSeconds = seconds
	return s
}

func TestBackfillDoesNotWidenItsOwnGap(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	c.setLabQuota(coresResource, "8")
	c.one.run(c.submit(c.paul, timedJob(3, 1200)))
	c.one.run(c.submit(c.paul, timedJob(1, 3600)))
	c.submit(c.paul, timedJob(7, 60))
	c.Wait(11 * minute)
	c.submit(c.marie, timedJob(1, 60))
	c.submit(c.marie, timedJob(1, 2000))
	c.one.expectToTake(1)
}

func TestBackfillPassesAJobThatItselfWaitsForALargerOne(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	c.setLabQuota(coresResource, "8")
	c.one.run(c.submit(c.paul, timedJob(1, 3600)))
	c.submit(c.paul, timedJob(8, 60))
	c.submit(c.paul, timedJob(7, 3600))
	c.Wait(11 * minute)
	quick := c.submit(c.marie, timedJob(1, 60))
	if got := c.one.expectToTake(1)[0].Id; got != quick {
		t.Errorf("job %s starts, want %s", got, quick)
	}
}

func TestBackfillExpectsACancelledRunToEndNow(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	c.setLabQuota(coresResource, "8")
	cancelled := c.submit(c.paul, timedJob(1, 3600))
	c.one.run(cancelled)
	c.submit(c.paul, timedJob(8, 60))
	c.Wait(11 * minute)
	c.submit(c.marie, timedJob(1, 60))
	fsmtest.Must(c.paul, job.Cancel, &pb.CancelJobsRequest{Ids: []string{cancelled}})
	c.one.expectToTake(0)
}

func TestSubmittersTakeTurnsInAGap(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	c.setLabQuota(coresResource, "8")
	c.one.run(c.submit(c.Operator, timedJob(6, 3600)))
	c.submit(c.Operator, timedJob(8, 60))
	c.Wait(11 * minute)
	c.submit(c.paul, timedJob(1, 60))
	c.submit(c.paul, timedJob(1, 60))
	hers := c.submit(c.marie, timedJob(1, 60))
	if got := c.one.expectToTake(2)[1].Id; got != hers {
		t.Errorf("job %s starts second, want %s", got, hers)
	}
}

func TestBackfillWakesAWorker(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	c.setLabQuota(coresResource, "8")
	c.one.run(c.submit(c.paul, timedJob(1, 3600)))
	c.submit(c.paul, timedJob(8, 60))
	c.Wait(11 * minute)
	long := c.submit(c.marie, timedJob(1, 3000))
	quick := c.submit(c.marie, timedJob(1, 2900))
	c.expectQuotaWait(long, "time limit ends by")
	if woken, seen := c.countWoken(3), c.startable(free); woken != 1 || seen != 1 {
		t.Errorf("%d workers are woken and a scaler sees %d jobs, want 1", woken, seen)
	}
	if got := c.one.expectToTake(1)[0].Id; got != quick {
		t.Errorf("job %s starts, want %s", got, quick)
	}
}

package job_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// fillWithTasks starts n tasks of a long array of one core each.
func (c *centre) fillWithTasks(queue string, n int) []*pb.TakenJob {
	array := jobOf(labProject, 1000)
	array.Queue, array.Payer, array.Array = queue, spec(queue).Payer, "1-200"
	c.submit(c.paul, array)
	return c.one.expectToTake(n)
}

func TestLargeJobDoesNotStarveUnderAQuota(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(16) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c, random := newQuotaCentre(t), rand.New(rand.NewPCG(seed, 0))
			c.setLabQuota(coresResource, "6")
			running := c.fillWithTasks(quotaQueues[seed%2], 6)
			s := jobOf(labProject, 2000+1000*random.Uint64N(5))
			s.Queue, s.Priority = quotaQueues[seed/2%2], new(uint32(9))
			s.Payer = spec(s.Queue).Payer
			large := c.submit([]*fsmtest.Client{c.paul, c.marie}[seed/4%2], s)
			c.Wait(11 * minute)
			for range 7 { // the array may have one more turn
				i := random.IntN(len(running))
				c.one.mustComplete(running[i], 0, 0)
				running = append(slices.Delete(running, i, i+1), c.one.takeAny()...)
				if c.show(large).State == "running" {
					return
				}
				c.one.run(c.submit(c.paul, jobOf(otherProject, 1000)))
			}
			t.Fatal("the large job still waits")
		})
	}
}

func TestQuotaIsKeptOnlyForAJobThatCanStart(t *testing.T) {
	t.Parallel()
	for name, obstruct := range map[string]func(*centre){
		"a lower quota": func(c *centre) { c.setLabQuota(coresResource, "5") },
		"a claim": func(c *centre) {
			items := []*pb.ClaimItem{{Resource: coresResource, Amount: 1}}
			fsmtest.Must(c.Operator, claim.Place, &pb.PlaceClaimsRequest{Ids: []string{"vm"}, Project: labProject, Items: items})
		},
		"a paused queue": func(c *centre) {
			fsmtest.Must(c.Operator, job.ChangeQueue, &pb.ChangeQueueRequest{Path: short, Paused: new(true)})
		},
		"small workers": func(c *centre) {
			c.silence(6 * minute)
			c.one = c.join(c.one.Client, 4)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newQuotaCentre(t)
			c.setLabQuota(coresResource, "6")
			c.one.run(c.submit(c.paul, jobOf(labProject, 1000)))
			large := jobOf(labProject, 6000)
			large.Queue, large.Payer = short, physics
			c.submit(c.marie, large)
			c.Wait(11 * minute)
			small := c.submit(c.paul, jobOf(labProject, 1000))
			c.one.expectToTake(0)
			c.expectQuotaWait(small, "larger job")
			if woken, seen := c.countWoken(1), c.startable(free); woken != 0 || seen != 0 {
				t.Errorf("%d workers are woken and a scaler sees %d jobs, want none", woken, seen)
			}
			obstruct(c)
			fsmtest.Must(c.one.Client, job.Take, &pb.TakeJobsRequest{Worker: c.one.number, Free: &pb.JobSize{CoreThousandths: 4000}, Max: 4})
			if got := c.show(small); got.State != "running" {
				t.Errorf("the small job is %v, want it running", got)
			}
		})
	}
}

func TestRoomInAQuotaWakesOneWorker(t *testing.T) {
	t.Parallel()
	c := newQuotaCentre(t)
	c.setLabQuota(slotsResource, "1")
	for i := range uint64(5) {
		c.submit(c.paul, jobOf(labProject, 1000+i))
	}
	if got := c.countWoken(5); got != 1 {
		t.Errorf("%d workers are woken, want 1", got)
	}
}

func TestManyFullQuotasAreReadOncePerTake(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	c := newQuotaCentre(t)
	for i := range 300 {
		p := fmt.Sprint("/project/full", i)
		fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: quotaUsers[0]})
		c.submit(c.paul, jobOf(p, 1000))
		fsmtest.Must(c.Operator, claim.SetLimit, &pb.SetLimitRequest{Project: p, Resource: slotsResource, Total: "0"})
	}
	for range 32 {
		c.submit(c.marie, jobOf(otherProject, 1000))
	}
	c.one.expectToTake(32)
}

// countWoken returns how many of n idle workers would be told of a job.
func (c *centre) countWoken(n int) (woken int) {
	guests := slices.Repeat([]job.Guest{{Request: &pb.WaitForJobsRequest{Worker: c.one.number, Free: plentyOfRoom}}}, n)
	var answers []*pb.WaitForJobsResponse
	c.View(func(v *command.ReadView) { answers = job.Call(v, guests) })
	for _, answer := range answers {
		if answer.GetReady() {
			woken++
		}
	}
	return woken
}

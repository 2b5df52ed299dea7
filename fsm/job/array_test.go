package job_test

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func array(indexes string) func(*pb.JobSpec) { return func(s *pb.JobSpec) { s.Array = indexes } }

func tiny(s *pb.JobSpec) { s.Size, s.Tries = &pb.JobSize{CoreThousandths: 1}, 1 }

func after(id, when string) func(*pb.JobSpec) {
	return func(s *pb.JobSpec) { s.After = append(s.After, &pb.JobDependency{Job: id, When: when}) }
}

func (c *centre) cancel(ids ...string) {
	c.t.Helper()
	fsmtest.Must(c.paul, job.Cancel, &pb.CancelJobsRequest{Ids: ids})
}

func (c *centre) list(req *pb.JobsRequest) (ids []string) {
	c.t.Helper()
	res, err := fsmtest.Ask(c.paul, job.List, req)
	if err != nil {
		c.t.Fatalf("list: %v", err)
	}
	for _, j := range res.Jobs {
		ids = append(ids, j.Id)
	}
	return ids
}

func TestArrayOfAMillion(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
	c := newCentre(t)
	c.fund(physics, "3990.00")
	id := c.submit(c.paul, spec(short, tiny, array("1-1000000%50")))
	c.expectMoney(physics, "0.00 available, 4000.00 held")
	for range 20 {
		runs := c.one.take(job.MaxTaken)
		if more := c.two.take(1); len(runs) != 50 || len(more) > 0 {
			t.Fatalf("%d and %d tasks start, want 50 in all", len(runs), len(more))
		}
		c.Wait(hour)
		for _, run := range runs {
			c.one.mustComplete(run, 1_800_000, 0)
		}
	}
	c.cancel(id)
	c.expect(id, "ended cancelled cancelled")
	// Each run cost a fifth of a cent.
	c.expectMoney(physics, "3998.00 available, 0.00 held")
	if j := c.show(id); j.Cost != "2.00" || j.Tasks.Succeeded != 1000 || j.Tasks.Cancelled != 999_000 {
		t.Errorf("the array cost %s and has the tasks %v", j.Cost, j.Tasks)
	}
	c.View(func(v *command.ReadView) {
		if got := job.Count(v)["ended"]; got != 1051 {
			t.Errorf("%d records, want the array and 1050 tasks", got)
		}
	})
	if got := c.list(&pb.JobsRequest{}); !slices.Equal(got, []string{id}) {
		t.Errorf("the submitter's list is %v, want only the array", got)
	}
	c.check()
	for range 3 {
		c.tick(31 * day)
	}
	c.View(func(v *command.ReadView) {
		if got := job.Count(v)["ended"]; got != 0 {
			t.Errorf("%d records are still kept", got)
		}
	})
}

func TestArrayIndexes(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(free, array("0-25:10, 21,40-41")))
	res := &pb.TakeJobsResponse{Jobs: c.one.take(8)}
	c.View(func(v *command.ReadView) { job.Fill(v, res) })
	var got []uint64
	for _, run := range res.Jobs {
		if got = append(got, run.Task); run.Array != id || run.Command[0] != "true" || c.show(fmt.Sprint(id, ":", run.Task)).Id != run.Id {
			t.Errorf("the worker gets %v", run)
		}
	}
	if want := []uint64{0, 10, 20, 21, 40, 41}; !slices.Equal(got, want) {
		t.Errorf("got the tasks %v, want %v", got, want)
	}
	for text, says := range map[string]string{
		"5-1": "ascending", "1-5,5": "ascending", "1-": "use numbers", "1-5:0": "use numbers", "x": "use numbers", "-1": "use numbers",
		"0-1000000": "1 to 1000000", "1-5%0": "1 to 10000", "1-4294967296": "4294967295",
	} {
		_, err := submit(c.paul, spec(free, array(text)))
		expectRefusal(t, err, fault.Invalid, says)
	}
}

func TestRetriedTasksKeepToTheLimit(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short, tiny, array("1-3%1")))
	for _, exit := range []int32{1, 0, 1} {
		c.one.mustComplete(c.one.take(8)[0], 0, exit)
	}
	c.expect(id, "ended failed tasks")
	_, err := fsmtest.Do(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: []string{id}})
	expectRefusal(t, err, fault.Conflict, "retry its tasks")
	fsmtest.Must(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: c.list(&pb.JobsRequest{Array: id, Outcome: "failed"})})
	c.expectWhy(id+":1", "array")
	for range 2 {
		runs := c.one.take(8)
		if len(runs) != 1 {
			t.Fatalf("%d tasks start, want one", len(runs))
		}
		c.expect(id, "running tasks")
		c.one.mustComplete(runs[0], 0, 0)
	}
	c.expect(id, "ended succeeded")
	c.expectMoney(physics, "10.00 available, 0.00 held")
	c.check()
}

func TestTaskWithoutFundsLetsPrepaidTasksRun(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.fund(physics, "2.00")
	id := c.submit(c.paul, spec(short, array("1-3%1"))) // reserves all 12.00
	finish := func(exit int32) {
		t.Helper()
		runs := c.one.take(8)
		if len(runs) != 1 {
			t.Fatalf("%d tasks start, want one", len(runs))
		}
		c.Wait(hour)
		c.one.mustComplete(runs[0], 3_600_000, exit)
		c.check()
	}
	finish(1)
	c.expect(id+":1", "waiting funds")
	finish(1)
	c.fund(physics, "4.00")
	c.tick(2 * minute)
	c.expect(id+":2", "waiting array")
	finish(0)
	finish(0)
	c.expectWhy(id, "funds")
	c.cancel(id)
	c.expect(id+":1", "ended cancelled cancelled")
	c.expectMoney(physics, "0.00 available, 0.00 held")
	c.check()
}

func TestArrayThatNeverBeganIsRetriedAsAWhole(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	first := c.submit(c.paul, spec(free, tiny))
	id := c.submit(c.paul, spec(short, array("1-2%1"), after(first, "ok"), func(s *pb.JobSpec) { s.StartByUnixNanos = c.now() + hour }))
	c.one.mustComplete(c.one.run(first), 0, 1)
	c.tick(second)
	c.expect(id, "ended cancelled dependency")
	c.tick(day)
	_, err := fsmtest.Do(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: []string{id}})
	expectRefusal(t, err, fault.Conflict, "retry that job first")
	fsmtest.Must(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: []string{first, id}})
	c.expect(id, "waiting dependency")
	c.expectMoney(physics, "2.00 available, 8.00 held")
	c.one.mustComplete(c.one.run(first), 0, 0)
	for range 2 {
		c.tick(minute)
		run := c.one.take(1)[0]
		c.tick(hour)
		c.one.mustComplete(run, 900_000, 0)
	}
	c.expect(id, "ended succeeded")
	c.expectMoney(physics, "8.00 available, 0.00 held")
	c.check()
}

func TestArrayEndsWithoutWorkersOrSubmitter(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	unserved := c.submit(c.paul, spec(short, tiny, array("1-500")))
	c.tick(31 * day)
	c.expect(unserved, "ended expired late")
	orphan := c.submit(c.paul, spec(short, tiny, array("1-500")))
	run := c.one.take(1)[0]
	c.Remove("/user/physics/paul")
	c.tick(second)
	c.one.mustComplete(run, 0, 143)
	c.expect(orphan, "ended cancelled submitter")
	c.expectMoney(physics, "10.00 available, 0.00 held")
	c.check()
}

func TestFailedDependencyCancelsTheChain(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	previous := func(n uint32, when string) func(*pb.JobSpec) {
		return func(s *pb.JobSpec) { s.After = []*pb.JobDependency{{Position: n, When: when}} }
	}
	ids, err := submit(c.paul, spec(free, tiny), spec(short, previous(1, "")), spec(short, tiny, array("1-9"), previous(2, "ok")), spec(free, previous(1, "failed")))
	if err != nil {
		t.Fatal(err)
	}
	c.expectWhy(ids[2], "dependency")
	c.one.mustComplete(c.one.run(ids[0]), 0, 1)
	c.tick(second)
	c.tick(second)
	c.expect(ids[1], "ended cancelled dependency")
	c.expect(ids[2], "ended cancelled dependency")
	c.expect(ids[3], "ready")
	c.expectMoney(physics, "10.00 available, 0.00 held")
	c.expect(c.submit(c.paul, spec(short, after(ids[0], "ok"))), "ended cancelled dependency")

	_, err = fsmtest.Do(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: ids[1:2]})
	expectRefusal(t, err, fault.Conflict, "retry that job first")
	fsmtest.Must(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: ids[:2]})
	c.expect(ids[1], "waiting dependency")
	c.one.mustComplete(c.one.run(ids[0]), 0, 0)
	c.tick(second)
	c.expect(ids[1], "ready")
	c.check()

	_, err = submit(c.tomas, spec(free, after(ids[0], "any")))
	expectRefusal(t, err, fault.NotFound, "not found")
	_, err = submit(c.paul, spec(free, previous(1, "")))
	expectRefusal(t, err, fault.Invalid, "jobs before it")
}

func TestDependentsAreReleasedInBatches(t *testing.T) {
	if testing.Short() {
		t.Skip("it submits several batches of jobs")
	}
	t.Parallel()
	c := newCentre(t)
	first := c.submit(c.paul, spec(free))
	for range 10 {
		if _, err := submit(c.paul, slices.Repeat([]*pb.JobSpec{spec(free, after(first, "ok"))}, 1000)...); err != nil {
			t.Fatal(err)
		}
	}
	c.one.mustComplete(c.one.run(first), 0, 0)
	for entries := uint64(1); entries <= 10; entries++ {
		c.tick(0)
		c.View(func(v *command.ReadView) {
			if got := job.Count(v)["ready"]; got != 1000*entries {
				t.Fatalf("%d jobs are ready after %d entries", got, entries)
			}
		})
	}
}

// TestArraysAndDependencies draws histories. Afterwards every job ends, nothing stays reserved, and
// the payee has what the runs cost, less under a cent for each payment.
func TestArraysAndDependencies(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		c := newCentre(t)
		c.fund(physics, "99990.00")
		draw := func(what string, least, most int) int { return rapid.IntRange(least, most).Draw(t, what) }
		var ids []string
		var runs []*pb.TakenJob
		used, payments := new(big.Int), int64(0)
		complete := func(i, milliseconds, exit int) {
			c.one.mustComplete(runs[i], uint64(milliseconds), int32(exit))
			used.Add(used, costOf(1000, int64(milliseconds)))
			runs = slices.Delete(runs, i, i+1)
		}
		for range draw("steps", 1, 40) {
			switch what := draw("what", 0, 8); {
			case what == 0 || len(ids) == 0:
				s := spec(short, func(s *pb.JobSpec) { s.Tries = uint32(draw("tries", 1, 2)) })
				if tasks := draw("tasks", 0, 6); tasks > 0 {
					s.Array = fmt.Sprintf("1-%d%%%d", tasks, draw("at once", 1, 3))
				}
				for range min(len(ids), draw("dependencies", 0, 2)) {
					after(rapid.SampledFrom(ids).Draw(t, "after"), rapid.SampledFrom([]string{"ok", "any", "failed"}).Draw(t, "when"))(s)
				}
				ids, payments = append(ids, c.submit(c.paul, s)), payments+1
			case what <= 2:
				for _, run := range c.one.take(draw("take", 1, 4)) {
					ids, runs = append(ids, run.Id), append(runs, run)
				}
			case what <= 4 && len(runs) > 0:
				c.Wait(hour)
				complete(draw("run", 0, len(runs)-1), draw("ms", 0, 3_600_000), draw("exit", 0, 1))
			case what == 5:
				c.cancel(rapid.SampledFrom(ids).Draw(t, "cancel"))
			case what == 6:
				_, err := fsmtest.Do(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: []string{rapid.SampledFrom(ids).Draw(t, "retry")}})
				if payments++; err != nil && fault.KindOf(err) != fault.Conflict {
					t.Fatal(err)
				}
			case what == 7 && len(runs) > 0: // a run fails, and the next cannot be reserved
				available, _, _ := strings.Cut(c.money(physics), " ")
				fsmtest.Must(c.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{
					{Id: fmt.Sprint("drain", c.funds), Debit: physics, Credit: "/account/bank", Amount: available},
				}})
				c.Wait(hour)
				complete(draw("run", 0, len(runs)-1), 3_600_000, 1)
				c.fund(physics, available)
			default:
				c.tick(minute)
			}
			c.check()
		}
		for idle := 0; idle <= len(ids); idle++ {
			c.tick(minute)
			for runs = append(runs, c.one.take(8)...); len(runs) > 0; idle = 0 {
				complete(0, 0, 0)
			}
		}
		for _, id := range ids {
			if j := c.show(id); j.State != "ended" {
				t.Fatalf("job %s is still %s (%s)", id, j.State, j.Reason)
			}
		}
		c.check()
		most := used.Quo(used, big.NewInt(1e9)).Int64()
		for paid := most; paid > most-payments; paid-- {
			if c.money(physics) == fmt.Sprintf("%d.%02d available, 0.00 held", (100_000_00-paid)/100, (100_000_00-paid)%100) {
				return
			}
		}
		t.Fatalf("the payer has %s after runs for %d cents", c.money(physics), most)
	})
}

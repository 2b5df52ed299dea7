package job_test

import (
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/erasure/erasuretest"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
)

func TestErasureKeepsTheCostOfJobsInEveryState(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.fund(physics, "100.00")
	submit := func(array string) string {
		s := spec(short, func(s *pb.JobSpec) { s.Name = fmt.Sprint("paul", c.Position().Index) })
		s.Command, s.Array = []string{"ls", "/home/paul"}, array
		return c.submit(c.paul, s)
	}
	write := func(run *pb.TakenJob, offset uint64) {
		fsmtest.Must(c.Operator, job.Follow, &pb.FollowJobRequest{Id: run.Id})
		fsmtest.Must(c.one.Client, job.Append, &pb.AppendOutputRequest{Id: run.Id, Token: run.Token, Offset: offset, Data: []byte("paul")})
	}
	complete := func(run *pb.TakenJob) {
		c.Wait(second)
		fsmtest.Must(c.one.Client, job.Complete, &pb.CompleteJobRequest{Id: run.Id, Token: run.Token, Milliseconds: 1000, Tail: "bye, paul"})
	}
	ended := submit("")
	complete(c.one.run(ended))
	running := c.one.run(submit(""))
	write(running, 0)
	submit("")
	submit("1-5")
	id, cost := erasuretest.IDOf(c.Machine, "/user/physics/paul"), c.show(ended).Cost
	exported := erasuretest.Export(t, c.Machine, id)
	for _, want := range []string{"jobs: command=/home/paul", "job output: tail=bye, paul", "job output: text=paul"} {
		if !strings.Contains(exported, want) {
			t.Errorf("the export lacks %q", want)
		}
	}

	erasuretest.Start(c.Machine, id)
	erasuretest.Finish(c.Machine)
	c.check()
	write(running, 4)
	complete(running)
	c.tick(day)
	c.check()
	erasuretest.WantGone(t, c.Machine, "job/", "paul")
	erasuretest.WantGone(t, c.Machine, "usage/", "paul")
	if shown := c.show(ended); shown.Cost != cost || shown.SubmitterNow != shown.Submitter+" (removed)" {
		t.Errorf("got %v, want the cost %s and a removed submitter", shown, cost)
	}
}

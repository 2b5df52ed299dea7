package job_test

import (
	"strings"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (w *worker) append(run *pb.TakenJob, offset int, data string) (followed bool) {
	w.c.t.Helper()
	return fsmtest.Must(w.Client, job.Append, &pb.AppendOutputRequest{Id: run.Id, Token: run.Token, Offset: uint64(offset), Data: []byte(data)}).Followed
}

func TestOutputIsKeptOnlyForFollowers(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(free))
	run := c.one.run(id)
	told := func() (tokens []uint64) {
		c.View(func(v *command.ReadView) {
			tokens = job.Call(v, []job.Guest{{Request: &pb.WaitForJobsRequest{Worker: c.one.number, Streams: true}}})[0].GetFollow()
		})
		return tokens
	}
	if c.one.append(run, 0, "unseen") || len(told()) > 0 {
		t.Error("the job is followed before anybody asked")
	}
	_, err := fsmtest.Do(c.marie, job.Follow, &pb.FollowJobRequest{Id: id})
	expectRefusal(t, err, fault.NotFound, "not found")
	fsmtest.Must(c.paul, job.Follow, &pb.FollowJobRequest{Id: id})
	if len(told()) != 1 || !c.one.append(run, 0, "") || len(told()) != 0 {
		t.Error("the worker is not told exactly until it confirms")
	}
	for i := range 20 {
		for range 2 { // a repeat adds nothing
			c.one.append(run, i*job.MaxPart, strings.Repeat("x", job.MaxPart))
		}
	}
	res, err := fsmtest.Ask(c.paul, job.Output, &pb.JobOutputRequest{Id: id})
	if err != nil || len(res.Parts) != 4 || res.Parts[0].Number != 5 || res.Parts[0].Offset != 4*job.MaxPart || c.show(id).Parts != 20 {
		t.Errorf("got %d parts, %v; want a page of the last MiB", len(res.GetParts()), err)
	}
	if c.Wait(3 * minute); c.one.append(run, 20*job.MaxPart, "late") {
		t.Error("the job is followed for ever")
	}
}

func TestAuditScan(t *testing.T) {
	t.Parallel()
	const queue = "/queue/audit/cluster"
	c := newCentre(t)
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: queue, Audit: true})
	c.Clause(queue, command.Submit, "/role/physics")
	c.Clause(queue, command.Read, "/role/security")
	joined := fsmtest.Must(c.one.Client, job.Join, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: &pb.JobSize{CoreThousandths: 1000}, Host: "s"})
	w := &worker{c.one.Client, c, joined.Worker}
	_, err := submit(c.tomas, spec(queue))
	expectRefusal(t, err, fault.Denied, "Submit")

	id := c.submit(c.paul, spec(queue))
	run := w.run(id)
	for i := range 300 {
		w.append(run, i, "x")
	}
	fsmtest.Must(w.Client, job.Complete, &pb.CompleteJobRequest{Id: id, Token: run.Token, Output: "x"})
	if got := c.show(id).Output; got != "" {
		t.Errorf("the answers %q can be read without an audit line", got)
	}
	_, err = fsmtest.Ask(c.paul, job.Output, &pb.JobOutputRequest{Id: id})
	expectRefusal(t, err, fault.Conflict, "audit scan")
	for _, reader := range []*fsmtest.Client{c.paul, c.Principal("/user/sam", "/role/people", "/role/security")} {
		if got := fsmtest.Must(reader, job.Answers, &pb.JobAnswersRequest{Id: id, After: 10}).Parts; len(got) != 290 || got[0].Number != 11 {
			t.Errorf("got %d parts, want those after the tenth", len(got))
		}
	}
	_, err = fsmtest.Do(c.marie, job.Answers, &pb.JobAnswersRequest{Id: id})
	expectRefusal(t, err, fault.NotFound, "not found")
	c.Unannotate("/user/physics/paul", "applied-role", 2)
	_, err = fsmtest.Do(c.paul, job.Answers, &pb.JobAnswersRequest{Id: id})
	expectRefusal(t, err, fault.Denied, "")

	log, err := fsmtest.Ask(c.Operator, ledger.Audit, &pb.AuditRequest{All: true, Limit: 1000})
	asked, read := 0, 0
	for _, line := range log.GetLines() {
		asked += strings.Count(line.What, "ask for")
		read += strings.Count(line.What, "read the answers")
	}
	if err != nil || asked != 2 || read != 4 {
		t.Errorf("the audit log has %d questions and %d reads (%v), want 2 and 4", asked, read, err)
	}
	for range 3 {
		c.tick(31 * day)
	}
	_, err = fsmtest.Ask(c.Operator, job.Show, &pb.ShowJobRequest{Id: id})
	expectRefusal(t, err, fault.NotFound, "not found")
}

package billing_test

import (
	"fmt"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
)

// runNow returns a run that ends after all changes so far.
func (e *estate) runNow(job int, user string, billing int) *pb.UsageRecord {
	e.wait(1)
	return e.run(job, user, physics, billing)
}

func (e *estate) wantOwnJobs(p path.Path, want string) {
	e.t.Helper()
	wantText(e.t, "the jobs of "+string(p), e.jobs(e.Principal(p), nil, &pb.SlurmJobsRequest{}), want)
}

func TestLoginWithoutAUnixNameChangesHands(t *testing.T) {
	t.Parallel()
	for directory, shares := range map[path.Path]string{"/user": "bo 2.00\nleft 1.00\n", "/user/uni": "/user/uni/left 1.00\nbo 2.00\n"} {
		e := withSlurm(newEstate(t))
		e.connect(e.runNow(1, "bo", 1)) // before her first login
		e.join(physics, directory+"/bo")
		e.wantOwnJobs(directory+"/bo", "1 finished 1.00")
		e.rename(directory+"/bo", "left")
		e.join(physics, directory+"/bo")
		e.connect(e.runNow(2, "bo", 2))
		e.wantOwnJobs(directory+"/left", "1 finished 1.00")
		e.wantOwnJobs(directory+"/bo", "2 finished 2.00")
		wantText(t, "the shares", e.sharesOfMarch(), shares)
	}
}

func TestNewcomerGetsNoJobsOfFormat4(t *testing.T) {
	t.Parallel()
	e := withSlurm(estateAt(t, 4))
	e.join(physics, "/user/bo")
	e.setUnixName("/user/bo", "bo")
	e.connect(e.runNow(1, "bo", 1))
	e.Remove("/user/bo")
	e.join(physics, "/user/bo")
	e.setUnixName("/user/bo", "bo")
	e.connect(e.runNow(2, "bo", 2))
	e.Upgrade()
	e.wait(1)
	for range 2 {
		e.wantOwnJobs("/user/bo", "2 finished 2.00")
		wantText(t, "the shares", e.sharesOfMarch(), "bo 2.00\nbo (as reported) 1.00\n")
		e.move("1", chemistry)
		e.move("1", physics)
	}
}

func TestHistoryKnowsWhoHadAPathAtFormat4(t *testing.T) {
	t.Parallel()
	e := withSlurm(estateAt(t, 4))
	e.join(physics, "/user/bo", "/user/cy")
	e.connect(e.runNow(1, "/user/bo", 1))
	e.rename("/user/bo", "left")
	e.rename("/user/cy", "bo")
	e.connect(e.runNow(2, "/user/bo", 2))
	e.Upgrade()
	e.wait(1)
	wantText(t, "the shares", e.sharesOfMarch(), "/user/bo 2.00\n/user/left 1.00\n")
}

func TestRestoreGivesNobodyTheJobsOfALaterHolder(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	e.join(physics, "/user/jane", "/user/john")
	e.setUnixName("/user/jane", "js")
	backup := e.Save()
	hers := e.runNow(1, "js", 1)
	e.setUnixName("/user/jane", "")
	e.setUnixName("/user/john", "js")
	his := e.runNow(2, "js", 2)
	e.Restore(backup)
	e.connect(hers, his, e.runNow(3, "js", 4))
	wantText(t, "the shares", e.sharesOfMarch(), "john 2.00\njs 5.00\n")
}

func TestQueuedJobStaysWithItsSubmitter(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	fsmtest.Must(e.Operator, billing.Allow, allowRequest())
	jane, john := e.join(physics, "/user/jane"), e.join(physics, "/user/john")
	e.setUnixName("/user/jane", "js")
	job := &pb.QueuedJob{Id: "1", User: "js", Project: physics, SubmitUnixNanos: e.Position().Time}
	queue := &billing.Queue{Index: e.Position().Index, Jobs: []*pb.QueuedJob{job}}
	e.wait(1)
	e.setUnixName("/user/jane", "")
	e.setUnixName("/user/john", "js")
	wantText(t, "her jobs", e.jobs(jane, queue, &pb.SlurmJobsRequest{}), "1 waiting 0.00")
	wantText(t, "his jobs", e.jobs(john, queue, &pb.SlurmJobsRequest{}), "")
}

func TestInstanceStopsAfterItsConsumerHasLeft(t *testing.T) {
	t.Parallel()
	for _, function := range []string{"gauge", "interval"} {
		e := funded(t)
		plan := vmPlan("1")
		metric := &pb.UsageMetric{Name: "on", Function: function, Per: 3_600_000, Prices: plan.Metrics[0].Prices}
		stop := "on=0"
		if function == "interval" {
			metric.Before, stop = product("before"), "on=0 before=1"
		}
		plan.Name, plan.Metrics = "hours", []*pb.UsageMetric{metric}
		e.put(plan)
		e.join(physics, "/user/bo")
		for day, measures := range []string{"on=1", stop} {
			at := fmt.Sprintf("2026-03-1%dT00:00:00Z", day)
			e.at(at)
			r := e.record("vm " + at + " plan=hours " + measures)
			r.Consumer = "/user/bo"
			fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{r}})
			e.rename("/user/bo", fmt.Sprint("left", day))
			e.join(physics, "/user/bo")
		}
		e.at("2026-03-20T00:00:00Z")
		wantText(t, "the shares of the "+function, e.sharesOfMarch(), "/user/left0 24.00\n")
		e.verify()
	}
}

func TestVoidStaysWithItsAuthor(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	e.join(physics, "/user/bo")
	e.connect(e.runNow(1, "cy", 1))
	bo := e.As(command.Caller{Principal: "/user/bo", Operator: true, Method: command.ByCertificate, Issued: e.Position().Time})
	fsmtest.Must(bo, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: []string{"1"}, Reason: "a hang"})
	wantAuthor := func(want string) {
		t.Helper()
		wantText(t, "the author", ask(e, e.Operator, billing.Records, &pb.UsageRecordsRequest{Project: physics, Voided: true}).Records[0].VoidedBy, want)
	}
	e.rename("/user/bo", "left")
	wantAuthor("/user/bo")
	e.join(physics, "/user/bo")
	wantAuthor("/user/left")
	e.Remove("/user/left")
	wantAuthor("/user/left (removed)")
}

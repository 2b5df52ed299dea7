package job_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
)

func TestRechargesNameTheJobsThatAnAccountPaid(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("100.00")
	c.setPayer("", []string{"75", "25"}, grantA, grantB)
	jobs := fsmtest.Must(c.paul, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{labJob(1), labJob(1)}}).Jobs
	const milliseconds = 15 * 60_000
	for range jobs { // the first is paid a day after it has ended
		run := c.one.take(1)[0]
		c.Wait(milliseconds * 1e6)
		c.one.mustComplete(run, milliseconds, 0)
		c.Wait(day)
	}
	fsmtest.Must(c.Operator, job.Refund, &pb.RefundJobRequest{Id: jobs[0].Id, Amount: "0.40", Reason: "slow"})
	for by, want := range map[string][]string{
		"day": {"-0.30", "1.50"},
		"job": {"-0.30 /user/physics/paul refund", "0.75 /user/physics/paul " + jobs[0].Id + "/1", "0.75 /user/physics/paul " + jobs[1].Id + "/1"},
	} {
		res, err := fsmtest.Ask(c.Operator, billing.Recharges, &pb.RechargesRequest{Project: lab, By: by, Account: grantA})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range res.Rows {
			got = append(got, strings.TrimSpace(fmt.Sprintln(r.Amount, r.Person, strings.Join(r.Jobs, " ")+r.Reason)))
		}
		slices.Sort(got)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("by %s (-want +got):\n%s", by, diff)
		}
	}
}

func TestRechargesNameTheJobThatPaidACarriedFraction(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("100.00")
	c.setPayer("", nil, grantA)
	var last string
	for range 2 {
		last = c.submit(c.paul, labJob(1))
		c.runAll(8100, 0) // 0.009 each
	}
	rows := mustAsk(c, billing.Recharges, &pb.RechargesRequest{Project: lab, By: "job"}).Rows
	isPayment := func(r *pb.Recharge) bool { return r.Amount == "0.01" && slices.Contains(r.Jobs, last+"/1") }
	if !slices.ContainsFunc(rows, isPayment) {
		t.Errorf("got %v, want 0.01 for job %s", rows, last)
	}
}

package job_test

import (
	"fmt"
	"slices"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestJobsOfEachFormatAreInTheMonthlyFile(t *testing.T) {
	t.Parallel()
	for _, format := range []uint32{3, 4, 5} {
		c := newCentreAt(t, format).withLab("10.00")
		c.setPayer("10", nil, grantA)
		id := c.submit(c.paul, labJob(1))
		c.submit(c.paul, labJob(1))
		c.runAll(1_800_000, 0)
		paidAt := c.Position().Time
		c.Upgrade()
		c.tick(20 * day)
		c.setPayer("10", nil, physics)
		fsmtest.Must(c.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: grantA, Frozen: new(true)})
		_, err := refund(c.Operator, id, "")
		expectRefusal(t, err, fault.Conflict, "/account/a is frozen")
		res := fsmtest.Must(c.Operator, job.Refund, &pb.RefundJobRequest{Id: id, Reason: "outage", RefundTo: grantB})

		file, err := fsmtest.Ask(c.Operator, billing.Recharges, &pb.RechargesRequest{Project: lab, Final: true, MonthUnixNanos: paidAt})
		var got []string
		for _, p := range append(file.GetRows(), res.Postings...) {
			got = append(got, fmt.Sprintf("%s for %s: %s %s %v", p.FileMonth, p.UsageMonth, p.Account, p.Amount, p.Jobs))
		}
		want := []string{"2026-01 for 2026-01: /account/a 4.00 []", "2026-02 for 2026-01: /account/b -2.00 [" + id + "]"}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("from format %d, the postings are %q, %v; want %q", format, got, err, want)
		}
		c.verifyFunds()
	}
}

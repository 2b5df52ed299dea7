package job_test

import (
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func describeCredits(credits []*pb.Credited) string {
	var parts []string
	for _, credit := range credits {
		parts = append(parts, credit.Account+" "+credit.Amount)
	}
	return strings.Join(parts, ", ")
}

func refund(by *fsmtest.Client, id, amount string) (*pb.CreditResponse, error) {
	return fsmtest.Do(by, job.Refund, &pb.RefundJobRequest{Id: id, Amount: amount, Reason: "outage"})
}

func (c *centre) mustRefund(id, amount, want string) {
	c.t.Helper()
	res, err := refund(c.Operator, id, amount)
	if got := describeCredits(res.GetCredits()); err != nil || got != want {
		c.t.Fatalf("refunding %q of job %s gives %q, %v; want %q", amount, id, got, err, want)
	}
}

// expectStatement checks what the project was charged and paid in this month.
func (c *centre) expectStatement(paid string) {
	c.t.Helper()
	res, err := fsmtest.Ask(c.Operator, billing.Statement, &pb.UsageStatementRequest{Project: lab})
	if err != nil || len(res.Assets) != 1 || res.Assets[0].Payments != paid || res.Assets[0].ClosingBalance != "0.00" {
		c.t.Fatalf("the statement is %v, %v; want payments of %s", res, err, paid)
	}
}

func TestARefundReturnsToTheAccountsThatPaid(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("10.00")
	c.setPayer("8", []string{"75", "25"}, grantA, grantB)
	ids, _ := submit(c.paul, labJob(1), labJob(1))
	_, err := refund(c.Operator, ids[0], "")
	expectRefusal(t, err, fault.Conflict, "is paid when all jobs")
	c.runAll(1_800_000, 0)
	c.setPayer("8", nil, physics)

	c.mustRefund(ids[0], "0.40", "/account/a 0.30, /account/b 0.10")
	for amount, says := range map[string]string{"1.61": "has only 1.60 left to refund", "0": "more than 0", "0.001": "0.001", "-1": "-1"} {
		if _, err := refund(c.Operator, ids[0], amount); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("refunding %s gives %v", amount, err)
		}
	}
	c.mustRefund(ids[0], "", "/account/a 1.20, /account/b 0.40")
	_, err = refund(c.Operator, ids[0], "")
	expectRefusal(t, err, fault.Conflict, "nothing left to refund")
	if first, second := c.show(ids[0]).Refunded, c.show(ids[1]).Refunded; first != "2.00" || second != "" {
		t.Errorf("the jobs show refunds of %q and %q", first, second)
	}
	c.expectStatement("2.00")
	_, err = submit(c.paul, labJob(2))
	expectRefusal(t, err, fault.Insufficient, "of which 6.00 is left")
	c.verifyFunds()
}

func TestWhoMayRefund(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := c.submit(c.paul, spec(short))
	c.runAll(900_000, 0)
	_, err := refund(c.paul, id, "")
	expectRefusal(t, err, fault.Denied, "requires Admin on the resource")
	_, err = refund(c.stranger, id, "")
	expectRefusal(t, err, fault.NotFound, "not found")
	_, err = refund(c.paul, c.submit(c.paul, spec(free)), "")
	expectRefusal(t, err, fault.Conflict, "was free, so there is nothing to refund")

	admin := c.Principal("/user/office", "/role/office")
	c.Clause("/resource", command.View, "/role/office")
	c.Clause(cluster, command.Admin, "/role/office")
	res, err := refund(admin, id, "")
	if err != nil || len(res.Credits) != 1 || res.Credits[0].Account == physics {
		t.Errorf("an admin of the resource who cannot View the account gets %v, %v", res, err)
	}
	c.expectMoney(physics, "10.00 available, 0.00 held")
}

func TestRefundsOfAnArrayAndItsTasksShareALimit(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("20.00")
	c.setPayer("", nil, grantA)
	ids, _ := submit(c.paul, labJob(1, func(s *pb.JobSpec) { s.Array = "1-3" }), labJob(1))
	c.runAll(900_000, 0)
	array := ids[0]
	c.mustRefund(array+":1", "", "/account/a 1.00")
	c.mustRefund(array, "1.50", "/account/a 1.50")
	c.mustRefund(array+":2", "", "/account/a 0.50")
	_, err := refund(c.Operator, array+":3", "")
	expectRefusal(t, err, fault.Conflict, "nothing left to refund")
	c.expectMoney(income, "1.00 available, 0.00 held")
}

func TestARetriedJobIsRefundedToEachPayer(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("10.00")
	c.setPayer("", nil, grantA)
	id := c.submit(c.paul, labJob(1))
	c.runAll(900_000, 0)
	c.setPayer("", nil, grantB)
	fsmtest.Must(c.paul, job.Retry, &pb.RetryJobsRequest{Ids: []string{id}})
	c.runAll(1_800_000, 0)
	c.mustRefund(id, "", "/account/b 2.00, /account/a 1.00")
	c.verifyFunds()
	c.tick(31 * day)
	c.View(func(v *command.ReadView) {
		if n := job.CountTabCosts(v); n != 0 {
			t.Errorf("%d rows outlive their job", n)
		}
	})
}

func TestAUsageReceiptCoversJobsAndBills(t *testing.T) {
	t.Parallel()
	c := newCentre(t).withLab("10.00")
	c.setPayer("", nil, grantA)
	req := &pb.UsageReceiptRequest{Project: lab, Resource: cluster}
	_, err := fsmtest.Do(c.paul, billing.Receipt, req)
	expectRefusal(t, err, fault.NotFound, "has paid nothing")

	id := c.submit(c.paul, labJob(1))
	c.submit(c.paul, spec(short, forProject(lab)))
	c.runAll(900_000, 0)
	for _, record := range []string{"kept", "voided"} {
		fsmtest.Must(c.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
			Id: record, Project: lab, Resource: cluster, Plan: "basic", Instance: "vm", EndUnixNanos: c.Position().Time / second * second,
			Measures: []*pb.UsageMeasure{{Name: "core", Quantity: "1800000000"}},
		}}})
	}
	fsmtest.Must(c.Operator, billing.Settle, &pb.SettleUsageRequest{Project: lab})
	first := fsmtest.Must(c.Operator, billing.Receipt, req).Documents
	c.expectDocument(c.Operator, first[0], "captured: 6.00", "from: /account/a 5.00", "from: /account/physics 1.00", "paid: /account/centre 6.00")
	before := c.Hash()
	if again := fsmtest.Must(c.paul, billing.Receipt, req).Documents; again[0] != first[0] || c.Hash() != before {
		t.Errorf("asking again gave %v after %v, or changed the state", again, first)
	}

	fsmtest.Must(c.Operator, billing.Void, &pb.VoidUsageRequest{Resource: cluster, Ids: []string{"voided"}, Reason: "twice"})
	c.mustRefund(id, "0.25", "/account/a 0.25")
	c.expectDocument(c.Operator, fsmtest.Must(c.Operator, billing.Receipt, req).Documents[0], "captured: 3.75", "from: /account/a 2.75")

	if _, err := fsmtest.Do(c.tomas, billing.Receipt, req); err == nil {
		t.Error("an outsider got a receipt")
	}
	c.Clause("/resource", command.View, "/role/people")
	c.Clause(cluster, command.Read, "/role/people")
	c.expectDocument(c.tomas, fsmtest.Must(c.tomas, billing.Receipt, req).Documents[0], "captured: 3.75") // he may read none of the accounts
}

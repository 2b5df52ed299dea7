package job_test

import (
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
)

func TestAnAuditorGetsAReceipt(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	req := &pb.JobReceiptRequest{Id: c.submit(c.paul, spec(short))}
	run := c.one.run(req.Id)
	c.Wait(hour)
	c.one.mustComplete(run, 1_800_000, 0)
	auditor := c.Principal("/user/auditor", "/role/auditor")
	c.LocalClause("/", command.View, "/role/auditor")
	if _, err := fsmtest.Do(auditor, job.Receipt, req); err == nil {
		t.Error("got a receipt without the permission Audit")
	}
	c.Clause("/", command.Audit, "/role/auditor")
	c.expectDocument(auditor, fsmtest.Must(auditor, job.Receipt, req).Document, "captured: 2.00")
}

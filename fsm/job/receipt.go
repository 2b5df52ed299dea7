package job

import (
	"fmt"

	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func mayHaveReceipt(_ kv.Reader, req *pb.JobReceiptRequest) ([]command.Need, error) {
	if _, err := parseJobRef(req.Id); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// receipt issues a receipt for a paid job. If several ledger holds paid for the job, for example after a
// retry, the receipt summarizes their payments.
func receipt(tx *command.Tx, req *pb.JobReceiptRequest) (*pb.JobReceiptResponse, error) {
	j, _, access, err := visibleJobByRef(tx, &tx.Caller, tx.Time, req.Id)
	// An auditor may have any receipt without access to the job, so look the job up as the cluster itself.
	if !access.costs && billing.GetsAllReceipts(tx) {
		j, _, access, err = visibleJobByRef(tx, &command.Caller{Principal: command.System}, tx.Time, req.Id)
	}
	switch {
	case err != nil:
		return nil, err
	case !access.costs:
		return nil, denied(tx, &j, "have a receipt of")
	case j.reservation == command.ID{}:
		return nil, fault.Conflict.New("job %s was free, so it has no receipt", req.Id).With("job", req.Id)
	}
	rsv := mustReservation(tx, j.reservation)
	if err := rsv.checkPaid(req.Id); err != nil {
		return nil, err
	}
	if j.isArray() {
		a := mustArray(tx, j.id)
		j.usedMillis, j.cost = a.usedMillis, a.cost
	}
	description := fmt.Sprintf("job %s used %d ms and cost %s %s", j.id, j.usedMillis, formatParts(j.cost, rsv.scale), rsv.asset)
	var holds []ledger.DomainHold
	if tx.Format >= 4 {
		if holds, err = j.paidHolds(tx, req.Id); err != nil {
			return nil, err
		}
	}
	if len(holds) <= 1 {
		document, err := ledger.Receipt(tx, rsv.holdName(), j.id.String(), description)
		return &pb.JobReceiptResponse{Document: document, Index: tx.Index}, err
	}
	var summary ledger.Summary
	for _, h := range holds {
		summary.AddPayment(h.DebitID, h.CreditID, h.Asset, h.Captured)
	}
	documents, err := summary.Issue(tx, rsv.holdName()+"/receipt/"+j.id.String(), description)
	if err != nil {
		return nil, err
	}
	return &pb.JobReceiptResponse{Document: documents[0], Index: tx.Index}, nil
}

// paidHolds returns the ledger holds of the job's current and earlier reservations. It fails if any of
// those reservations is unpaid. jobRef identifies the job in the error.
func (j *record) paidHolds(r kv.Reader, jobRef string) (holds []ledger.DomainHold, err error) {
	for _, c := range j.costs(r) {
		if rsv, ok := reservations.Get(r, c.reservation); ok {
			if err := rsv.checkPaid(jobRef); err != nil {
				return nil, err
			}
		}
		holds = append(holds, billing.HoldsOf(r, holdName(c.reservation))...)
	}
	return holds, nil
}

// checkPaid returns an error unless the reservation is paid. job is the id to show in the message.
func (rsv *reservation) checkPaid(job string) error {
	switch {
	case rsv.paymentFailed:
		return fault.Conflict.New("job %s is not paid yet: the payment was refused, and will be retried", job).With("job", job)
	case rsv.openJobs > 0:
		return fault.Conflict.New("job %s is not paid yet: it is paid when all jobs submitted with it have ended, and %d are still unfinished", job, rsv.openJobs).With("job", job)
	}
	return nil
}

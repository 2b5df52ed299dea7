package job

import (
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A job is paid through a reservation, the money held for it in the ledger. A job that was retried or moved can
// have been paid through several reservations, so a refund is split among them.

// Refund returns some or all of the cost of a job, a task or an array to its payers.
var Refund = command.Since(4, command.WhenRefused(command.Define(&Commands, "job.refund", mayRefund, refund), noteRefusedRefund))

// mayRefund only validates the request. The required permission depends on the job's resource, so
// findRefundableJob checks it.
func mayRefund(_ kv.Reader, req *pb.RefundJobRequest) ([]command.Need, error) {
	if _, err := parseJobRef(req.Id); err != nil {
		return nil, err
	}
	if req.Amount != "" {
		if err := money.Check(req.Amount); err != nil {
			return nil, err
		}
	}
	if err := billing.CheckReason(req.Reason); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

func noteRefusedRefund(tx *command.Tx, req *pb.RefundJobRequest, refusal *fault.Fault) *fault.Fault {
	tx.Note(&command.Note{What: "refund job " + fault.Quote(req.Id)})
	return refusal
}

// refund spreads the amount over the reservations that paid for the job, starting with its current one.
func refund(tx *command.Tx, req *pb.RefundJobRequest) (*pb.CreditResponse, error) {
	j, costs, err := findRefundableJob(tx, req.Id)
	if err != nil {
		return nil, err
	}
	asset := costs[0].price.asset
	scale := ledger.ScaleOf(tx, asset)
	var total money.Amount
	refundable := make([]money.Amount, len(costs))
	for i, c := range costs {
		if rsv, ok := reservations.Get(tx, c.reservation); ok {
			if err := rsv.checkPaid(req.Id); err != nil {
				return nil, err
			}
			rsv.adoptPayments(tx)
		}
		refundable[i] = j.itemOn(c.reservation).Refundable(tx, c.cost, j.arrayCostOn(tx, c.reservation))
		total, _ = total.Add(refundable[i])
	}
	remaining, err := amountToRefund(req, total, asset, scale)
	if err != nil {
		return nil, err
	}
	// Record the reason before making the transfers, because a long audit line is truncated at the end.
	tx.Note(j.noteRefund(tx, remaining.Format(scale)+" "+asset, costs[0].price.resource, req.Reason))
	var items []billing.Item
	var amounts []money.Amount
	for i, c := range costs {
		part := slices.MinFunc([]money.Amount{remaining, refundable[i]}, money.Amount.Cmp)
		if part.IsZero() {
			continue
		}
		items = append(items, j.itemOn(c.reservation))
		amounts = append(amounts, part)
		remaining = mustSubtract(remaining, part)
	}
	return billing.RefundJob(tx, req, items, amounts)
}

// noteRefund returns the audit note for a refund. It is visible to readers of the job's resource or
// project.
func (j *record) noteRefund(r kv.Reader, amount string, resource path.Path, reason string) *command.Note {
	n := &command.Note{What: "refund " + amount + " of job " + j.id.String(), Accounts: []path.Path{resource}}
	if o := mustOrder(r, j.id); o.hasProject(r) {
		n.What, n.Accounts = n.What+" of "+string(o.project), append(n.Accounts, o.project)
	}
	n.What += ": " + reason
	return n
}

func amountToRefund(req *pb.RefundJobRequest, refundable money.Amount, asset string, scale uint8) (money.Amount, error) {
	if refundable.IsZero() {
		return noMoney, fault.Conflict.New("job %s has nothing left to refund", req.Id).With("job", req.Id)
	}
	if req.Amount == "" {
		return refundable, nil
	}
	amount, err := money.Parse(req.Amount, scale)
	switch {
	case err != nil:
		return noMoney, err
	case amount.IsZero():
		return noMoney, fault.Invalid.New("the amount of a refund must be more than 0")
	case amount.Cmp(refundable) > 0:
		return noMoney, fault.Conflict.New("cannot refund %s %s: job %s has only %s left to refund", amount.Format(scale), asset, req.Id, refundable.Format(scale)).With("job", req.Id)
	}
	return amount, nil
}

// findRefundableJob returns a job and its costs by reservation, or an error if the job is free. The caller
// needs Admin on the resource of every cost, but no other access to the job.
func findRefundableJob(tx *command.Tx, jobRef string) (j record, costs []reservationCost, err error) {
	j, found := findRef(tx, jobRef)
	if found {
		costs = j.costs(tx)
	}
	forbidden := func(c reservationCost) bool { return !c.price.isAdministeredBy(tx) }
	if len(costs) > 0 && !slices.ContainsFunc(costs, forbidden) {
		return j, costs, nil
	}
	// Do not reveal that the job exists to a caller who cannot see it.
	if _, _, _, err := visibleJobByRef(tx, &tx.Caller, tx.Time, jobRef); err != nil {
		return j, nil, err
	}
	if len(costs) == 0 {
		return j, nil, fault.Conflict.New("job %s was free, so there is nothing to refund", jobRef).With("job", jobRef)
	}
	return j, nil, fault.Denied.New("%s may not refund job %s: that requires Admin on the resource of its price", tx.Caller.Principal, jobRef).With("job", jobRef)
}

// findRef returns the job with an id and optional task number, without checking permissions.
func findRef(r kv.Reader, text string) (record, bool) {
	ref, _ := parseJobRef(text)
	if !ref.isTask {
		return jobs.Get(r, ref.id)
	}
	for task := range tasksByNumber.Scan(r, numberedKey{ref.id, ref.task}, nil, false) {
		return jobs.Get(r, task.id)
	}
	return record{}, false
}

// isAdministeredBy reports whether the caller has Admin on the price's resource. If the resource was
// removed, it checks the root of all resources instead.
func (p price) isAdministeredBy(tx *command.Tx) bool {
	need := command.Need{Operation: command.Admin, Path: tree.Resources}
	if n := (tree.Ref{Path: p.resource, NodeID: p.plan.Resource}).Find(tx); n != nil {
		need.Path = n.Path
	}
	return acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{need}) == nil
}

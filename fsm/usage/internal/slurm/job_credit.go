package slurm

import (
	"math/big"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/item"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/schema"
	"acquired/fsm/usage/internal/settle"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A partial refund is a credit for the run's record. It leaves the bill with that record, so no run is refunded
// more than it cost.

// refundPart refunds an amount of the only selected run.
func refundPart(tx *command.Tx, req *pb.RefundSlurmJobsRequest, runs []bill.Record, hasMore bool) (*pb.CorrectSlurmJobsResponse, error) {
	if len(runs) != 1 || hasMore {
		return nil, fault.Invalid.New("an amount refunds exactly one run, and job %s selects %d: name a task, or a run as JOBID-SUBMITTIME", req.Jobs[0], len(runs))
	}
	r := &runs[0]
	if r.Void.When != 0 {
		return nil, fault.Conflict.New("job %s was already refunded in full", shownID(r))
	}
	cause, err := posting.NewCause(tx, req.Reason, req.RefundTo)
	if err != nil {
		return nil, err
	}
	cause.Jobs = []string{r.ID}
	credit, left, err := openRunCredit(tx, r, cause)
	if err != nil {
		return nil, err
	}
	amount, err := settle.ParseCredit(req.Amount, left.Scale)
	if err != nil {
		return nil, err
	}
	text := amount.Format(left.Scale) + " " + left.Asset
	if amount.Big().Cmp(left.Amount) > 0 {
		return nil, fault.Insufficient.New("cannot refund %s: only %s of the cost of job %s is paid or due", text, left.String(), shownID(r))
	}
	res := &pb.CorrectSlurmJobsResponse{Index: tx.Index}
	selectRuns(tx, res, runs, func(*bill.Record) bool { return true })
	tx.Note(schema.NoteAbout("only "+text, string(credit.Bills[0].Row.ProjectPath)))
	if _, err := credit.Give(tx, left.Asset, amount.Big()); err != nil {
		return nil, err
	}
	if err := credit.Settle(tx); err != nil {
		return nil, err
	}
	res.Postings = cause.Describe(tx)
	return res, nil
}

func billKeyOf(r kv.Reader, record *bill.Record) schema.BillKey {
	return schema.BillKey{Month: record.BillMonth(), ProjectPlanKey: bill.AllSeries.Ref(r, record.Series).PlanKey()}
}

// openRunCredit returns a credit for a counted run, and the most that it can be.
func openRunCredit(tx *command.Tx, r *bill.Record, cause *posting.Cause) (credit *settle.Credit, left bill.Debt, err error) {
	isFree := fault.Conflict.New("job %s was not charged, so no part of it can be refunded", shownID(r))
	row, exists := bill.Table.Get(tx, billKeyOf(tx, r))
	if !exists || plan.IsUncharged(row.Key.Plan) {
		return nil, left, isFree
	}
	b := settle.OpenToCredit(tx, &row)
	if b.IsDividing {
		return nil, left, fault.Conflict.New("the bills of %s are still being converted to format 5: try again in a few minutes", row.ProjectPath)
	}
	it := b.Find(b.KeyOf(r))
	if it == nil || !b.FundsOf(it).IsCharged() {
		return nil, left, isFree
	}
	cause.CreditedJob = shownID(r)
	forRun := funds.Credit{ID: tx.NewID(), Day: funds.CreditedDay(r.Key.End), Record: r.Key.ID}
	credit = &settle.Credit{Crediting: item.Crediting{Credit: forRun, Only: it}, Cause: cause, Bills: []*item.Bill{b}}

	own := b.FundsOf(it)
	unrefunded := schema.Sub(costOf(tx, r, b.Versions, own.Tariff), item.CreditOf(tx, b.Key, r).Amount)
	room := bill.DebtIn(credit.Room(b), own.Asset)
	return credit, bill.Debt{Asset: own.Asset, Scale: own.Scale, Amount: schema.Min(room, schema.AtLeastZero(unrefunded))}, nil
}

// partialRefund is what has been refunded of a run that is about to move.
type partialRefund struct {
	run    bill.SeenKey
	asset  string
	amount *big.Int
}

func findPartialRefunds(tx *command.Tx, runs []bill.Record) (found []partialRefund) {
	if tx.Format < item.CorrectionFormat {
		return nil
	}
	for _, r := range runs {
		if d := item.CreditOf(tx, billKeyOf(tx, &r), &r); d.Amount.Sign() > 0 {
			found = append(found, partialRefund{r.Seen, d.Asset, d.Amount})
		}
	}
	return found
}

// follow gives the refund to the project that the run has moved to, if that pays in the same asset.
func (p partialRefund) follow(tx *command.Tx, cause *posting.Cause) error {
	r, _ := bill.RecordsSeen.Find(tx, p.run)
	credit, left, err := openRunCredit(tx, &r, cause)
	if err != nil || left.Asset != p.asset {
		return err
	}
	if _, err := credit.Give(tx, p.asset, schema.Min(p.amount, left.Amount)); err != nil {
		return err
	}
	return credit.Settle(tx)
}

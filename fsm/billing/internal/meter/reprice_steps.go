package meter

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A price correction can affect too many bills for one log entry, so it runs in steps. Each step applies the new price
// to some projects, and stores the project at which the next step continues.

// snapshotWork is what a step may spend on snapshots of bills. Adjusting them takes the rest of the step.
const (
	snapshotWork = worklimit.Step / 6
	// shortSnapshotWork is for the later steps, from schema.ShortStepFormat on.
	shortSnapshotWork = worklimit.BillingStep / 4
)

// CheckNotRepricing returns a fault while a price of the resource is being corrected.
func CheckNotRepricing(r kv.Reader, resource *tree.Node) error {
	if job := bill.Repricings.Ref(r, schema.NodeID(resource.NodeID)); job != nil {
		return fault.Conflict.New("the price of %s in plan %s of %s is still being corrected: try again in a minute",
			job.Metric, job.Plan, resource.Path).With("path", string(resource.Path))
	}
	return nil
}

// startRepricing makes the first step of a correction, which for most is also the last.
func startRepricing(tx *command.Tx, req *pb.CorrectPriceRequest) (*pb.CorrectPriceResponse, error) {
	batch := NewBatch(tx)
	job, prices, err := batch.planRepricing(req)
	if err != nil {
		return nil, err
	}
	for _, p := range prices {
		bill.PendingPrices.Put(tx.Tx, p)
	}
	if tx.Format >= item.Format {
		job.Reason = req.Reason
	}
	changes, finished := repriceNextProjects(&job, batch, snapshotWork)
	if finished {
		_ = batch.SettleChanged() // one closed account must not keep all projects from the right price
	}
	return &pb.CorrectPriceResponse{Index: tx.Index, Changes: changes, Continues: !finished, Postings: batch.cause.Describe(tx)}, nil
}

// ContinueRepricing makes one step of one correction.
func ContinueRepricing(tx *command.Tx) {
	work := int64(snapshotWork)
	if tx.Format >= schema.ShortStepFormat {
		work = shortSnapshotWork
	}
	for job := range bill.Repricings.All(tx) {
		tx.Caller = command.Caller{Principal: command.System}
		tx.Command = "usage.correct_price"
		tx.RequestID = ""
		repriceNextProjects(&job, NewBatch(tx), work)
		return
	}
}

// repriceNextProjects gives the next projects the new price, and adjusts their bills.
func repriceNextProjects(job *bill.Repricing, batch *Batch, work int64) (changes []*pb.BillChange, finished bool) {
	batch.cause = &posting.Cause{Reason: job.Reason}
	meter := kv.MeterOf(batch.tx)
	workLimit := meter.Used() + work
	finished = true
	var project uint64
	for l := range job.Lines(batch.tx) {
		// A step ends only between two projects, and always handles at least one.
		if l.Key.Project != project && project != 0 && meter.Used() >= workLimit {
			job.Next = l.Key.Project
			finished = false
			break
		}
		project = l.Key.Project
		batch.watchRepricedBills(job, &l)
	}
	if finished {
		job.Finish(batch.tx)
	} else {
		bill.Repricings.Put(batch.tx.Tx, *job)
	}
	batch.scheduleRepriced(job.Metric)
	return batch.BookCorrections(), finished
}

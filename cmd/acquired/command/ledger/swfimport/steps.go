package swfimport

import (
	"fmt"
	"iter"
	"math/big"

	"acquired/cmd/acquired/command/ledger/swf"
	pb "acquired/proto/acquired/v1"
)

// holdDays is the lifetime of a job's hold. An interrupted import can reuse its holds for that long, after
// which they expire and free their funds.
const holdDays = 30

// charge has the amounts of one event, in minor units.
type charge struct {
	event event
	job   *loggedJob
	// held is the amount reserved for the job. The others are set only for its end: used is the amount to
	// charge, and more is the part of that which exceeds held.
	held, used, more *big.Int
}

// charges yields the amounts of the pending events. A job's charge depends on the user's earlier charges,
// starting with those in the ledger, because only the user's total is rounded down.
func (i *importer) charges() iter.Seq2[charge, error] {
	return func(yield func(charge, error) bool) {
		meters := i.meters()
		for _, e := range i.pending {
			c, err := i.chargeOf(e, meters)
			if !yield(c, err) || err != nil {
				return
			}
		}
	}
}

// meters returns a meter for each user that continues from the charges in the ledger.
func (i *importer) meters() []*swf.Meter {
	meters := make([]*swf.Meter, len(i.log.users))
	for user := range meters {
		before := i.found.users[user].priced
		meters[user] = swf.ResumeMeter(i.price, before.coreSeconds, before.amount)
	}
	return meters
}

func (i *importer) chargeOf(e event, meters []*swf.Meter) (charge, error) {
	job := &i.log.jobs[e.job()]
	c := charge{event: e, job: job, held: i.price.Most(job.asked), used: new(big.Int), more: new(big.Int)}
	if held := i.found.jobs[e.job()].held; held != nil {
		c.held = held
	}
	if !e.ends() {
		return c, nil
	}
	used, err := meters[job.user].Charge(job.coreSeconds)
	if err != nil {
		return c, fmt.Errorf("job %d: %w", job.number, err)
	}
	c.used = used
	if c.used.Cmp(c.held) > 0 {
		c.more.Sub(c.used, c.held)
	}
	return c, nil
}

// steps returns the ledger steps for an event. A submission places a hold for the requested usage. An end
// extends the hold if the job used more, captures the charge, releases the rest and issues a receipt.
func (i *importer) steps(c charge) []*pb.Step {
	id := i.holdID(c.event.job())
	description := i.runOf(c.job).String()
	if !c.event.ends() {
		return []*pb.Step{{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{
			Id: id, Debit: i.account(i.log.users[c.job.user]), Credit: i.flags.payee,
			Amount: swf.FormatMinor(c.held, i.scale), LifetimeSeconds: holdDays * 24 * 3600, Description: description,
		}}}}
	}
	var steps []*pb.Step
	if c.more.Sign() > 0 {
		steps = append(steps, &pb.Step{Step: &pb.Step_Extend{Extend: &pb.ExtendHold{
			Id: id + ":more", Hold: id, Amount: swf.FormatMinor(c.more, i.scale),
		}}})
	}
	effective, _ := i.effective(c.job)
	return append(steps,
		&pb.Step{Step: &pb.Step_Capture{Capture: &pb.CaptureHold{
			Id: id + useSuffix, Hold: id, Amount: swf.FormatMinor(c.used, i.scale), Final: true,
			EffectiveUnixNanos: effective, Description: description,
		}}},
		&pb.Step{Step: &pb.Step_IssueReceipt{IssueReceipt: &pb.IssueReceipt{Id: id + ":receipt", Hold: id}}},
	)
}

// maxEventSteps is the largest number of steps for one event.
const maxEventSteps = 3

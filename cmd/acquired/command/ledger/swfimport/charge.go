package swfimport

import (
	"context"
	"fmt"

	pb "acquired/proto/acquired/v1"
)

// chargeAll sends the steps that the ledger lacks, in chronological order. Each batch is one atomic op. After
// a conflict with existing steps it reads the ledger again, and retries if fewer events are pending.
func (i *importer) chargeAll(ctx context.Context) error {
	for {
		known := len(i.pending)
		i.existing = i.found.charged - i.created
		err := i.chargePending(ctx)
		if !isStepConflict(err) {
			return err
		}
		if findErr := i.readLedger(ctx); findErr != nil {
			return findErr
		}
		if len(i.pending) >= known {
			return err
		}
	}
}

// chargePending sends the steps of the pending events in batches. It never splits an event.
func (i *importer) chargePending(ctx context.Context) error {
	var steps []*pb.Step
	for c, err := range i.charges() {
		if err != nil {
			return err
		}
		more := i.steps(c)
		if len(steps)+len(more) > i.flags.batch {
			if err := i.send(ctx, steps); err != nil {
				return err
			}
			steps = nil
		}
		steps = append(steps, more...)
	}
	return i.send(ctx, steps)
}

// send applies the steps as one op, and counts the results.
func (i *importer) send(ctx context.Context, steps []*pb.Step) error {
	if len(steps) == 0 {
		return nil
	}
	answer, err := i.client.Ledger.Op(ctx, &pb.OpRequest{Steps: steps})
	if err != nil {
		return err
	}
	if len(answer.Results) != len(steps) {
		return fmt.Errorf("invalid response: sent %d steps, but the cluster returned %d results", len(steps), len(answer.Results))
	}
	for at, result := range answer.Results {
		switch s := steps[at].Step.(type) {
		case *pb.Step_Capture:
			i.countCapture(s.Capture, result.Existing)
		case *pb.Step_Extend:
			if !result.Existing {
				i.extended++
			}
		}
	}
	i.progress.Show(int(i.created + i.existing))
	return nil
}

func (i *importer) countCapture(s *pb.CaptureHold, existing bool) {
	if existing {
		i.existing++
		return
	}
	i.created++
	if s.EffectiveUnixNanos != 0 {
		i.backdated++
	}
}

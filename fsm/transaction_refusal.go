package fsm

import (
	"errors"
	"fmt"
	"strconv"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// StepFault adds a step of Transact to the message and details of a fault. It returns any other error unchanged.
func StepFault(position int, step *anypb.Any, err error) error {
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		return err
	}
	f = f.With("step", strconv.Itoa(position))
	call, ok := stepCalls()[step.MessageName()]
	if !ok {
		return fault.In(fmt.Sprintf("step %d", position), f)
	}
	return fault.In(fmt.Sprintf("step %d (%s)", position, call.Command), f.With("command", call.Command))
}

// A stepRefusal carries the audit line of a refused step past the rollback of its transaction.
type stepRefusal struct {
	// error is the fault for the caller. It leaves out the names that the caller could not View at that step.
	error
	command string
	note    *command.Note
	audited *fault.Fault
}

// refuseStep describes a refusal while the changes of the earlier steps still exist.
func refuseStep(tx *command.Tx, position int, step *anypb.Any, d *command.Definition, req proto.Message, f *fault.Fault) error {
	if f.Kind == fault.Unavailable {
		return StepFault(position, step, f)
	}
	tx.TakeNote() // of what was undone
	if d.Refused != nil {
		// Only its note is used. What it stores, and says that it has stored, is undone with the steps.
		d.Refused(tx, req, f)
	}
	describe(tx, d, req)
	note := tx.TakeNote()
	if note == nil {
		note = &command.Note{What: d.Name}
	}
	visible := acl.NamesFor(tx, &tx.Caller, tx.Time).With(tx.Disclosed).Refusal(f)
	return &stepRefusal{
		error: StepFault(position, step, visible), command: d.Name, note: note,
		audited: mustBeFault(d.Name, StepFault(position, step, f)),
	}
}

// record writes the only audit line of a transaction that was undone.
func (r *stepRefusal) record(tx *command.Tx) Result {
	name := tx.Command
	defer func() { tx.Command = name }()
	tx.Command = r.command
	tx.Note(r.note)
	audit.End(tx, r.audited)
	return Result{Index: tx.Index, Err: r.error}
}

// partialRefusal returns the first refusal in the response of a command that can succeed in part.
func partialRefusal(response proto.Message) error {
	switch res := response.(type) {
	case *pb.TransferResponse:
		if len(res.Failed) > 0 {
			first := res.Failed[0]
			return fault.Kind(first.Kind).New("%s", first.Message).With("position", strconv.Itoa(int(first.Position)))
		}
	case interface{ GetResults() []*pb.UsageResult }:
		for i, result := range res.GetResults() {
			if result.State == "refused" {
				return refusedElement("usage record", i, result.Reason)
			}
		}
	case *pb.PinUnixNamesResponse:
		for i, reason := range res.Refusals {
			if reason != "" {
				return refusedElement("principal", i, reason)
			}
		}
	case *pb.MoveSourceLinksResponse:
		if len(res.Problems) > 0 {
			return fault.Conflict.New("%s: %s", res.Problems[0].Subject, res.Problems[0].Message)
		}
	case *pb.DrainStoreResponse:
		if len(res.Obstacles) > 0 {
			return fault.Conflict.New("%s: %s", res.Obstacles[0].Drive, res.Obstacles[0].Reason)
		}
	}
	return nil
}

func refusedElement(what string, position int, reason string) error {
	return fault.Conflict.New("%s %d is refused: %s", what, position, reason).With("position", strconv.Itoa(position))
}

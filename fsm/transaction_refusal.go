package fsm

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/proto/fault"
)

// StepFault adds the position and command of a transaction's step to a fault. It returns any other error unchanged.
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

// A stepRefusal says why a transaction was refused.
type stepRefusal struct {
	stepNote
	audited *fault.Fault
	// visible leaves out the names that the caller could not View at that step.
	visible error
}

// refuseStep describes the refusal of a step. It must be called before the earlier steps are rolled back, because
// they can affect which paths the caller may View.
func refuseStep(tx *command.Tx, position int, step *anypb.Any, d *command.Definition, req proto.Message, f *fault.Fault) *stepRefusal {
	tx.TakeNote() // discard the note, which describes changes that were rolled back
	if d.Refused != nil && f.Kind != fault.Unavailable {
		wasKept := f.Details["kept_as"] != ""
		f = finalRefusal(tx, d.Refused(tx, req, f))
		if !wasKept && f.Details["kept_as"] != "" {
			// d.Refused has just stored the failure under this id, but that record is rolled back with the steps.
			delete(f.Details, "kept_as")
		}
	}
	tx.NoteRequest(d, req)
	visible := acl.NamesFor(tx, &tx.Caller, tx.Time).With(tx.Disclosed).Refusal(f)
	return &stepRefusal{
		stepNote: stepNote{command: d.Name, note: tx.TakeNote()},
		audited:  mustBeFault(d.Name, StepFault(position, step, f)),
		visible:  StepFault(position, step, visible),
	}
}

// interruptedStep describes a refusal that the transaction causes rather than the step, for example by exceeding
// its work budget.
func interruptedStep(position int, step *anypb.Any, err error) *stepRefusal {
	f := mustBeFault(Transact.Name, StepFault(position, step, err))
	name := cmp.Or(f.Details["command"], Transact.Name)
	return &stepRefusal{stepNote: stepNote{command: name, note: &command.Note{What: name}}, audited: f, visible: f}
}

package ledger

import (
	"acquired/fsm/command"
	pb "acquired/proto/acquired/v1"
)

// Do makes steps for the command of another domain: all or none, with the rights of the
// caller of that command, and with a line in the audit log under its name. A step is the
// message of its kind, such as a *pb.PlaceHold. Do gives a result for each.
//
// A refusal speaks of the account or the amount, not of a step, as the caller has named none.
// It takes back what the steps changed when the command returns it; nothing is kept under
// the ids.
func Do(tx *command.Tx, bodies ...identified) ([]*pb.StepResult, error) {
	all := make([]*pb.Step, len(bodies))
	for i, body := range bodies {
		all[i] = stepWith(body)
	}
	return do(tx, all, func(_ int, _ *pb.Step, err error) error { return err })
}

// DoSteps is Do for steps that the caller named. A refusal says which of them it is about.
func DoSteps(tx *command.Tx, all []*pb.Step) ([]*pb.StepResult, error) { return do(tx, all, inStep) }

func do(tx *command.Tx, all []*pb.Step, about func(int, *pb.Step, error) error) ([]*pb.StepResult, error) {
	if err := checkSteps(all, about); err != nil {
		return nil, err
	}
	res, err := applySteps(tx, all, about)
	if err != nil {
		return nil, err
	}
	return res.Results, nil
}

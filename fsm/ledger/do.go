package ledger

import (
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

// Do applies steps for another domain's command, and returns a result for each. A step is given as its
// body, such as a *pb.PlaceHold. The steps use the permissions of the command's caller, and are audited
// under the command's name.
//
// After an error, the command must fail too, which rolls back all the steps. No refusal is stored under
// their ids. The error does not mention a step, because the caller did not supply any.
func Do(tx *command.Tx, bodies ...identified) ([]*pb.StepResult, error) {
	all := make([]*pb.Step, len(bodies))
	for i, body := range bodies {
		all[i] = wrapStep(body)
	}
	return do(tx, all, func(_ int, _ *pb.Step, err error) error { return err })
}

// DoSteps is like Do, for steps that the caller supplied. An error identifies the step that failed.
func DoSteps(tx *command.Tx, all []*pb.Step) ([]*pb.StepResult, error) { return do(tx, all, inStep) }

func do(tx *command.Tx, all []*pb.Step, wrapError func(int, *pb.Step, error) error) ([]*pb.StepResult, error) {
	if err := checkSteps(all, wrapError); err != nil {
		return nil, err
	}
	res, err := applySteps(tx, all, wrapError)
	if err != nil {
		return nil, err
	}
	return res.Results, nil
}

package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
)

// CapturePartFor pays an amount from the named hold to its payee, with a description. Unlike Capture, it keeps the
// rest reserved.
func CapturePartFor(tx *command.Tx, name, description string, amount money.Amount) error {
	h, ok := findHold(tx, name)
	if !ok {
		return noHold(name)
	}
	return applyEscrowStep(tx, &pb.CaptureHold{
		Id: newEscrowStepID(tx, name), Hold: name, Amount: amount.Format(mustAsset(tx, h.asset).scale), Description: fitDescription(description),
	})
}

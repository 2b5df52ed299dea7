package ledger

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// A frozen account normally cannot pay, not even from an existing hold. This file makes one exception:
// another domain, such as usage billing, can still collect reserved money for a service that was already
// delivered. See escrow.go for how domains reserve money.

// CaptureDelivered pays an amount from the hold holdName to its payee, and keeps the rest reserved. It
// records the payment under stepID. The payer's account can be open or frozen, but the payee's account
// must be open.
func CaptureDelivered(tx *command.Tx, stepID, holdName, description string, amount money.Amount) error {
	return captureDelivered(tx, &pb.CaptureHold{Id: stepID, Hold: holdName, Description: fitDescription(description)}, amount)
}

// CaptureDeliveredFinal is like CaptureDelivered, but also releases the rest of the hold.
func CaptureDeliveredFinal(tx *command.Tx, stepID, holdName, description string, amount money.Amount) error {
	return captureDelivered(tx, &pb.CaptureHold{Id: stepID, Hold: holdName, Description: fitDescription(description), Final: true}, amount)
}

func captureDelivered(tx *command.Tx, capture *pb.CaptureHold, amount money.Amount) error {
	h, ok := findHold(tx, capture.Hold)
	if !ok {
		return noHold(capture.Hold)
	}
	capture.Amount = amount.Format(mustAsset(tx, h.asset).scale)
	return applyEscrowStepWith(tx, capture, escrowOptions{delivered: true})
}

// mustBeOpenToCapture returns a fault unless the payer and all payees of a capture are open. For
// CaptureDelivered and CaptureDeliveredFinal, it also accepts a frozen payer.
func (o *operation) mustBeOpenToCapture(payer *bookAccount, payees ...*bookAccount) error {
	if o.delivered && !payer.gone && payer.state == frozen {
		return mustBeOpen(payees...)
	}
	return mustBeOpen(slices.Insert(payees, 0, payer)...)
}

// IsFrozen reports whether there is a frozen account at a path.
func IsFrozen(r kv.Reader, p path.Path) bool {
	a, ok := accountsByPath.Find(r, p)
	return ok && a.state == frozen
}

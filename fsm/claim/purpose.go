package claim

import (
	"fmt"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// payForClaims runs the ledger steps that pay for claims. Statements attribute the payment to the claims'
// first resource.
func payForClaims(tx *command.Tx, req *pb.PlaceClaimsRequest, spec *claimSpec, holder tree.Ref) error {
	// Before format 3, payments record no purpose.
	if tx.Format < 3 {
		_, err := ledger.DoSteps(tx, req.Pay)
		return err
	}
	text := "Claim by " + string(spec.project)
	if spec.principal != "" {
		text += " for " + string(spec.principal)
	}
	switch {
	case req.LifetimeSeconds != 0:
		text += fmt.Sprintf(" lasting %d s", req.LifetimeSeconds)
	case req.ExpiresUnixNanos != 0:
		text += " until " + calendar.Format(req.ExpiresUnixNanos)
	}
	text += " of"
	for _, resource := range spec.resources() {
		text += " " + string(resource)
	}
	purpose := ledger.Purpose{Kind: "claims", Project: tree.RefTo(tx, spec.project), Person: holder, Resource: spec.items[0].path}
	return ledger.DoStepsFor(tx, req.Pay, purpose, text)
}

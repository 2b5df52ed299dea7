package claim

import (
	"fmt"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// pay runs the steps that pay for claims. On statements they count for the claims' first resource.
func pay(tx *command.Tx, req *pb.PlaceClaimsRequest, a *asked, holder tree.Ref) error {
	if tx.Format < 3 {
		_, err := ledger.DoSteps(tx, req.Pay)
		return err
	}
	text := "Claim by " + string(a.project)
	if a.principal != "" {
		text += " for " + string(a.principal)
	}
	switch {
	case req.LifetimeSeconds != 0:
		text += fmt.Sprintf(" lasting %d s", req.LifetimeSeconds)
	case req.ExpiresUnixNanos != 0:
		text += " until " + calendar.Format(req.ExpiresUnixNanos)
	}
	text += " of"
	for _, resource := range a.resources() {
		text += " " + string(resource)
	}
	purpose := ledger.Purpose{Kind: "claims", Project: tree.RefTo(tx, a.project), Person: holder, Resource: a.items[0].path}
	return ledger.DoStepsFor(tx, req.Pay, purpose, text)
}

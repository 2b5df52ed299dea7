package acl

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/access/universe"
	fsmacl "acquired/fsm/acl"
	pb "acquired/proto/acquired/v1"
)

// lossCheckTimeout bounds how long a warning delays a load.
const lossCheckTimeout = 10 * time.Second

// warnOfLosses says if a plan that changes clauses takes access from somebody. The cluster
// warns of single changes only, so this simulates the plan.
func warnOfLosses(ctx context.Context, c *client.Client, notes io.Writer, plan universe.Plan, force bool) {
	if !changesExistingRules(plan.Changes) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lossCheckTimeout)
	defer cancel()
	change := &pb.ChangeRequest{Changes: plan.Changes, Force: force || plan.Force}
	page, err := c.Acl.Simulate(ctx, &pb.SimulateRequest{Change: change, Limit: fsmacl.MaxPage})
	isComplete := err == nil && page.Cursor == ""
	losses := slices.DeleteFunc(page.GetDifferences(), (*pb.Difference).GetGained)

	const advice = "before a load, acl simulate --universe lists every loss"
	switch {
	case len(losses) > 0:
		first := losses[0]
		fmt.Fprintf(notes, "warning: this takes access away, such as %s on %s from %s: %s\n", first.Operation, first.Path, first.Principal, advice)
	case !isComplete:
		fmt.Fprintln(notes, "warning: this changes clauses, and may take access away:", advice)
	}
}

// changesExistingRules reports whether the changes write or remove a clause on a node that they do not create.
func changesExistingRules(changes []*pb.Change) bool {
	isNew := make(map[string]bool)
	for _, change := range changes {
		written := change.GetAnnotate()
		switch {
		case change.GetCreate() != nil:
			isNew[change.GetCreate().Path] = true
		case written.GetAnnotation().GetTag() == ClauseTag && !isNew[written.Path]:
			return true
		case change.GetUnannotate().GetTag() == ClauseTag:
			return true
		}
	}
	return false
}

package acl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	fsmacl "acquired/fsm/acl"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/accessfile"
)

// simulationTimeout bounds how long a warning delays a load.
const simulationTimeout = 10 * time.Second

func printPlanWarnings(notes io.Writer, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(notes, "warning:", cli.Printable(warning))
	}
}

// warnOfLosses prints a warning if a plan that changes existing rules takes access from somebody. It simulates the
// plan, because the cluster itself warns only about single changes.
func warnOfLosses(ctx context.Context, c *client.Client, notes io.Writer, plan accessfile.Plan, force bool) {
	if !changesExistingRules(plan.Changes) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, simulationTimeout)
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

// changesExistingRules reports whether the changes revoke a grant, or write or remove a clause or add a
// denial on a node that they do not create.
func changesExistingRules(changes []*pb.Change) bool {
	isNew := make(map[string]bool)
	for _, change := range changes {
		written := change.GetAnnotate()
		switch {
		case change.GetCreate() != nil:
			isNew[change.GetCreate().Path] = true
		case written.GetAnnotation().GetTag() == ClauseTag && !isNew[written.Path]:
			return true
		case change.GetUnannotate().GetTag() == ClauseTag, change.GetRevoke() != nil:
			return true
		case change.GetDeny() != nil && !change.GetDeny().Remove && !isNew[change.GetDeny().Path]:
			return true
		}
	}
	return false
}

// warnOfConflict warns during a dry run if the cluster would refuse the plan because of its state, for example because
// the plan removes a project's manager. Other errors of the simulation are ignored: it has its own permissions and
// limits, so they say nothing about the load.
func warnOfConflict(ctx context.Context, c *client.Client, notes io.Writer, plan accessfile.Plan, force bool) {
	if plan.Force && !force {
		fmt.Fprintln(notes, "warning: the load would be refused: the file names roles that do not exist")
		return
	}
	ctx, cancel := context.WithTimeout(ctx, simulationTimeout)
	defer cancel()
	change := &pb.ChangeRequest{Changes: plan.Changes, Force: force}
	_, err := c.Acl.Simulate(ctx, &pb.SimulateRequest{Change: change, Limit: 1})
	if errors.Is(err, fault.Conflict) {
		fmt.Fprintln(notes, "warning: the load would be refused:", cli.Printable(fault.Message(err)))
	}
}

// keptClauseNotes returns a note for each clause that a merge adds beside an existing clause for the same operation.
// Somebody who has edited a clause in the file may expect it to replace the existing clause, but both will apply.
func keptClauseNotes(changes []*pb.Change, existing []*pb.ExportedNode) []accessfile.Note {
	type rule struct{ path, operation string }
	hasClause := make(map[rule]bool)
	for _, n := range existing {
		for _, annotation := range n.Annotations {
			if clause := annotation.GetClause(); clause != nil {
				hasClause[rule{n.Node.Path, clause.Operation}] = true
			}
		}
	}
	var notes []accessfile.Note
	for _, change := range changes {
		written := change.GetAnnotate()
		added := rule{written.GetPath(), written.GetAnnotation().GetClause().GetOperation()}
		if hasClause[added] {
			text := fmt.Sprintf("the existing clause for %s stays, and callers must meet both; to give access, use permission grant", added.operation)
			notes = append(notes, accessfile.Note{Path: path.Path(added.path), Text: text})
			delete(hasClause, added) // one note is enough
		}
	}
	return notes
}

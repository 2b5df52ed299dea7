package request

import (
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A request for approval has no list of approvers. To find out whether a caller may decide a request, this file
// runs the stored command with the caller's permissions. A caller who may decide is called "concerned".

// outcome is the result of running a request's command as the caller.
type outcome struct {
	answer proto.Message
	err    error
	// concerned is set if the caller may approve or deny the request. Other callers must not learn from the result
	// that the request exists.
	concerned bool
}

// attempt runs the command with the caller as the approver. The changes must be undone unless the request is
// approved.
//
// A command can be refused, or do nothing, before it checks any permission. The caller therefore counts as
// concerned only with positive evidence: the caller held a permission that the command required, or the command
// changed something on the caller's authority.
func (r *request) attempt(tx *command.Tx) outcome {
	d, req, err := r.decode(tx.Commands)
	if err != nil {
		return outcome{err: err, concerned: tx.Caller.Operator}
	}
	everywhere := func(path.Path) bool { return true }
	reason, at := r.outdated(tx, req, everywhere, everywhere)

	permitted, before := tx.Caller.Operator, tx.Changes()
	var answer proto.Message
	tx.Caller.Permitted = &permitted
	err = tx.Step(func() (err error) {
		if answer, err = r.run(tx, d, req); err == nil {
			err = partialFailure(tx, answer)
		}
		return err
	})
	tx.Caller.Permitted = nil

	o := outcome{answer: answer, err: err, concerned: permitted || tx.Changes() > before}
	if err != nil {
		// If the command's target was removed, no permission on it can be checked. Check its nearest existing
		// ancestor instead.
		permitted = permitted || reason != "" && acl.MayOne(tx, &tx.Caller, tx.Time, command.Write, command.Admin)(tree.Nearest(tx, at).Path)
		o.concerned = tx.Caller.Operator || permitted && fault.KindOf(err) != fault.Denied && viewsAll(tx, req)
	}
	switch {
	case reason != "":
		o.err = fault.Conflict.New("request %s is outdated: %s; the asker must make a new request", r.id(), reason)
	case slices.Contains(personalCommands, d.Name):
		o.err, o.concerned = refusePersonal(d.Name), tx.Caller.Operator
	}
	return o
}

// try is attempt without any effect.
func (r *request) try(tx *command.Tx) (o outcome) {
	dryRun(tx, func() { o = r.attempt(tx) })
	return o
}

// concerns reports whether the caller could decide the request. The dry run stops at the work budget of an ordinary
// command, so that one expensive request cannot make everybody's listings fail. Such a request concerns only the
// callers with a larger budget: operators and administrators of the root.
func (r *request) concerns(tx *command.Tx) (concerned bool) {
	if tx.Format < 4 { // commands have no budget yet, so any approver can decide it
		return r.try(tx).concerned
	}
	tx.CountWork()
	if tx.Within(worklimit.Command, func() { concerned = r.try(tx).concerned }) {
		return concerned
	}
	return hasLargerBudget(tx)
}

// hasLargerBudget reports whether the caller is an operator or administers the root.
func hasLargerBudget(tx *command.Tx) bool {
	alone := tx.Caller
	alone.Second = ""
	return alone.Operator || acl.MayOne(tx, &alone, tx.Time, command.Admin)(path.Root)
}

var errDryRun = errors.New("this was a dry run")

// dryRun calls do, and then discards its changes and its audit note.
func dryRun(tx *command.Tx, do func()) {
	_ = tx.Step(func() error {
		do()
		return errDryRun
	})
	tx.TakeNote()
}

// run runs the command as the caller, with the asker as the second person for two-person rules. The asker does not
// count as the second person of an amended command, because the asker has not agreed to the changes.
func (r *request) run(tx *command.Tx, d *command.Definition, req proto.Message) (proto.Message, error) {
	if r.amendment == (amendment{}) {
		tx.Caller.Second = r.asker.Current(tx)
	}
	defer func() { tx.Caller.Second = "" }()
	defer tx.SetCause(tx.SetCause(&kv.Cause{Request: r.id(), AskedBy: tx.Caller.Second}))
	answer, err := acl.Perform(tx, d, req)
	if err == nil {
		tx.NoteRequest(d, req)
	}
	return answer, err
}

// partialFailure refuses the approval of a command that has succeeded only in part.
func partialFailure(tx *command.Tx, answer proto.Message) error {
	outcome := command.OutcomeOf(tx.Format, answer)
	// Records that fail again stay in the list, so a second request would only retry the same records.
	if _, isRetry := answer.(*pb.RetryUsageResponse); isRetry && outcome.Unfinished {
		return fault.Exhausted.New("too many failed usage records to retry in one approval request: request them by id")
	}
	return outcome.Refusal
}

// viewsAll reports whether the caller may View every path in the command. A refused command stops
// early, so its later parts were never checked.
func viewsAll(tx *command.Tx, req proto.Message) bool {
	names := acl.NamesFor(tx, &tx.Caller, tx.Time)
	return !slices.ContainsFunc(namedPaths(tx, req), func(p path.Path) bool { return !names.Known(p) })
}

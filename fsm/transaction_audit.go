package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/proto/fault"
)

// A transaction that is refused, or is a dry run, is rolled back together with the audit lines of its steps. This
// file decides whether one summary line is written instead, and writes it.

// A stepNote holds a step's audit note. The note is nil if the step would write no audit line as a separate
// command.
type stepNote struct {
	command string
	note    *command.Note
}

var errWidenedAccess = fault.Denied.New("the transaction was rolled back; it is logged because steps ran after a change that can widen the caller's own access")

// needsAuditLine reports whether a transaction that was rolled back needs an audit line. A refusal needs one if it
// is permanent and some step has a note. For a dry run, only a refusal for lack of permission counts.
func (t *transaction) needsAuditLine(dryRun bool) bool {
	switch {
	case t.access.widened: // otherwise the caller could grant and use a permission without a trace
		return true
	case t.refusal == nil, t.refusal.audited.Kind == fault.Unavailable:
		return false
	case dryRun && t.refusal.audited.Kind != fault.Denied:
		return false
	}
	return t.refusal.note != nil || slices.ContainsFunc(t.done, func(step stepNote) bool { return step.note != nil })
}

// auditUndone writes the only audit line of a transaction that was undone. It counts as a refusal.
func (t *transaction) auditUndone(tx *command.Tx, dryRun bool) {
	name := tx.Command
	defer func() { tx.Command = name }()

	note, refusal := &command.Note{What: fmt.Sprintf("dry run of %d steps", len(t.done))}, errWidenedAccess
	if t.refusal != nil {
		tx.Command = t.refusal.command
		note, refusal = cmp.Or(t.refusal.note, &command.Note{What: tx.Command}), t.refusal.audited
	}
	tx.Note(note)
	if dryRun {
		tx.Note(&command.Note{Details: "dry run"})
	}
	for i, step := range t.done {
		undone := fmt.Sprintf("undone step %d (%s)", i, step.command)
		// The readers of this line may not be entitled to see the other steps. Their details are therefore included
		// only if the caller's access may have been widened.
		if !t.access.widened || step.note == nil {
			tx.Note(&command.Note{Details: undone})
			continue
		}
		tx.Note(&command.Note{Details: undone + ": " + step.note.What, Accounts: step.note.Accounts})
		tx.Note(&command.Note{Details: step.note.Details, Unabridged: step.note.Unabridged})
	}
	audit.End(tx, finalRefusal(tx, refusal))
}

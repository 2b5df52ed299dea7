package identity

import (
	"fmt"

	"acquired/fsm/audit"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// An account (a user or a workload) can have an end date. Expire disables the account when that time comes, so no
// other code has to look at the date.

// byEnd indexes the accounts that have an end date. The key is fixed-width hexadecimal, so it sorts by time.
var byEnd = kv.NewIndex(&Schema, disabled, "identity/disabled_by_end", func(d disabledPrincipal, add func(kv.StringKey)) {
	if d.end != 0 {
		add(kv.StringKey(fmt.Sprintf("%016x", d.end)))
	}
})

// anyEnd is an empty key prefix, with which a scan of byEnd covers the whole index.
type anyEnd struct{}

// AppendKey implements kv.Key.
func (anyEnd) AppendKey(b []byte) []byte { return b }

// EndOf returns the log time at which a principal will be disabled, or 0 for never. The read does not count against
// the command's work budget.
func EndOf(r kv.Reader, p path.Path) int64 {
	var d disabledPrincipal
	kv.MeterOf(r).Uncounted(func() { d, _ = disabled.Get(r, p) })
	return d.end
}

// setEnd sets a principal's end date, or removes it if end is 0.
func setEnd(tx *command.Tx, p path.Path, end int64) error {
	if isCaller(&tx.Caller, p) {
		return fault.Conflict.New("you cannot change your own last day: ask another admin").With("path", string(p))
	}
	if end != 0 {
		if end <= tx.Time {
			return fault.Invalid.New("the last day of an account cannot be in the past: disable the account instead").With("field", "end")
		}
		if err := keepOperator(tx, p); err != nil {
			return err
		}
	}
	d, ok := disabled.Get(tx, p)
	if d.end == end {
		return nil
	}
	if !ok {
		d = disabledPrincipal{path: p, enabled: true}
	}
	d.end = end
	disabled.Put(tx.Tx, d)
	return nil
}

func noteEnd(principal string, end int64) *command.Note {
	if end == 0 {
		return command.NoteOn("remove the end date of", principal)
	}
	note := command.NoteOn("set the end date of", principal)
	note.What += " to " + calendar.Format(end)
	return note
}

// nextEnd returns the account with the earliest end date.
func nextEnd(r kv.Reader) (d disabledPrincipal, ok bool) {
	if byEnd.Empty(r) { // unlike a scan, this is charged no work
		return d, false
	}
	for first := range byEnd.WithTextPrefix(r, anyEnd{}) {
		return first, true
	}
	return d, false
}

// Due returns the log time at which the next account ends.
func Due(r kv.Reader, _ int64) (nanos int64, ok bool) {
	d, ok := nextEnd(r)
	return d.end, ok
}

// Expire disables the accounts whose end date has come. It returns false if the log entry's limits on background
// work leave some of them for the next entry.
func Expire(tx *command.Tx) (all bool) {
	for {
		d, ok := nextEnd(tx)
		if !ok || d.end > tx.Time {
			return true
		}
		if tx.StepDone() || !tx.Expire() {
			return false
		}
		tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "identity.expire", ""
		tx.RecordChanges()
		disableNow(tx, d.path)
		note := command.NoteOn("disable", string(d.path))
		note.Details = "its last day has passed"
		ExplainDisabling(tx, d.path, "", "", note.Details)
		tx.Note(note)
		audit.EndExpiry(tx)
	}
}

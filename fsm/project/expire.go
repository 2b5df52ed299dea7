package project

import (
	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
)

// lapse is the time at which a membership or an invitation ends.
type lapse struct {
	at      int64
	project path.Path
	// Either member or invitation is set.
	member     uint64
	invitation command.ID
}

func (l *lapse) fields(f kv.Fields) kv.Fields {
	return f.Int(&l.at).Path(&l.project).Uint(&l.member).With(l.invitation.Fields)
}

// AppendKey implements kv.Key.
func (l lapse) AppendKey(b []byte) []byte {
	b = kv.AppendUint64Key(kv.AppendUint64Key(b, uint64(l.at)), l.member)
	return l.project.AppendKey(l.invitation.AppendKey(b))
}

var lapses = kv.NewTable(&Schema, "project/lapse", (*lapse).fields, func(l lapse) lapse { return l }, kv.Resident)

func nextLapse(r kv.Reader) (lapse, bool) {
	for l := range lapses.All(r) {
		return l, true
	}
	return lapse{}, false
}

// Due returns the log time at which the next membership or invitation ends.
func Due(r kv.Reader, _ int64) (nanos int64, ok bool) {
	l, ok := nextLapse(r)
	return l.at, ok
}

// Expire ends the memberships and invitations whose time has come. It reports whether none is left.
func Expire(tx *command.Tx) (all bool) {
	for {
		l, ok := nextLapse(tx)
		if !ok || l.at > tx.Time {
			return true
		}
		if tx.StepDone() || !tx.Expire() {
			return false
		}
		tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "project.expire", ""
		tx.RecordChanges()
		l.end(tx)
		audit.EndExpiry(tx)
	}
}

func (l lapse) end(tx *command.Tx) {
	lapses.Delete(tx.Tx, l)
	if open, ok := invitations.Get(tx, l.invitation); ok {
		open.forget(tx)
		tx.Note(note("end an invitation to "+string(l.project)+", which was not accepted in time", string(l.project)))
		return
	}
	m, ok := memberships.Get(tx, membershipKey{l.member, l.project})
	if !ok {
		return
	}
	principal := m.member.Current(tx)
	if tx.Format >= ownEndFormat && isManager(tx, principal, l.project) {
		next := handOver(tx, l.project)
		if next != "" {
			tx.Note(note("make "+string(next)+" the permanent manager of "+string(l.project), string(l.project), string(next)))
		}
		if next == principal {
			m.end, m.through = 0, ""
			m.store(tx)
			return
		}
	}
	if m.returnToGiven(tx) {
		tx.Note(note("make "+string(principal)+" an ordinary member of "+string(l.project)+" again", string(l.project), string(principal)))
		m.endDependents(tx)
		return
	}
	of, _ := projects.Get(tx, l.project)
	// An end date holds even if it leaves something that only an operator can administer.
	acl.TakeRoles(tx, of.dismiss(tx, principal)...)
	tx.Note(note("remove "+string(principal)+" from "+string(l.project)+": the membership has ended", string(l.project), string(principal)))
	m.endDependents(tx)
}

package project

import (
	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// expiry schedules the end of a membership or an invitation. These records are sorted by time.
type expiry struct {
	at      int64
	project path.Path
	// Either member or invitation is set.
	member     uint64
	invitation command.ID
}

func (e *expiry) fields(f kv.Fields) kv.Fields {
	return f.Int(&e.at).Path(&e.project).Uint(&e.member).With(e.invitation.Fields)
}

// AppendKey implements kv.Key.
func (e expiry) AppendKey(b []byte) []byte {
	b = kv.AppendUint64Key(kv.AppendUint64Key(b, uint64(e.at)), e.member)
	return e.project.AppendKey(e.invitation.AppendKey(b))
}

var expiries = kv.NewTable(&Schema, "project/lapse", (*expiry).fields, func(e expiry) expiry { return e }, kv.Resident)

func nextExpiry(r kv.Reader) (expiry, bool) {
	for e := range expiries.All(r) {
		return e, true
	}
	return expiry{}, false
}

// Due returns the log time at which the next membership or invitation ends.
func Due(r kv.Reader, _ int64) (nanos int64, ok bool) {
	e, ok := nextExpiry(r)
	return e.at, ok
}

// Expire ends expired memberships and invitations. It reports whether it has finished. If not, the remainder
// waits for the next log entry.
func Expire(tx *command.Tx) (all bool) {
	for {
		e, ok := nextExpiry(tx)
		if !ok || e.at > tx.Time {
			return true
		}
		if tx.StepDone() || !tx.Expire() {
			return false
		}
		tx.Caller = command.Caller{Principal: command.System}
		tx.Command = "project.expire"
		tx.RequestID = ""
		tx.RecordChanges()
		e.apply(tx)
		audit.EndExpiry(tx)
	}
}

// apply ends the invitation or the membership. An expiring manager first hands the project over.
func (e expiry) apply(tx *command.Tx) {
	expiries.Delete(tx.Tx, e)
	if inv, ok := invitations.Get(tx, e.invitation); ok {
		inv.delete(tx)
		tx.Note(newNote("end an invitation to "+string(e.project)+", which was not accepted in time", string(e.project)))
		return
	}
	m, ok := memberships.Get(tx, membershipKey{e.member, e.project})
	if !ok {
		return
	}
	principal := m.member.Current(tx)
	if tx.Format >= ownEndFormat && isManager(tx, principal, e.project) {
		next := handOver(tx, e.project)
		if next != "" {
			tx.Note(newNote("make "+string(next)+" the permanent manager of "+string(e.project), string(e.project), string(next)))
		}
		// The member is also the permanent manager of an ancestor, so they keep the project without an end date.
		if next == principal {
			m.end, m.through = 0, ""
			m.store(tx)
			return
		}
	}
	// If the member had extended or promoted their own membership, they return to the one that they had before.
	if m.returnToGiven(tx) {
		tx.Note(newNote("make "+string(principal)+" an ordinary member of "+string(e.project)+" again", string(e.project), string(principal)))
		m.endDependents(tx)
		return
	}
	proj, _ := projects.Get(tx, e.project)
	// An end date applies even if that leaves a path that only an operator can administer.
	acl.TakeRoles(tx, proj.endMembership(tx, principal)...)
	tx.Note(newNote("remove "+string(principal)+" from "+string(e.project)+": the membership has ended", string(e.project), string(principal)))
	m.endDependents(tx)
}

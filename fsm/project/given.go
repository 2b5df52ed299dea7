package project

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
)

// A manager or deputy of a project can promote themselves, or extend their own membership, in a subproject. That
// membership is then self-granted, and membership.through names the project that allowed it.

// givenMembership is the membership that somebody else had granted before a member promoted themselves or
// extended it. When the self-granted membership ends, the member returns to this one as an ordinary member.
type givenMembership struct {
	exists bool
	end    int64
}

func (g givenMembership) isValid(now int64) bool { return g.exists && outlasts(g.end, now) }

// rememberGiven saves the current membership in m.given, unless it is already self-granted. Call it before any
// change that may set m.through.
func (m *membership) rememberGiven(tx *command.Tx) {
	if tx.Format >= dependentsFormat && m.through == "" {
		m.given = givenMembership{exists: isMember(tx, m.member.Path, m.project), end: m.end}
	}
}

// returnToGiven replaces a self-granted membership with the one in m.given. If that is missing or has expired,
// it returns false and changes nothing.
func (m membership) returnToGiven(tx *command.Tx) bool {
	if !m.given.isValid(tx.Time) {
		return false
	}
	principal := m.member.Current(tx)
	leader := projectRole(m.project, managerRole)
	if hasRole(tx, principal, leader) {
		acl.TakeRoles(tx, acl.RoleChange{Principal: principal, Role: leader, Take: true})
	}
	m.end, m.deputy, m.through = m.given.end, false, ""
	m.store(tx)
	return true
}

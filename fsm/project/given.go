package project

import (
	"acquired/fsm/acl"
	"acquired/fsm/command"
)

// givenMembership is what a member had from somebody else before she promoted herself or extended her
// membership. She returns to it, as an ordinary member, when her own grant ends.
type givenMembership struct {
	exists bool
	end    int64
}

func (g givenMembership) isValid(now int64) bool { return g.exists && outlasts(g.end, now) }

// rememberGiven must be called before a change that may set through.
func (m *membership) rememberGiven(tx *command.Tx) {
	if tx.Format >= dependentsFormat && m.through == "" {
		m.given = givenMembership{exists: isMember(tx, m.member.Path, m.project), end: m.end}
	}
}

// returnToGiven ends what the member granted herself, and reports whether a membership is left.
// If none is, it changes nothing.
func (m membership) returnToGiven(tx *command.Tx) bool {
	if !m.given.isValid(tx.Time) {
		return false
	}
	principal, leader := m.member.Current(tx), role(m.project, manager)
	if hasRole(tx, principal, leader) {
		acl.TakeRoles(tx, acl.RoleChange{Principal: principal, Role: leader, Take: true})
	}
	m.end, m.deputy, m.through = m.given.end, false, ""
	m.store(tx)
	return true
}

package project

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// markImported records that new memberships were copied from another system.
func markImported(tx *command.Tx, p path.Path, members []path.Path) {
	for _, principal := range members {
		m := membershipOf(tx, principal, p)
		m.imported = true
		m.store(tx)
	}
}

// IsImportedMember reports whether a membership came from an import, so that an identity source may adopt it.
func IsImportedMember(r kv.Reader, principal, p path.Path) bool {
	return membershipOf(r, principal, p).imported
}

// IsTemporaryMember reports whether a principal is an ordinary member with an end date.
func IsTemporaryMember(tx *command.Tx, principal, p path.Path) bool {
	m := membershipOf(tx, principal, p)
	return m.end != 0 && !m.isLeader(tx)
}

// MembershipEnd returns the log time at which a membership ends, or 0 if it has no end date.
func MembershipEnd(r kv.Reader, principal, p path.Path) int64 {
	return membershipOf(r, principal, p).end
}

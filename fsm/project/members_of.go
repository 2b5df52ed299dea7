package project

import (
	"iter"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
)

// MembersOf returns the members of a project, in order.
func MembersOf(r kv.Reader, p path.Path) iter.Seq[path.Path] {
	return identity.AppliedTo(r, projectRole(p, memberRole))
}

// EndOfMember returns the log time at which a membership ends, or 0.
func EndOfMember(r kv.Reader, principal, p path.Path) int64 { return membershipOf(r, principal, p).end }

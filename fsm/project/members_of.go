package project

import (
	"iter"

	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/path"
)

// MembersOf returns the members of a project, in order.
func MembersOf(r kv.Reader, p path.Path) iter.Seq[path.Path] {
	return identity.AppliedTo(r, role(p, member))
}

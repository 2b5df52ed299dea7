package project

import (
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// Security levels keep history, because they decide whether a public link worked.
var _ = levelTable.KeepHistory(kv.History[leveled]{})

// Memberships keep history, because access reviews show their terms.
var _ = memberships.KeepHistory(kv.History[membership]{Since: ownEndFormat})

// TermsOf returns when a principal's role in a project ends, or 0, and whether it is the manager's role
// held by a deputy. It can read the past.
func TermsOf(r kv.Reader, principal, role path.Path) (end int64, deputy bool) {
	m := membershipOf(r, principal, tree.ProjectOf(role))
	return m.end, m.deputy && role.Base() == manager
}

package project

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// Security levels keep history, because they decide whether a public link worked at a past time.
var _ = levelTable.KeepHistory(kv.History[nodeLevels]{})

// Memberships keep history, because access reviews show past end dates and deputies.
var _ = memberships.KeepHistory(kv.History[membership]{Since: ownEndFormat})

// TermsOf returns the time at which a principal's project role ends, or 0, and whether the principal is a deputy:
// somebody who holds the manager's role without being the manager. r may be a view of the past.
func TermsOf(r kv.Reader, principal, role path.Path) (end int64, deputy bool) {
	m := membershipOf(r, principal, tree.ProjectOf(role))
	return m.end, m.deputy && role.Base() == managerRole
}

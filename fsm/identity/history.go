package identity

import (
	"iter"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// The tables that decide permissions keep history. Revocations are among them, because revoking a
// principal's credentials also invalidates the drive shares that it created: see Backs.
var (
	_ = roles.KeepHistory(kv.History[applied]{Boundary: func(a *applied, now int64) (int64, bool) {
		return tree.NextBoundary(a.all, roleHeader, now)
	}})
	_ = byRole.KeepHistory()
	_ = disabled.KeepHistory(kv.History[disabledPrincipal]{})
	_ = revocationRecords.KeepHistory(kv.History[revocationRecord]{})
)

// EarlierRoles iterates over the changes to a path's roles, newest first. It yields the moment of each
// change, and the roles that the path had just before.
func EarlierRoles(v *kv.PastView, p path.Path) iter.Seq2[kv.Moment, []AppliedRole] {
	return func(yield func(kv.Moment, []AppliedRole) bool) {
		for moment, before := range roles.Earlier(v, p) {
			if before == nil {
				before = new(applied)
			}
			if !yield(moment, before.all) {
				return
			}
		}
	}
}

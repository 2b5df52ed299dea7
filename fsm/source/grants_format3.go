package source

import (
	"slices"

	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// setGrantsFormat3 synchronizes a principal's roles and project memberships under the rules of format 3, in which a
// source revokes only the grants that it gave itself, regardless of other sources.
func (r *reconciler) setGrantsFormat3() {
	var kept []tree.Ref
	for _, given := range r.link.grants {
		n := given.Find(r.tx)
		switch {
		case n == nil || r.applied(n.Path) == nil: // somebody else took it away
		case !slices.Contains(r.user.Grants, string(n.Path)) && r.revoke(n.Path):
			r.Revoked = append(r.Revoked, n.Path)
		default:
			kept = append(kept, given)
		}
	}
	for _, name := range r.user.Grants {
		if target := path.Path(name); r.applied(target) == nil && r.grant(target) {
			r.Granted, kept = append(r.Granted, target), append(kept, tree.RefTo(r.tx, target))
		}
	}
	r.link.grants = kept
}

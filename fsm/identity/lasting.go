package identity

import (
	"math"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// Present is the time to pass to Backs for an action that happens now, which no earlier revocation affects.
const Present = math.MaxInt64

// Backs reports whether an object that acts on a principal's behalf, such as a share or a cheque, is still
// authorized. The principal must exist and be enabled. The principal's credentials must not have been revoked since
// the object was created, because a thief may have created the object.
//
// since is the log time at which the object was created. Objects from before StandingFormat (format 6) did not
// record that time, and pass 0.
func Backs(r kv.Reader, who tree.Ref, since int64) bool {
	p := who.Current(r)
	return !isRemoved(r, who) && !isRevokedSince(r, who, p, since) && !Disabled(r, p)
}

// Withdrawn reports whether Backs is permanently false, rather than only while the principal is disabled.
func Withdrawn(r kv.Reader, who tree.Ref, since int64) bool {
	return isRemoved(r, who) || isRevokedSince(r, who, who.Current(r), since)
}

// isRemoved reports whether the principal has been removed. An operator need not be in the tree, and its Ref then
// has no node id (NodeID is 0), so such an operator never counts as removed.
func isRemoved(r kv.Reader, who tree.Ref) bool { return who.NodeID != 0 && who.Find(r) == nil }

// isRevokedSince reports whether the principal's credentials were revoked at or after the given time. An unknown
// time (0) is treated as the time of the upgrade to StandingFormat. An operator that is not in the tree also counts
// as revoked once a principal at the operator's path has been renamed or removed.
func isRevokedSince(r kv.Reader, who tree.Ref, current path.Path, since int64) bool {
	if since == Present {
		return false
	}
	created := since
	if since == 0 {
		created = upgradedAt(r)
	}
	if created != 0 && RevokedAt(r, current) >= created {
		return true
	}
	return isFormerOperator(r, who, since)
}

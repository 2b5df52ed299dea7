package identity

import (
	"math"

	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// Present is the time to give Backs for something that is done now, which no revocation covers.
const Present = math.MaxInt64

// Backs is Standing for something that a person left behind at the log time since, such as a share or a
// cheque. It reports whether she is enabled, and has been neither removed nor revoked: a thief may have
// made it. An operator without a user has Born 0. since is 0 for an unknown time before StandingFormat.
func Backs(r kv.Reader, who tree.Ref, since int64) bool {
	p := who.Current(r)
	return !isRemoved(r, who) && !isRevokedSince(r, who, p, since) && !Disabled(r, p)
}

// Withdrawn reports whether Backs is false for good, and not just while the person is disabled.
func Withdrawn(r kv.Reader, who tree.Ref, since int64) bool {
	return isRemoved(r, who) || isRevokedSince(r, who, who.Current(r), since)
}

func isRemoved(r kv.Reader, who tree.Ref) bool { return who.Born != 0 && who.Find(r) == nil }

func isRevokedSince(r kv.Reader, who tree.Ref, current path.Path, since int64) bool {
	if since == Present {
		return false
	}
	latest := since
	if since == 0 {
		latest = upgradedAt(r)
	}
	return latest != 0 && RevokedAt(r, current) >= latest || isFormerOperator(r, who, since)
}

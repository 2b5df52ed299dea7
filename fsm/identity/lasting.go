package identity

import (
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
)

// Backs is Standing for something that a person left behind at the log time since, such as a share or a
// cheque. It reports whether she is enabled, and has been neither removed nor revoked: a thief may have
// made it. An operator without a user has Born 0. If the time is unknown, since is 0.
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
	return since != 0 && RevokedAt(r, current) >= since || isFormerOperator(r, who, since)
}

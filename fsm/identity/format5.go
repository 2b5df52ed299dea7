package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/tenure"
)

// revokePredecessorFormat5 keeps the certificates of a renamed user from logging in as the next holder of her path.
// A user who was removed and is created again may be the same person, and keeps them.
func revokePredecessorFormat5(tx *command.Tx, p path.Path, successor uint64) {
	var last tenure.Period
	var wasRenamed bool
	kv.MeterOf(tx).Uncounted(func() { // a large change of the tree must fit the budget as it did in format 4
		if tree.Users.Covers(p) && tenure.IsVacant(tx, string(p)) {
			last = tenure.At(tx, string(p), tenure.Present(tx, string(p)).Since-1)
			wasRenamed = last.Holder.NodeID != 0 && last.Holder.Find(tx) != nil
		}
	})
	if wasRenamed && last.Holder.NodeID != successor {
		revokePathUntil(tx, p, last.Until)
	}
}

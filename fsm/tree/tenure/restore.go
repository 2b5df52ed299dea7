package tenure

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

// Restore copies the record of who held which name from the running cluster (r.Cluster) into a restored backup. The
// periods since the backup are still needed, because providers send the usage of that time again. If the restore
// returns a name to a former holder, a new period starts. holderOf returns a name's holder in a state.
func Restore(tx *command.Tx, r *command.Restore, holderOf func(r kv.Reader, name string) tree.Ref) {
	if tx.Format < Format || r.SharedIndex == 0 {
		return
	}
	for current := range heads.All(r.Cluster) {
		saved, _ := heads.Get(tx, current.hash)
		// Skip names that have not changed hands since the backup.
		if current.since <= saved.since {
			continue
		}
		for _, p := range slices.Collect(endedAfter(tx, current.hash, 0)) {
			periods.Delete(tx.Tx, periodKey{p.hash, p.Until})
		}
		var name string
		for p := range endedAfter(r.Cluster, current.hash, 0) {
			periods.Put(tx.Tx, p)
			name = p.Name
		}
		heads.Put(tx.Tx, current)
		before, after := holderOf(r.Cluster, name), holderOf(tx, name)
		if before.NodeID != after.NodeID {
			endPeriod(tx, Period{hash: current.hash, Name: name, Until: tx.Time, Holder: before}, after.NodeID == 0)
		}
	}
}

package system

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/pause"
	pb "acquired/proto/acquired/v1"
)

// maxRestores is how many restores are remembered.
const maxRestores = 1000

// restores lists past restores. Like the audit log, it is excluded from the state hash, so that a restored state
// can have the same hash as its backup.
var restores = kv.NewTable(&Schema, "system/restore", (*command.RestoreRecord).Fields,
	func(r command.RestoreRecord) kv.Uint64Key { return kv.Uint64Key(r.Index) }, kv.Resident|kv.Bookkeeping)

// Restores returns the restores since format 4, oldest first.
func Restores(r kv.Reader) []command.RestoreRecord { return slices.Collect(restores.All(r)) }

// LastRestore returns the most recent restore. Restores before format 4 were not recorded.
func LastRestore(r kv.Reader) (last command.RestoreRecord, ok bool) {
	for record := range restores.Backward(r) {
		return record, true
	}
	return last, false
}

// OnRestore copies the cluster's removed nodes, standbys, format, drill and list of restores into the restored
// state.
func OnRestore(tx *command.Tx, r *command.Restore) {
	Inherit(tx, r.Cluster)
	keepRemovedNodes(tx, r)
	keepDrill(tx, r.Cluster)
	for record := range restores.All(r.Cluster) {
		restores.Put(tx.Tx, record)
	}
}

// RecordRestore adds a restore to the list.
func RecordRestore(tx *command.Tx, record command.RestoreRecord) {
	restores.Put(tx.Tx, record)
	all := Restores(tx)
	for _, old := range all[:max(0, len(all)-maxRestores)] {
		restores.Delete(tx.Tx, kv.Uint64Key(old.Index))
	}
}

// HeldKinds returns the kinds of work that wait for Resume after a restore.
func HeldKinds(r kv.Reader) []string { return pause.WaitingKinds(r) }

// HeldWork describes the work that waits for Resume after a restore. It checks no permissions.
func HeldWork(r kv.Reader, listItems bool) []*pb.PausedPart { return pause.Describe(r, listItems) }

// keepRemovedNodesFormat is the first format in which a rebuild keeps the backup's removed nodes.
const keepRemovedNodesFormat = 10

// keepRemovedNodes keeps the nodes that the backup had removed out of a rebuilt cluster, unless they are its members.
// Their certificates are still valid, and may have been stolen. A cluster that was not rebuilt knows better itself.
func keepRemovedNodes(tx *command.Tx, r *command.Restore) {
	if tx.Format < keepRemovedNodesFormat || !r.Record.Rebuild {
		return
	}
	for node := range removed.All(r.Backup) {
		if !slices.Contains(r.Members, node.id) {
			removed.Put(tx.Tx, node)
		}
	}
}

package system

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// RecordBackup writes the audit line of a backup, in the name of the principal that asked for it. The
// node that sends the backup has checked the permission.
var RecordBackup = command.Since(4, command.Audited(
	command.Essential(command.Define(&Commands, "system.record_backup", command.Internal, recordBackup)), noteBackup))

func recordBackup(tx *command.Tx, req *statev1.RecordBackupRequest) (*statev1.RecordBackupResponse, error) {
	if _, err := path.Parse(req.Principal); err != nil {
		return nil, fault.In("principal", err)
	}
	if BackupsOf(tx) == (Backups{}) {
		backups.Put(tx.Tx, Backups{TrackedFrom: tx.Index})
	}
	return &statev1.RecordBackupResponse{}, nil
}

func noteBackup(req *statev1.RecordBackupRequest) *command.Note {
	note := clusterNote("save a backup")
	note.Details = "from node " + req.Node + " to " + req.Address
	note.For, _ = path.Parse(req.Principal)
	return note
}

// completeBackupFormat is the first format that records whether a backup finished, and not only that it began.
const completeBackupFormat = 8

// Backups is what a cluster knows about the success of its backups.
type Backups struct {
	// TrackedFrom is the index of the first RecordBackup in a format that has CompleteBackup, or 0. Earlier
	// backups have only their audit lines.
	TrackedFrom uint64
	// LastIndex is the index of the newest complete backup, or 0. LastTime is when it was completed.
	LastIndex uint64
	LastTime  int64
}

func (b *Backups) fields(f kv.Fields) kv.Fields {
	return f.Uint(&b.TrackedFrom).Uint(&b.LastIndex).Int(&b.LastTime)
}

const theBackups = kv.StringKey("backups")

// backups has one record. It is excluded from the state hash, so that taking a backup does not make the cluster's
// hash differ from the backup's.
var backups = kv.NewTable(&Schema, "system/backups", (*Backups).fields,
	func(Backups) kv.StringKey { return theBackups }, kv.Bookkeeping).Since(completeBackupFormat)

// BackupsOf returns the zero value until a backup begins in a format that has CompleteBackup.
func BackupsOf(r kv.Reader) Backups {
	known, _ := backups.Get(r, theBackups)
	return known
}

// CompleteBackup records that a backup has succeeded, unless a newer one already has. The node that
// proposes it has checked the permission.
var CompleteBackup = command.Since(completeBackupFormat,
	command.Essential(command.Routine(command.Define(&Commands, "system.complete_backup", command.Internal, completeBackup))))

func completeBackup(tx *command.Tx, req *statev1.CompleteBackupRequest) (*statev1.CompleteBackupResponse, error) {
	if req.SnapshotIndex == 0 || req.SnapshotIndex >= tx.Index {
		return nil, fault.Invalid.New("snapshot_index is %d: it must be from 1 to the cluster's index, %d", req.SnapshotIndex, tx.Index-1)
	}
	known := BackupsOf(tx)
	if req.SnapshotIndex > known.LastIndex {
		known.LastIndex, known.LastTime = req.SnapshotIndex, tx.Time
		backups.Put(tx.Tx, known)
	}
	return &statev1.CompleteBackupResponse{}, nil
}

package system

import (
	"acquired/fsm/command"
	"acquired/fsm/path"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// RecordBackup writes the audit line of a backup, in the name of the principal that asked for it. The
// node that sends the backup has checked the permission.
var RecordBackup = command.Since(4, command.Audited(
	command.Essential(command.Define(&Commands, "system.record_backup", command.Internal, recordBackup)), noteBackup))

func recordBackup(_ *command.Tx, req *statev1.RecordBackupRequest) (*statev1.RecordBackupResponse, error) {
	if _, err := path.Parse(req.Principal); err != nil {
		return nil, fault.In("principal", err)
	}
	return &statev1.RecordBackupResponse{}, nil
}

func noteBackup(req *statev1.RecordBackupRequest) *command.Note {
	note := clusterNote("save a backup")
	note.Details = "from node " + req.Node + " to " + req.Address
	note.For, _ = path.Parse(req.Principal)
	return note
}

package cluster

import (
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// keptLog describes the Raft log that a node retains for point-in-time restores, and the last backup.
type keptLog struct {
	FirstIndex  uint64 `json:"first_index"`
	BackupIndex uint64 `json:"backup_index"`
	BackupTime  string `json:"backup_time"`
}

func keptLogOf(answer *pb.DoctorResponse) *keptLog {
	kept := answer.KeptLog
	if kept == nil {
		return nil
	}
	return &keptLog{kept.FirstIndex, kept.BackupIndex, cli.FormatNanos(kept.BackupUnixNanos)}
}

// diagnoseKeptLog reports a kept log that is useless for a point-in-time restore. Such a restore replays the log on top
// of a backup, so there must be a backup, and no gap between that backup and the log.
func diagnoseKeptLog(kept *keptLog, report reportFunc) {
	switch {
	case kept == nil:
	case kept.BackupIndex == 0:
		report("log", "save a backup, and schedule them; see docs/operate/backups.md",
			"it keeps its log, but there is no complete backup from which to restore to a point in time")
	case kept.FirstIndex > kept.BackupIndex+1:
		report("log", "save a backup now; if this recurs, back up more often, or raise limits.keep_log and limits.keep_log_bytes",
			"its log starts at index %d, after the last backup (index %d, %s), so it cannot be used for a point-in-time restore",
			kept.FirstIndex, kept.BackupIndex, cli.TruncateTime(kept.BackupTime))
	}
}

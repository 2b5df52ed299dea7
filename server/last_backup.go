package server

import (
	"context"
	"log/slog"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/transport/call"
)

// This file tracks the cluster's newest complete backup, for metrics and `cluster doctor`. A point-in-time restore
// replays a node's retained ("kept") log on top of a backup, so that log must reach back to the backup.

// ConfirmBackup records that a backup was stored. A retry changes nothing.
func (s *clusterService) ConfirmBackup(ctx context.Context, req *pb.ConfirmBackupRequest) (*pb.ConfirmBackupResponse, error) {
	if err := s.mayBackUp(ctx); err != nil {
		return nil, err
	}
	complete := &statev1.CompleteBackupRequest{SnapshotIndex: req.SnapshotIndex}
	if err := s.node.store.ForwardSystem(ctx, system.CompleteBackup.Name, complete); err != nil {
		return nil, err
	}
	return &pb.ConfirmBackupResponse{}, nil
}

// recordSentBackup records a backup as complete, on behalf of a client that will not call ConfirmBackup. The backup is
// usable either way, so a failure is only logged.
func (n *Node) recordSentBackup(ctx context.Context, index uint64) {
	if n.store.Position().Format < system.CompleteBackup.Since {
		return
	}
	// The caller may hang up as soon as it has the last byte.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), backupAuditTimeout)
	defer cancel()
	if err := n.store.ForwardSystem(ctx, system.CompleteBackup.Name, &statev1.CompleteBackupRequest{SnapshotIndex: index}); err != nil {
		n.log.LogAttrs(ctx, slog.LevelWarn, "the backup was sent, but not recorded as complete", slog.Any("error", err))
	}
}

// A backupPoint is the log index and time of a backup. The zero value means that there is none.
type backupPoint struct {
	index uint64
	time  int64
}

// lastBackup returns the newest backup that counts as complete.
func (n *Node) lastBackup(ctx context.Context) (last backupPoint, err error) {
	v := n.store.View(command.Caller{})
	defer v.Close()
	recorded := system.BackupsOf(v)
	last = backupPoint{recorded.LastIndex, recorded.LastTime}
	if last.index == 0 {
		last, err = n.untrackedBackups.newest(ctx, v)
	}
	// A backup cannot contain the record of its own completion, so a restored state does not list the backup that it
	// came from. Count that backup too.
	if restore, ok := system.LastRestore(v); ok && restore.BackupIndex > last.index {
		last = backupPoint{restore.BackupIndex, restore.BackupTime}
	}
	return last, err
}

// untrackedBackups finds backups from before format 8, which are recorded only in the audit log. It remembers how far
// it has read, so that a cluster without backups does not scan the whole audit log at each metrics scrape.
type untrackedBackups struct {
	mu sync.Mutex
	// restoredAt is the index of the last restore, which replaced the audit log.
	restoredAt uint64
	readUpTo   uint64
	found      backupPoint
}

// newest returns the newest untracked backup, or the zero value if there is none.
func (u *untrackedBackups) newest(ctx context.Context, v *command.ReadView) (backupPoint, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if restore, _ := system.LastRestore(v); restore.Index != u.restoredAt {
		// A restore has replaced the audit log, so the cached result is void.
		u.restoredAt = restore.Index
		u.readUpTo = 0
		u.found = backupPoint{}
	}
	trackedFrom := system.BackupsOf(v).TrackedFrom
	const newestFirst = true
	for line := range audit.ByAccount.Scan(v, "/", nil, newestFirst) {
		if err := ctx.Err(); err != nil {
			return backupPoint{}, err
		}
		if line.ID.Index <= u.readUpTo {
			break
		}
		// From trackedFrom on, a backup counts only once its completion is recorded, so its audit line is not enough.
		// An empty Kind means that the audited command succeeded.
		isTracked := trackedFrom != 0 && line.ID.Index >= trackedFrom
		if line.Command == system.RecordBackup.Name && line.Kind == "" && !isTracked {
			u.found = backupPoint{line.ID.Index, line.Time}
			break
		}
	}
	u.readUpTo = max(u.readUpTo, v.Index)
	return u.found, nil
}

func (n *Node) keptLogMetrics() []prometheus.Collector {
	return []prometheus.Collector{
		call.Gauge("acquired_keep_log_seconds", "The setting limits.keep_log; 0 without it.", n.config.Limits.KeepLog.Seconds),
		call.Gauge("acquired_log_misses_backup", "1 if there is a backup, and this node's log does not reach back to the last one.", func() float64 {
			if n.logMissesBackup() {
				return 1
			}
			return 0
		}),
	}
}

// logMissesBackup reports whether there is a gap between the last backup and the first entry of the kept log. A log
// that cannot be read counts as a gap. It returns false if no backup is known.
func (n *Node) logMissesBackup() bool {
	backup, err := n.lastBackup(n.life)
	if err != nil || backup.index == 0 {
		return false
	}
	first, err := n.store.FirstKeptIndex()
	return err != nil || first > backup.index+1
}

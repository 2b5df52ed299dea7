package store

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/system"
	"acquired/proto/fault"
	"acquired/server/store/snapshotfile"
)

// RestorePoint selects an earlier state of a stopped node. Exactly one of Index and Before must be set.
type RestorePoint struct {
	// Index is the last log entry to include.
	Index uint64
	// Before selects all entries with an earlier log time.
	Before time.Time
	// Backup is a snapshot of the same cluster from before that point. If it is nil, the state on the
	// node's disk must not have passed the point.
	Backup io.Reader
}

// backupFolder holds the state of RestorePoint.Backup.
const backupFolder = "backup"

// isPassedBy reports whether a state includes an entry after the point.
func (p *RestorePoint) isPassedBy(state fsm.Position) bool {
	if p.Index != 0 {
		return state.Index > p.Index
	}
	return !time.Unix(0, state.Time).Before(p.Before)
}

func formatLogTime(nanos int64) string { return time.Unix(0, nanos).UTC().Format(time.RFC3339) }

// savePointFromState reaches the restore point by replaying the log onto the node's own state.
func (c *offlineCopy) savePointFromState(ctx context.Context, nodeState offlineState) error {
	start := nodeState.Position()
	if c.point.isPassedBy(start) {
		return fault.Conflict.New("the node's state is at index %d, written at %s, which is after --until: specify an earlier backup with --from",
			start.Index, formatLogTime(start.Time))
	}
	target, err := c.targetIndex(ctx, start)
	if err != nil {
		return err
	}
	return c.checkpointAt(ctx, nodeState, target)
}

// savePointFromBackup reaches the restore point by replaying the node's log onto a backup. Matching indexes
// and terms do not prove that the log belongs to the backup, because a clone of the cluster has the same
// ones. So it also advances the backup and the node's own state to one index, and checks that they are
// equal.
func (c *offlineCopy) savePointFromBackup(ctx context.Context, nodeState offlineState, fatal func(error)) (err error) {
	if err := c.extractBackup(ctx); err != nil {
		return err
	}
	backup, err := openOfflineState(c.dir.Join(backupFolder), c.key, fatal)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, backup.close()) }()
	start := backup.Position()
	if err := c.checkLogContinues(start, nodeState); err != nil {
		return err
	}
	target, err := c.targetIndex(ctx, start)
	if err != nil {
		return err
	}
	// Replay only moves forward, so the step at the lower index must come first.
	if target >= nodeState.Index() {
		if err := c.compareStates(ctx, backup, nodeState); err != nil {
			return err
		}
		return c.checkpointAt(ctx, backup, target)
	}
	if err := c.checkpointAt(ctx, backup, target); err != nil {
		return err
	}
	return c.compareStates(ctx, backup, nodeState)
}

func (c *offlineCopy) extractBackup(ctx context.Context) error {
	manifest, err := snapshotfile.ExtractWithKey(contextReader{ctx, c.point.Backup}, c.dir.Join(backupFolder), c.key)
	switch {
	case err != nil:
		return fault.In("the backup cannot be read", err)
	case manifest.Cluster != c.source.owner.Cluster:
		return fault.Conflict.New("the data directory belongs to cluster %s, but the backup belongs to cluster %s", c.source.owner.Cluster, manifest.Cluster)
	case manifest.StateFormat > system.Format:
		return fault.Conflict.New("the backup has format %d, but this release supports only up to format %d", manifest.StateFormat, system.Format)
	}
	return nil
}

// checkLogContinues checks that the log can be replayed from the backup to both the restore point and the
// node's own state.
func (c *offlineCopy) checkLogContinues(backup fsm.Position, nodeState offlineState) error {
	if c.point.isPassedBy(backup) {
		return fault.Conflict.New("the backup is at index %d, written at %s, which is after --until: use an earlier backup",
			backup.Index, formatLogTime(backup.Time))
	}
	view := nodeState.View(command.Caller{})
	defer view.Close()
	for _, restore := range system.Restores(view) {
		if restore.Index > backup.Index {
			return fault.Conflict.New("the cluster was restored at %s, after this backup, and a restore empties the log: "+
				"use a later backup, or a copy of the data directory from before the restore", formatLogTime(restore.Time))
		}
	}
	switch {
	case backup.Index > c.log.committed:
		return fault.Conflict.New("the backup is at index %d, and the node's committed log ends at %d: the node is behind, or the backup is from another site",
			backup.Index, c.log.committed)
	case backup.Index < nodeState.Index() && c.log.first > backup.Index+1:
		return fault.Conflict.New("the log has a gap: the backup ends at index %d, and the node's log starts at %d: "+
			"use a later backup, or a node that has kept more (limits.keep_log)", backup.Index, c.log.first)
	case c.log.last < nodeState.Index():
		return fault.Conflict.New("the log has a gap: it ends at index %d, and the node has copied a state at %d: use another node", c.log.last, nodeState.Index())
	}
	return nil
}

// targetIndex returns the index of the last entry in the restore point. start must not be past the point.
func (c *offlineCopy) targetIndex(ctx context.Context, start fsm.Position) (uint64, error) {
	if c.point.Index > c.log.committed {
		return 0, fault.Conflict.New("index %d is not known to be committed: the node's committed log ends at %d", c.point.Index, c.log.committed)
	}
	if c.point.Index != 0 {
		return c.point.Index, nil
	}
	last, isPassed := start, false
	err := c.log.eachCommand(ctx, start.Index, c.log.committed, func(entry *raft.Log) (bool, error) {
		decoded, err := fsm.DecodeEntry(entry.Data)
		if err != nil {
			return false, err
		}
		next := fsm.Position{Index: entry.Index, Time: max(last.Time, decoded.UnixNanos)}
		isPassed = c.point.isPassedBy(next)
		if !isPassed {
			last = next
		}
		return !isPassed, nil
	})
	if err == nil && !isPassed { // only a later entry proves that the node has all earlier ones
		err = fault.Conflict.New("the node's committed log ends at %s, before --until, so it may lack writes: use another node, or accept that with --until %d",
			formatLogTime(last.Time), last.Index)
	}
	return last.Index, err
}

func (c *offlineCopy) checkpointAt(ctx context.Context, state offlineState, index uint64) error {
	if _, err := c.log.replay(ctx, state.Machine, index); err != nil {
		return err
	}
	return c.checkpoint(ctx, state)
}

// compareStates advances the older state to the index of the newer one, and requires them to be equal.
func (c *offlineCopy) compareStates(ctx context.Context, backup, nodeState offlineState) error {
	index := max(backup.Index(), nodeState.Index())
	for _, state := range []offlineState{backup, nodeState} {
		if _, err := c.log.replay(ctx, state.Machine, index); err != nil {
			return err
		}
	}
	if !backup.HasSameState(nodeState.Machine) {
		return fault.Conflict.New("replaying the log onto the backup does not reproduce the node's state at index %d: "+
			"the backup is from another site, such as a clone or a rebuilt cluster, or the node is damaged", index)
	}
	return nil
}

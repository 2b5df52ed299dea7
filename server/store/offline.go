package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/proto/fault"
	"acquired/server/store/atrest"
	"acquired/server/store/datadir"
	"acquired/server/store/engine"
	"acquired/server/store/logstore"
	"acquired/server/store/snapshotfile"
)

// DataDirReport describes the data directory that a snapshot was saved from.
type DataDirReport struct {
	// LastTerm and LastIndex identify the last log entry. Among the survivors of one cluster, the one
	// with the highest term, and then the highest index, has the newest log.
	LastTerm, LastIndex uint64
	// Unconfirmed is the number of entries in the snapshot that the node did not know to be committed.
	// Their writes were either acknowledged, or had an unknown outcome.
	Unconfirmed uint64
	// Incomplete is set if the node had not caught up with its cluster, or has lost the end of its log.
	Incomplete bool
	// Superseded is set if a rebuilt cluster has taken over from the node.
	Superseded bool
	// Quarantine is the reason for the node's quarantine, or "".
	Quarantine string
}

// SnapshotDataDir writes a snapshot archive from the data directory of a stopped node, without modifying the
// directory. If point is not nil, it saves that earlier state. See server.SnapshotEncryptedDataDir.
func SnapshotDataDir(ctx context.Context, dir, tempDir, version string, keys []*atrest.Key, point *RestorePoint, to io.Writer) (DataDirReport, error) {
	source, err := openStoppedDir(dir)
	if err != nil {
		return DataDirReport{}, err
	}
	defer source.close()
	neededKeys, err := requireDiskKeys(dir, keys, "name each key's file with --disk-key")
	if err != nil {
		return DataDirReport{}, err
	}
	scratch, err := os.MkdirTemp(tempDir, "acquired-snapshot-")
	if err != nil {
		return DataDirReport{}, fmt.Errorf("cannot create a temporary directory: %w", err)
	}
	defer os.RemoveAll(scratch)

	c := &offlineCopy{source: source, dir: &datadir.Dir{Path: scratch}, point: point}
	if err := source.copyTo(ctx, c.dir); err != nil {
		return DataDirReport{}, fmt.Errorf("copy data directory %s: %w", dir, err)
	}
	if err := c.useOneKey(ctx, neededKeys); err != nil {
		return DataDirReport{}, fmt.Errorf("data directory %s cannot be saved: %w", dir, err)
	}
	if err := catchFatal(func(fatal func(error)) error { return c.build(ctx, fatal) }); err != nil {
		if point != nil {
			return DataDirReport{}, fmt.Errorf("cannot save that point from %s: %w", dir, err)
		}
		return DataDirReport{}, fmt.Errorf("data directory %s cannot be saved: %w", dir, err)
	}
	if err := catchFatal(func(func(error)) error { return c.writeArchive(ctx, version, to) }); err != nil {
		return DataDirReport{}, err
	}
	return c.report, nil
}

// catchFatal runs fn, and returns its error, its panic, or the error that it passes to fatal. The engine can
// call fatal on any goroutine and cannot continue afterwards, so that goroutine stays blocked.
func catchFatal(fn func(fatal func(error)) error) error {
	outcome := make(chan error, 2)
	go func() {
		defer func() {
			if reason := recover(); reason != nil {
				outcome <- fmt.Errorf("%v", reason)
			}
		}()
		outcome <- fn(func(err error) {
			outcome <- err
			select {}
		})
	}()
	return <-outcome
}

// offlineCopy is a temporary copy of a stopped node's state and log. The copy is needed because merely
// opening a state or a log writes to it.
type offlineCopy struct {
	source *stoppedDir
	dir    *datadir.Dir
	point  *RestorePoint // nil to save the whole log
	key    *atrest.Key   // encrypts everything in dir; nil if the source is unencrypted

	// These are set by build.
	log         *offlineLog
	report      DataDirReport
	position    fsm.Position
	hasErasures bool
}

// checkpointFolder holds the result of offlineCopy.build.
const checkpointFolder = "checkpoint"

// build applies the log to the state, verifies the result, and makes a checkpoint of it.
func (c *offlineCopy) build(ctx context.Context, fatal func(error)) (err error) {
	logs, err := logstore.Open(logstore.Config{Path: c.dir.Join(datadir.OldLogFile), Folder: c.dir.Join(datadir.LogFolder), Key: c.key})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, logs.Close()) }()
	nodeState, err := openOfflineState(c.dir.Join(datadir.EngineFolder), c.key, fatal)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, nodeState.close()) }()

	applied := nodeState.Position()
	c.log, err = openOfflineLog(logs, c.source, applied)
	if err != nil {
		return err
	}
	c.report = DataDirReport{
		LastTerm:   c.log.lastTerm,
		LastIndex:  c.log.end,
		Incomplete: c.source.incomplete || c.source.committed > c.log.end,
		Superseded: c.source.site.Successor != nil,
		Quarantine: c.source.quarantine,
	}
	switch {
	case c.point == nil:
		return c.saveWholeLog(ctx, nodeState)
	case c.point.Backup == nil:
		return c.savePointFromState(ctx, nodeState)
	}
	return c.savePointFromBackup(ctx, nodeState, fatal)
}

// saveWholeLog applies every entry and checkpoints the result. It includes entries past the last known
// commit, because a follower stores an acknowledged write before it learns that the write is committed.
func (c *offlineCopy) saveWholeLog(ctx context.Context, nodeState offlineState) (err error) {
	if _, err := c.log.replay(ctx, nodeState.Machine, c.log.committed); err != nil {
		return err
	}
	c.report.Unconfirmed, err = c.log.replay(ctx, nodeState.Machine, c.log.end)
	if err != nil {
		return err
	}
	return c.checkpoint(ctx, nodeState)
}

// checkpoint verifies a state, and saves it in checkpointFolder.
func (c *offlineCopy) checkpoint(ctx context.Context, state offlineState) error {
	c.position = state.Position()
	if c.position.Index == 0 {
		return fault.Conflict.New("the data directory is empty: node %s had not received any data", c.source.owner.Node)
	}
	view := state.View(command.Caller{})
	defer view.Close()
	if err := verifyState(ctx, state.engine, view); err != nil {
		return err
	}
	c.hasErasures = fsm.HasErasures(view)
	return state.engine.Checkpoint(c.dir.Join(checkpointFolder))
}

// offlineState is a state machine on a temporary engine.
type offlineState struct {
	*fsm.Machine
	engine *engine.Pebble
}

func openOfflineState(dir string, key *atrest.Key, fatal func(error)) (offlineState, error) {
	e, err := engine.Open(engine.Config{Dir: dir, Key: key, Fatal: fatal})
	if err != nil {
		return offlineState{}, err
	}
	machine, err := openMachine(e)
	if err != nil {
		return offlineState{}, errors.Join(err, e.Close())
	}
	return offlineState{machine, e}, nil
}

func (s offlineState) close() error {
	s.Close()
	return s.engine.Close()
}

// verifyState runs the same integrity checks as the background scrub, without throttling.
func verifyState(ctx context.Context, state *engine.Pebble, view *command.ReadView) error {
	if err := state.Verify(ctx, 0); err != nil {
		return err
	}
	proceed := func(int) error { return ctx.Err() }
	if err := view.Verify(proceed); err != nil {
		return err
	}
	return verifyIndexes(view, proceed)
}

// writeArchive writes the checkpoint as an archive. Like OpenBackup, it first rewrites the state if a person
// was erased, so that the archive contains no erased names.
func (c *offlineCopy) writeArchive(ctx context.Context, version string, to io.Writer) error {
	dir := c.dir.Join(checkpointFolder)
	if c.hasErasures {
		rewritten := dir + "-rewritten"
		if err := engine.RewriteWithKey(ctx, dir, rewritten, c.key, ctx.Err); err != nil {
			return err
		}
		dir = rewritten
	}
	files, err := snapshotfile.FilesWithKey(dir, c.key)
	if err != nil {
		return err
	}
	at := c.position
	manifest := snapshotfile.Manifest{
		Cluster: c.source.owner.Cluster, Node: c.source.owner.Node, Version: version,
		Addresses: c.source.site.addresses(),
		Index:     at.Index, Term: at.Term, StateFormat: at.Format, Hash: at.Hash.String(),
		UnixNanos: time.Now().UnixNano(), LastWriteUnixNanos: at.Time, HasDiskKey: c.key != nil, Files: files,
	}
	return snapshotfile.WriteWithKey(to, manifest, dir, c.key)
}

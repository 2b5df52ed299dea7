package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/hashicorp/raft"

	"acquired/fsm"
	"acquired/fsm/command"
	"acquired/fsm/system"
	"acquired/proto/fault"
	"acquired/server/archive"
	"acquired/server/engine"
	"acquired/server/internal/datadir"
	"acquired/server/logstore"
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

// SnapshotDataDir implements server.SnapshotDataDir.
func SnapshotDataDir(ctx context.Context, dir, tempDir, version string, to io.Writer) (DataDirReport, error) {
	source, err := openStoppedDir(dir)
	if err != nil {
		return DataDirReport{}, err
	}
	defer source.close()
	scratch, err := os.MkdirTemp(tempDir, "acquired-snapshot-")
	if err != nil {
		return DataDirReport{}, fmt.Errorf("create a temporary directory: %w", err)
	}
	defer os.RemoveAll(scratch)

	c := &offlineCopy{source: source, dir: &datadir.Dir{Path: scratch}}
	if err := source.copyTo(ctx, c.dir); err != nil {
		return DataDirReport{}, fmt.Errorf("copy data directory %s: %w", dir, err)
	}
	if err := catchFatal(func(fatal func(error)) error { return c.build(ctx, fatal) }); err != nil {
		return DataDirReport{}, fmt.Errorf("data directory %s cannot be saved: %w", dir, err)
	}
	if err := catchFatal(func(func(error)) error { return c.writeArchive(ctx, version, to) }); err != nil {
		return DataDirReport{}, err
	}
	return c.report, nil
}

// catchFatal runs do, and returns its error, its panic, or the error that it passes to fatal.
// The engine calls fatal on any goroutine and cannot continue afterwards, so that goroutine stays blocked.
func catchFatal(do func(fatal func(error)) error) error {
	outcome := make(chan error, 2)
	go func() {
		defer func() {
			if reason := recover(); reason != nil {
				outcome <- fmt.Errorf("%v", reason)
			}
		}()
		outcome <- do(func(err error) {
			outcome <- err
			select {}
		})
	}()
	return <-outcome
}

// offlineCopy is a temporary copy of a stopped node's state and log. Opening either one writes to it.
type offlineCopy struct {
	source *stoppedDir
	dir    *datadir.Dir

	// These are set by build.
	report      DataDirReport
	position    fsm.Position
	hasErasures bool
}

// checkpointFolder holds the result of offlineCopy.build.
const checkpointFolder = "checkpoint"

// build applies the whole log to the state, verifies the result, and makes a checkpoint of it.
func (c *offlineCopy) build(ctx context.Context, fatal func(error)) (err error) {
	logs, err := logstore.Open(logstore.Config{Path: c.dir.Join(datadir.OldLogFile), Folder: c.dir.Join(datadir.LogFolder)})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, logs.Close()) }()
	state, err := engine.Open(engine.Config{Dir: c.dir.Join(datadir.EngineFolder), Fatal: fatal})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, state.Close()) }()
	machine := fsm.New(state)
	defer machine.Close()

	if format := machine.Position().Format; format > system.Format {
		return fault.Conflict.New("it has format %d, and this release knows up to %d", format, system.Format)
	}
	if err := c.replay(ctx, logs, machine); err != nil {
		return err
	}
	c.position = machine.Position()
	if c.position.Index == 0 {
		return fault.Conflict.New("it is empty: node %s never received any data", c.source.owner.Node)
	}
	view := machine.View(command.Caller{})
	defer view.Close()
	if err := verifyState(ctx, state, view); err != nil {
		return err
	}
	c.hasErasures = fsm.HasErasures(view)
	return state.Checkpoint(c.dir.Join(checkpointFolder))
}

// replay goes beyond the commit mark: a follower holds an acknowledged write before it learns of the commit.
func (c *offlineCopy) replay(ctx context.Context, logs *logstore.Store, machine *fsm.Machine) error {
	snapshot := c.source.snapshot
	if err := dropSupersededEntries(logs, snapshot); err != nil {
		return err
	}
	first, last, err := logBounds(logs)
	if err != nil {
		return err
	}
	applied := machine.Position()
	// Entries that are not commands leave no trace in the state, so it can end before its snapshot record.
	covered := max(applied.Index, snapshot.Index)
	switch {
	case applied.Index == 0 && snapshot.Index > 0 && first != 1:
		return fmt.Errorf("it is damaged: the state up to entry %d is missing", snapshot.Index)
	case first > covered+1:
		return fmt.Errorf("it is damaged: the state ends at entry %d, and the log starts at %d", covered, first)
	}

	c.report = DataDirReport{
		LastTerm:   max(last.Term, snapshot.Term, applied.Term),
		LastIndex:  max(last.Index, covered),
		Superseded: c.source.site.Successor != nil,
		Quarantine: c.source.quarantine,
	}
	c.report.Incomplete = c.source.incomplete || c.source.committed > c.report.LastIndex
	for index := max(first, applied.Index+1); index <= last.Index; index++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		var entry raft.Log
		if err := logs.GetLog(index, &entry); err != nil {
			return fmt.Errorf("it is damaged: log entry %d: %w", index, err)
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		machine.Apply(entry.Index, entry.Term, entry.Data)
		if index > max(covered, c.source.committed) {
			c.report.Unconfirmed++
		}
	}
	return nil
}

// verifyState makes the checks of scrub at full speed.
func verifyState(ctx context.Context, state *engine.Pebble, view *command.Reading) error {
	if err := state.Verify(ctx, 0); err != nil {
		return err
	}
	proceed := func(int) error { return ctx.Err() }
	if err := view.Verify(proceed); err != nil {
		return err
	}
	return verifyIndexes(view, proceed)
}

// writeArchive keeps erased names out of the archive, as OpenBackup does.
func (c *offlineCopy) writeArchive(ctx context.Context, version string, to io.Writer) error {
	dir := c.dir.Join(checkpointFolder)
	if c.hasErasures {
		rewritten := dir + "-rewritten"
		if err := engine.Rewrite(ctx, dir, rewritten, ctx.Err); err != nil {
			return err
		}
		dir = rewritten
	}
	files, err := archive.Files(dir)
	if err != nil {
		return err
	}
	at := c.position
	manifest := archive.Manifest{
		Cluster: c.source.owner.Cluster, Node: c.source.owner.Node, Version: version,
		Addresses: c.source.site.addresses(),
		Index:     at.Index, Term: at.Term, StateFormat: at.Format, Hash: at.Hash.String(),
		UnixNanos: time.Now().UnixNano(), Files: files,
	}
	return archive.Write(to, manifest, dir)
}

package store

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/proto/fault"
	"acquired/server/store/datadir"
	"acquired/server/store/engine"
	"acquired/server/store/snapshotfile"
)

// OpenBackup is like OpenArchive, for a copy that leaves the cluster. If a person has ever been erased, it
// first rewrites the state, disk space permitting, because the engine's files can keep overwritten records
// indefinitely. That can take many minutes, during which it calls keepAlive repeatedly.
func (s *Store) OpenBackup(ctx context.Context, keepAlive func() error) (io.ReadCloser, int64, error) {
	stream, size, err := s.openBackup(ctx, keepAlive)
	if engine.IsDiskFull(err) {
		return nil, 0, s.noRoomForSnapshot()
	}
	return stream, size, err
}

func (s *Store) openBackup(ctx context.Context, keepAlive func() error) (io.ReadCloser, int64, error) {
	if !s.hasErasures() {
		return s.OpenArchive()
	}
	if !s.hasRoomFor(s.stateBytes()) {
		// Do not fail: a backup matters most when the disk is filling up.
		s.log.LogAttrs(ctx, slog.LevelWarn, "no disk space to rewrite the backup, whose files may contain erased names",
			slog.Uint64("state_bytes", s.stateBytes()))
		return s.OpenArchive()
	}
	checkpoint := filepath.Join(s.data.Join(datadir.TemporaryFolder), "checkpoint-"+s.snapshots.newName(0))
	defer os.RemoveAll(checkpoint)
	manifest, err := s.checkpoint(checkpoint)
	if err != nil {
		return nil, 0, err
	}
	rewritten := checkpoint + "-rewritten"
	err = engine.RewriteWithKey(ctx, checkpoint, rewritten, s.config.DiskKey, func() error {
		if !s.hasRoomFor(0) { // another backup may be running
			return fault.Exhausted.New("%s ran low on disk space while writing the backup", s.config.Node)
		}
		return keepAlive()
	})
	if err == nil {
		manifest.Files, err = snapshotfile.FilesWithKey(rewritten, s.config.DiskKey)
	}
	if err != nil {
		return nil, 0, errors.Join(err, os.RemoveAll(rewritten))
	}
	return s.streamArchive(manifest, rewritten)
}

func (s *Store) hasErasures() bool {
	view := s.machine.View(command.Caller{})
	defer view.Close()
	return fsm.HasErasures(view)
}

// hasRoomFor reports whether the disk can take the given bytes and still keep its minimum free space. It
// returns true if the free space is unknown.
func (s *Store) hasRoomFor(bytes uint64) bool {
	room := s.diskRoom()
	isUnknown := room == disk{}
	return isUnknown || room.free > bytes+room.minFree(s.config.Limits.MinFreeBytes)
}

// CheckRoomForSnapshot refuses a backup, or a snapshot for a follower, that might not fit on the disk. Both
// flush the state, and a flush that does not fit takes the last space from the log. The detail low_disk tells the
// client to try another node.
func (s *Store) CheckRoomForSnapshot() error {
	if s.diskWait.IsWaiting() {
		return s.noRoomForSnapshot()
	}
	var needed uint64
	s.engine.use(func(e *engine.Pebble) { needed = e.FlushSpace() })
	room := s.diskRoom()
	isUnknown := room == disk{}
	usable := room.free + room.reserved
	if isUnknown || usable >= needed {
		return nil
	}
	// The free space is rounded down to KiB and the needed space up, so the two numbers always differ.
	return fault.Unserved(fault.Definite, "%s has %d KiB of free disk space, and needs %d KiB to take a snapshot",
		s.config.Node, usable>>10, (needed+1023)>>10).With("low_disk", s.config.Node)
}

func (s *Store) noRoomForSnapshot() error {
	return fault.Unserved(fault.Definite, "%s has no disk space to take a snapshot", s.config.Node).With("low_disk", s.config.Node)
}

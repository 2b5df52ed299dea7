package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/system"
	"acquired/proto/fault"
	"acquired/server/store/atrest"
	"acquired/server/store/datadir"
	"acquired/server/store/engine"
	"acquired/server/store/snapshotfile"
)

// backup is a snapshot that is being restored. The leader extracts it into a temporary directory, and adapts
// it to this cluster (see fsm.Restore) before handing it to Raft. All nodes thus get the same state, and
// none ever serves the unadapted one.
type backup struct {
	store *Store
	// file is the uploaded archive, and dir the state extracted from it.
	file, dir string
	manifest  snapshotfile.Manifest
	adapt     AdaptFunc
	index     uint64 // of the restored state
}

// An AdaptFunc changes the state of a backup before any node serves it. It must not propose commands, because a
// restore pauses writes while it runs.
type AdaptFunc func(state *engine.Pebble, saved snapshotfile.Manifest, now time.Time) error

// Restore replaces the cluster's state with an archive, which the receive callback must write. It returns
// the new index and state hash. The archive is stored and verified in full before anything changes.
func (s *Store) Restore(ctx context.Context, receive func(io.Writer) error, adapt AdaptFunc) (index uint64, hash string, err error) {
	b, err := s.receiveBackup(receive, adapt)
	if err != nil {
		return 0, "", err
	}
	select {
	case err := <-b.start(ctx, b.restore):
		return b.index, b.manifest.Hash, err
	case <-ctx.Done():
		return 0, "", fault.Unserved(fault.Unknown, "the call timed out or was cancelled before the restore finished: the snapshot may or may not have been restored")
	}
}

// receiveBackup stores an archive in a temporary file of the leader.
func (s *Store) receiveBackup(receive func(io.Writer) error, adapt AdaptFunc) (*backup, error) {
	if !s.IsLeader() {
		return nil, s.NotLeader()
	}
	name := filepath.Join(s.data.Join(datadir.TemporaryFolder), "restore-"+s.snapshots.newName(0))
	b := &backup{store: s, file: name + ".tar", dir: name, adapt: adapt}
	file, err := os.OpenFile(b.file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(receive(atrest.NewWriter(file, s.config.DiskKey)), file.Close()); err != nil {
		return nil, errors.Join(err, b.discard())
	}
	return b, nil
}

// start runs work and then deletes the backup's files. It does so in the background, so that the call can
// return if the node shuts down before Raft finishes.
func (b *backup) start(ctx context.Context, work func(context.Context) error) <-chan error {
	s := b.store
	done := make(chan error, 1)
	s.running.Go(func() {
		err := work(ctx)
		if cleanupErr := b.discard(); cleanupErr != nil {
			s.log.LogAttrs(ctx, slog.LevelWarn, "files of a restore were left behind", slog.Any("error", cleanupErr))
		}
		done <- err
	})
	return done
}

func (b *backup) discard() error { return errors.Join(os.RemoveAll(b.file), os.RemoveAll(b.dir)) }

// restore verifies the backup, adapts it, and installs it through Raft.
func (b *backup) restore(ctx context.Context) error {
	s := b.store
	if err := b.open(ctx); err != nil {
		return err
	}
	// Block membership changes, because the state and Raft's configuration both record the members and must agree.
	s.membership.Lock()
	defer s.membership.Unlock()
	// Pause writes, because a revocation that was acknowledged after the state is adapted would be lost.
	resume, err := s.pauseWrites(ctx)
	if err != nil {
		return err
	}
	defer resume()
	if err := b.adaptToCluster(ctx); err != nil {
		return err
	}
	size, err := snapshotfile.Size(b.manifest)
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	reader, writer := io.Pipe()
	defer reader.Close()
	go func() { writer.CloseWithError(snapshotfile.WriteWithKey(writer, b.manifest, b.dir, s.config.DiskKey)) }()
	meta := &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Index: b.manifest.Index, Term: b.manifest.Term, Size: size}
	before := s.states.Current()
	// Pass no timeout. Raft would report a slow restore as one that never started.
	if err := s.raft.Load().Restore(meta, reader, 0); err != nil {
		return s.restoreError(err, s.states.Current() != before)
	}
	b.index = s.machine.Position().Index
	s.log.LogAttrs(ctx, slog.LevelInfo, "snapshot restored", slog.String("cluster", b.manifest.Cluster),
		slog.Uint64("index", b.index), slog.String("hash", b.manifest.Hash))
	return nil
}

// restoreError describes the outcome of a restore that raft did not finish. replaced reports
// whether this node serves the snapshot's state.
func (s *Store) restoreError(err error, replaced bool) error {
	switch {
	case replaced, errors.Is(err, raft.ErrRaftShutdown):
		return fault.Unserved(fault.Unknown, "cannot confirm that the snapshot reached a majority of the nodes: %v", err)
	case errors.Is(err, raft.ErrNotLeader):
		return s.NotLeader()
	}
	return fault.Unserved(fault.Definite, "nothing was restored: %v", err)
}

// open extracts the state and reads all of it. Raft stops a leader that cannot install a snapshot,
// so an archive that does not match its manifest must be refused first.
func (b *backup) open(ctx context.Context) error {
	file, err := os.Open(b.file)
	if err != nil {
		return err
	}
	defer file.Close()
	key := b.store.config.DiskKey
	content, err := atrest.NewReader(file, key)
	if err != nil {
		return err
	}
	if b.manifest, err = snapshotfile.ExtractWithKey(contextReader{ctx, content}, b.dir, key); err != nil {
		return err
	}
	if format := b.manifest.StateFormat; format > system.Format {
		return fault.Conflict.New("the snapshot has format %d, but this release supports only up to format %d", format, system.Format)
	}
	if err := tryState(ctx, b.dir, key, b.manifest, &b.store.diskWait); err != nil {
		return fault.Invalid.New("snapshot: %v", err)
	}
	return os.Remove(b.file)
}

// contextReader is a reader that fails once its context is done.
type contextReader struct {
	ctx context.Context
	io.Reader
}

func (r contextReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.Reader.Read(b)
}

// adaptToCluster runs the AdaptFunc on the extracted state, and updates the manifest to match.
func (b *backup) adaptToCluster(ctx context.Context) error {
	e, err := engine.Open(engine.Config{Dir: b.dir, Key: b.store.config.DiskKey, CacheBytes: restoreCacheBytes, DiskWait: &b.store.diskWait})
	if err != nil {
		return err
	}
	if err = b.adapt(e, b.manifest, b.store.clock.Now()); err == nil {
		err = b.updateManifest(ctx, e)
	}
	if err := errors.Join(err, e.Close()); err != nil {
		return err
	}
	b.manifest.Files, err = snapshotfile.FilesWithKey(b.dir, b.store.config.DiskKey)
	return err
}

// updateManifest records the adapted state's position in the manifest. If the state would raise the
// cluster's format, every member must support the new format.
func (b *backup) updateManifest(ctx context.Context, e *engine.Pebble) error {
	m := fsm.New(e)
	defer m.Close()
	at := m.Position()
	b.manifest.Index, b.manifest.StateFormat, b.manifest.Hash = at.Index, at.Format, at.Hash.String()
	if at.Format > b.store.appliedFormat() {
		if known, err := b.store.commonFormat(ctx); err != nil || known < at.Format {
			return fault.Conflict.New("the snapshot has format %d, and not every node is known to support it: upgrade them first", at.Format)
		}
	}
	return nil
}

// restoreCacheBytes is the engine's cache size during a restore. It is small, as the state is read only
// once.
const restoreCacheBytes = 8 << 20

// tryState opens the state in dir, checks it against the manifest, and verifies its records. A corrupt state
// can cause a panic, which is returned as an error.
func tryState(ctx context.Context, dir string, key *atrest.Key, manifest snapshotfile.Manifest, diskWait *engine.DiskWait) (err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("%v", reason)
		}
	}()
	e, err := engine.Open(engine.Config{Dir: dir, Key: key, CacheBytes: restoreCacheBytes, DiskWait: diskWait})
	if err != nil {
		return err
	}
	defer e.Close()
	if err := fsm.Check(e, manifest.Index, manifest.Hash); err != nil {
		return err
	}
	// All nodes will have this state, so comparing hashes could not detect corruption later.
	m := fsm.New(e)
	defer m.Close()
	view := m.View(command.Caller{})
	defer view.Close()
	return view.Verify(func(int) error { return ctx.Err() })
}

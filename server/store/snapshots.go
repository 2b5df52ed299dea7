package store

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"acquired/fsm"
	"acquired/server/store/datadir"
	"acquired/server/store/engine"
	"acquired/server/store/snapshotfile"
)

// snapshots is a node's raft.SnapshotStore. A local snapshot copies nothing: it flushes the engine, and
// writes a snapshot record that says how far the log can be compacted. A follower that is too far behind
// gets a checkpoint of the engine, streamed as an archive. The checkpoint may be newer than the record; the
// state machine skips the entries that it already contains.
type snapshots struct {
	store       *Store
	nameCounter atomic.Uint64 // makes directory names unique
}

var _ raft.SnapshotStore = (*snapshots)(nil)

// List returns the only snapshot: the engine's contents.
func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	record, ok, err := s.store.states.Record()
	if err != nil || !ok {
		return nil, err
	}
	return []*raft.SnapshotMeta{record.Meta(s.store.states.Current(), 0)}, nil
}

// Create returns the sink for a new snapshot, either local or received.
func (s *snapshots) Create(_ raft.SnapshotVersion, index, term uint64, configuration raft.Configuration, configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	return &sink{
		snapshots: s, name: s.newName(index),
		record: datadir.SnapshotRecord{
			Index: index, Term: term,
			Configuration: raft.EncodeConfiguration(configuration), ConfigurationIndex: configurationIndex,
		},
	}, nil
}

func (s *snapshots) newName(index uint64) string {
	return strconv.FormatUint(index, 10) + "-" + strconv.FormatInt(time.Now().UnixNano(), 36) + "-" + strconv.FormatUint(s.nameCounter.Add(1), 10)
}

// Open returns the received snapshot with the given id, if there is one. Otherwise it streams this node's
// state, for sending to a follower.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if received, ok := s.store.received.Load(id); ok {
		r := received.(*receivedState)
		return r.record.Meta(id, 0), r, nil
	}
	// Check the disk space before pinning the log (suspending its compaction). Raft keeps retrying, so in the
	// other order the log would keep growing on a full disk.
	if err := s.store.CheckRoomForSnapshot(); err != nil {
		return nil, nil, err
	}
	// Pin the log before reading the snapshot record. Otherwise a newer snapshot could compact the entries
	// that the follower needs next.
	sent := s.store.keepLog()
	meta, stream, err := s.open(id)
	if err != nil {
		sent()
		return nil, nil, err
	}
	return meta, &outgoingSnapshot{stream, sent}, nil
}

func (s *snapshots) open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	record, ok, err := s.store.states.Record()
	if err != nil {
		return nil, nil, err
	}
	if !ok {
		return nil, nil, errors.New("no snapshot")
	}
	stream, size, err := s.store.OpenArchive()
	if err != nil {
		return nil, nil, err
	}
	return record.Meta(id, size), stream, nil
}

// outgoingSnapshot is a snapshot that is being sent to a follower. Closing it reports the end of the
// transfer to keepLog.
type outgoingSnapshot struct {
	io.ReadCloser
	sent func()
}

func (s *outgoingSnapshot) Close() error {
	s.sent()
	return s.ReadCloser.Close()
}

// sink implements raft.SnapshotSink for both local and received snapshots. Raft does not say which kind it
// is creating, but it writes data only for a received one. That data is an archive, which the sink extracts
// into a new state directory.
type sink struct {
	snapshots *snapshots
	name      string
	record    datadir.SnapshotRecord

	archive  *io.PipeWriter // nil until the first Write
	done     chan error     // receives the result of the extraction
	manifest snapshotfile.Manifest
}

func (s *sink) ID() string { return s.name }

func (s *sink) Write(b []byte) (int, error) {
	if s.archive == nil {
		if err := s.begin(); err != nil {
			return 0, err
		}
	}
	return s.archive.Write(b)
}

// begin starts extracting a received archive in the background.
func (s *sink) begin() error {
	if s.snapshots.store.hasEntriesThrough(s.record.Index, s.record.Term) {
		return errRedundantSnapshot
	}
	states := s.snapshots.store.states
	if err := states.Create(s.name); err != nil {
		return err
	}
	reader, writer := io.Pipe()
	s.archive, s.done = writer, make(chan error, 1)
	go func() {
		manifest, err := snapshotfile.ExtractWithKey(reader, states.EnginePath(s.name), s.snapshots.store.config.DiskKey)
		s.manifest = manifest
		reader.CloseWithError(err) // makes further writes fail at once
		s.done <- err
	}()
	return nil
}

// errRedundantSnapshot rejects a snapshot whose entries the node already has. A snapshot can arrive late,
// because Raft keeps sending to a removed node, which may have rejoined since. Installing it would roll the
// state back, and Raft would delete the whole log, including newer entries.
var errRedundantSnapshot = errors.New("the node has that state already")

// hasEntriesThrough reports whether Raft has all entries up to the index, in the last snapshot or the log
// after it. It ignores the applied index, because a received state can be ahead of its snapshot record. Raft
// does not know of those extra entries, and needs a new snapshot before it can accept later ones.
func (s *Store) hasEntriesThrough(index, term uint64) bool {
	record, _, err := s.states.Record()
	if err != nil || index <= record.Index {
		return err == nil && term <= record.Term // see lostrestore.go
	}
	first, err := s.logs.FirstIndex()
	if err != nil || first == 0 || first > record.Index+1 {
		return false
	}
	var entry raft.Log
	return s.logs.GetLog(index, &entry) == nil && entry.Term == term
}

// Close completes the snapshot. For a local snapshot, it only writes the record: Persist has already flushed
// the state, and keeps it from being replaced. For a received snapshot, it waits for the extraction, and
// makes the result available to Open.
func (s *sink) Close() error {
	states := s.snapshots.store.states
	if s.archive == nil {
		return states.SetRecord(states.Current(), s.record)
	}
	s.archive.Close()
	if err := <-s.done; err != nil {
		return errors.Join(fmt.Errorf("receive snapshot: %w", err), states.Remove(s.name))
	}
	s.snapshots.store.received.Store(s.name, &receivedState{sink: s})
	return nil
}

// Cancel aborts the snapshot, and deletes any extracted files.
func (s *sink) Cancel() error {
	if s.archive == nil {
		return nil
	}
	s.archive.CloseWithError(errors.New("canceled"))
	<-s.done
	return s.snapshots.store.states.Remove(s.name)
}

// receivedState is a fully received state that is not installed yet. Raft requires a stream, so it acts as
// an empty one, and replica.Restore uses its directory directly.
type receivedState struct {
	*sink
}

func (*receivedState) Read([]byte) (int, error) { return 0, io.EOF }
func (*receivedState) Close() error             { return nil }

// OpenArchive streams the node's state as an archive, and returns the archive's size. Its temporary
// checkpoint is deleted when the stream ends or is closed. Call CheckRoomForSnapshot first.
func (s *Store) OpenArchive() (io.ReadCloser, int64, error) {
	dir := filepath.Join(s.data.Join(datadir.TemporaryFolder), "checkpoint-"+s.snapshots.newName(0))
	manifest, err := s.checkpoint(dir)
	if err != nil {
		return nil, 0, err
	}
	return s.streamArchive(manifest, dir)
}

// streamArchive streams the checkpoint in dir as an archive, and removes dir when the stream ends.
func (s *Store) streamArchive(manifest snapshotfile.Manifest, dir string) (io.ReadCloser, int64, error) {
	size, err := snapshotfile.Size(manifest)
	if err != nil {
		return nil, 0, errors.Join(err, os.RemoveAll(dir))
	}
	reader, writer := io.Pipe()
	go func() {
		writer.CloseWithError(snapshotfile.WriteWithKey(writer, manifest, dir, s.config.DiskKey))
		os.RemoveAll(dir)
	}()
	return reader, size, nil
}

// checkpoint copies the state at one index into dir, and returns its manifest.
func (s *Store) checkpoint(dir string) (manifest snapshotfile.Manifest, err error) {
	s.engine.use(func(e *engine.Pebble) {
		if err = e.TryFlush(); err != nil { // so that the pause is short
			return
		}
		s.machine.Pause(func(at fsm.Position) {
			manifest = snapshotfile.Manifest{
				Cluster: s.config.Cluster, Node: s.config.Node, Version: s.config.Version, Addresses: s.siteAddresses(),
				Index: at.Index, Term: at.Term, StateFormat: at.Format, Hash: at.Hash.String(),
				UnixNanos: time.Now().UnixNano(), LastWriteUnixNanos: at.Time, HasDiskKey: s.config.DiskKey != nil,
			}
			err = e.Checkpoint(dir)
		})
	})
	if err != nil {
		return manifest, fmt.Errorf("checkpoint: %w", err)
	}
	manifest.Files, err = snapshotfile.FilesWithKey(dir, s.config.DiskKey)
	return manifest, err
}

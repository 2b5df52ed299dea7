package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft"

	"acquired/server/durable"
)

// States is where the states are. The file CURRENT names the one that the
// node serves; a state from a snapshot is made beside it, complete, before
// CURRENT is replaced. Each state is a folder with
//
//	db/             the engine
//	snapshot.json   up to where the log may be cut
//
// so a state and what raft is told of it change in one step.
type States struct {
	path string
	mu   sync.Mutex
	name string // content of CURRENT
}

const (
	CurrentFile  = "CURRENT"
	EngineFolder = "db"
	snapshotFile = "snapshot.json"
	FirstState   = "first"
)

// SnapshotRecord is the content of snapshot.json: raft's metadata for the log up to the index,
// which the engine holds durably.
type SnapshotRecord struct {
	Index, Term        uint64
	Configuration      []byte // as raft encodes it
	ConfigurationIndex uint64
}

func OpenStates(path string) (*States, error) {
	s := &States{path: path}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	b, err := os.ReadFile(filepath.Join(path, CurrentFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := s.Create(FirstState); err != nil {
			return nil, err
		}
		if err := s.SetCurrent(FirstState); err != nil {
			return nil, err
		}
	case err != nil:
		return nil, err
	default:
		s.name = string(b)
	}
	// A process that was killed may have renamed CURRENT or the snapshot record without a sync. The
	// state and the log entries that they replace are about to be deleted.
	if err := errors.Join(durable.SyncFolder(path), durable.SyncFolder(filepath.Join(path, s.name))); err != nil {
		return nil, err
	}
	return s, s.clean()
}

// InspectStates returns the states of a stopped node, given the content of CURRENT. Unlike OpenStates,
// it changes nothing on disk.
func InspectStates(path, current string) *States { return &States{path: path, name: current} }

// clean removes the states that CURRENT does not name, which a crash left behind.
func (s *States) clean() error {
	entries, err := os.ReadDir(s.path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() && e.Name() != s.name {
			if err := os.RemoveAll(filepath.Join(s.path, e.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *States) Create(name string) error { return os.MkdirAll(filepath.Join(s.path, name), 0o700) }

// SetCurrent makes the named state the one that is served after a restart.
func (s *States) SetCurrent(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := durable.SyncFolder(filepath.Join(s.path, name)); err != nil {
		return err
	}
	if err := WriteFile(filepath.Join(s.path, CurrentFile), []byte(name)); err != nil {
		return err
	}
	s.name = name
	return nil
}

func (s *States) Remove(name string) error { return os.RemoveAll(filepath.Join(s.path, name)) }

func (s *States) Current() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.name
}

func (s *States) EnginePath(name string) string { return filepath.Join(s.path, name, EngineFolder) }

// Record returns the snapshot record of the state that is served; ok is false
// when it has none.
func (s *States) Record() (r SnapshotRecord, ok bool, err error) {
	b, err := os.ReadFile(filepath.Join(s.path, s.Current(), snapshotFile))
	if errors.Is(err, fs.ErrNotExist) {
		return r, false, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &r)
	}
	if err != nil {
		return r, false, fmt.Errorf("%s: %w", snapshotFile, err)
	}
	return r, true, nil
}

func (s *States) SetRecord(name string, r SnapshotRecord) error {
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return WriteFile(filepath.Join(s.path, name, snapshotFile), b)
}

func (r SnapshotRecord) Meta(id string, size int64) *raft.SnapshotMeta {
	return &raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax, ID: id, Index: r.Index, Term: r.Term,
		Configuration: raft.DecodeConfiguration(r.Configuration), ConfigurationIndex: r.ConfigurationIndex,
		Size: size,
	}
}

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

	"acquired/server/shared/durable"
)

// States manages the copies of the state machine's data. The file CURRENT names the one that the node
// serves. A snapshot is unpacked beside it, and CURRENT is replaced once that is complete. Each state is
// a folder with:
//
//	db/             the storage engine
//	snapshot.json   the index up to which the log may be truncated
//
// Replacing CURRENT therefore switches the data and its Raft metadata atomically.
type States struct {
	path string
	mu   sync.Mutex
	name string // content of CURRENT
}

// The names of files and folders below state/. A node uses FirstState until it installs a snapshot.
const (
	CurrentFile  = "CURRENT"
	EngineFolder = "db"
	snapshotFile = "snapshot.json"
	FirstState   = "first"
)

// SnapshotRecord is the content of snapshot.json: Raft's snapshot metadata. The storage engine durably holds the
// effects of all log entries up to Index.
type SnapshotRecord struct {
	Index, Term        uint64
	Configuration      []byte // as raft encodes it
	ConfigurationIndex uint64
}

// OpenStates opens or creates the folder of states, and removes all but the current one.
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
	// A killed process may have renamed CURRENT or the snapshot record without syncing the folder. Sync now, because
	// the old state and the log entries that these files replace are about to be deleted.
	if err := errors.Join(durable.SyncFolder(path), durable.SyncFolder(filepath.Join(path, s.name))); err != nil {
		return nil, err
	}
	return s, s.clean()
}

// InspectStates returns the states of a stopped node, given the content of CURRENT. Unlike OpenStates,
// it changes nothing on disk.
func InspectStates(path, current string) *States { return &States{path: path, name: current} }

// EnginePaths returns the engine's folder of the current state or, if CURRENT cannot be read, those of
// all states. It changes nothing on disk.
func EnginePaths(path string) (folders []string) {
	current, err := os.ReadFile(filepath.Join(path, CurrentFile))
	entries, _ := os.ReadDir(path) // a new directory has no states
	for _, entry := range entries {
		if err != nil || entry.Name() == string(current) {
			folders = append(folders, filepath.Join(path, entry.Name(), EngineFolder))
		}
	}
	return folders
}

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

// Create creates the folder of a new state.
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

// Remove deletes a state.
func (s *States) Remove(name string) error { return os.RemoveAll(filepath.Join(s.path, name)) }

// Current returns the name of the state that the node serves.
func (s *States) Current() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.name
}

// EnginePath returns the folder of a state's storage engine.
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

// SetRecord durably replaces the snapshot record of a state.
func (s *States) SetRecord(name string, r SnapshotRecord) error {
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return WriteFile(filepath.Join(s.path, name, snapshotFile), b)
}

// Meta converts the record to Raft's type.
func (r SnapshotRecord) Meta(id string, size int64) *raft.SnapshotMeta {
	return &raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax, ID: id, Index: r.Index, Term: r.Term,
		Configuration: raft.DecodeConfiguration(r.Configuration), ConfigurationIndex: r.ConfigurationIndex,
		Size: size,
	}
}

package store

import (
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"acquired/server/store/datadir"
	"acquired/server/store/logstore"
)

// TestHolds: a node refuses a state if raft has all that it brings, and only then.
func TestHolds(t *testing.T) {
	states, err := datadir.OpenStates(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	logs, err := logstore.Open(logstore.Config{
		Path: filepath.Join(folder, datadir.OldLogFile), Folder: filepath.Join(folder, datadir.LogFolder), Move: true, Fatal: func(err error) { panic(err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer logs.Close()
	s := &Store{states: states, logs: logs}
	wants := func(when string, want bool, index, term uint64) {
		t.Helper()
		if s.hasEntriesThrough(index, term) != want {
			t.Errorf("%s: that the node has entry %d of term %d is %t", when, index, term, !want)
		}
	}
	setRecord := func(index uint64) {
		t.Helper()
		if err := states.SetRecord(states.Current(), datadir.SnapshotRecord{Index: index, Term: 1}); err != nil {
			t.Fatal(err)
		}
	}
	wants("a new node", false, 1, 1)
	setRecord(5)
	wants("after a state up to 5", true, 5, 1)
	wants("after a state up to 5", false, 6, 1) // the state may have it, and raft does not know
	if err := logs.StoreLogs([]*raft.Log{{Index: 6, Term: 2}, {Index: 7, Term: 2}}); err != nil {
		t.Fatal(err)
	}
	wants("with a log up to 7", true, 7, 2)
	wants("with a log up to 7", false, 7, 3)
	wants("with a log up to 7", false, 8, 2)
	setRecord(4)
	wants("with a gap before the log", false, 7, 2)
}

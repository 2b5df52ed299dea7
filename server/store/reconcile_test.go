package store

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"acquired/server/store/datadir"
	"acquired/server/store/logstore"
)

// TestDropSupersededEntries covers the logs that a crash can leave beside a snapshot at index 5 of term 3.
func TestDropSupersededEntries(t *testing.T) {
	for _, test := range []struct {
		name  string
		terms []uint64 // of the entries from index 1; zero is no entry
		want  []uint64 // indexes
	}{
		{"the log contains the snapshot", []uint64{0, 0, 1, 3, 3, 3}, []uint64{3, 4, 5, 6}},
		{"the log follows the snapshot", []uint64{0, 0, 0, 0, 0, 3, 4}, []uint64{6, 7}},
		{"the old log is shorter", []uint64{1, 2, 3}, nil},
		{"the old log is longer, and was never committed", []uint64{1, 2, 2, 2, 2, 2}, nil},
		{"the old log follows a lost restore", []uint64{0, 0, 0, 0, 0, 0, 0, 2}, nil},
		{"entries were appended after a gap", []uint64{1, 2, 0, 0, 0, 3}, []uint64{6}},
	} {
		folder := t.TempDir()
		logs, err := logstore.Open(logstore.Config{Path: filepath.Join(folder, datadir.OldLogFile), Folder: filepath.Join(folder, datadir.LogFolder)})
		if err != nil {
			t.Fatal(err)
		}
		defer logs.Close()
		var entries []*raft.Log
		for i, term := range test.terms {
			if term > 0 {
				entries = append(entries, &raft.Log{Index: uint64(i + 1), Term: term})
			}
		}
		if err := logs.StoreLogs(entries); err != nil {
			t.Fatal(err)
		}
		if err := dropSupersededEntries(logs, datadir.SnapshotRecord{Index: 5, Term: 3}); err != nil {
			t.Fatal(err)
		}
		var got []uint64
		for _, entry := range entries {
			if logs.GetLog(entry.Index, new(raft.Log)) == nil {
				got = append(got, entry.Index)
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: the log keeps %v, want %v", test.name, got, test.want)
		}
	}
}

package logstore

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// fillSegments writes a log of several segments with 40 entries, and closes it.
func fillSegments(t *testing.T, path string) {
	t.Helper()
	s := open(t, path)
	if err := s.SetUint64([]byte("CurrentTerm"), 1); err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); i <= 40; i++ {
		store(t, s, entry(i, 1, 20<<10))
	}
	closeStore(t, s)
	if files := len(readFolder(t, folderOf(path))); files < 3 {
		t.Fatalf("the log has %d segments, want at least 3", files)
	}
}

func TestLostFileIsDetected(t *testing.T) {
	t.Parallel()
	zero := func(name string) error { return os.WriteFile(name, make([]byte, len(readFile(t, name))), fileMode) }
	empty := func(name string) error { return os.Truncate(name, 0) }
	for _, test := range []struct {
		name   string
		votes  bool
		damage func(name string) error
	}{
		{"newest segment removed", false, os.Remove},
		{"newest segment zeroed", false, zero},
		{"votes removed", true, os.Remove},
		{"votes emptied", true, empty},
	} {
		t.Run(test.name, func(t *testing.T) {
			path := tempPath(t)
			fillSegments(t, path)
			name := readFolder(t, folderOf(path)).newest()
			if test.votes {
				name = valuesFile
			}
			if err := test.damage(filepath.Join(folderOf(path), name)); err != nil {
				t.Fatal(err)
			}
			for range 2 { // The first attempt must not hide the damage from the second.
				_, err := Open(Config{Path: path, Folder: folderOf(path), Key: testKey})
				if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), name) {
					t.Fatalf("Open returns %v, want ErrDamaged and the name %s", err, name)
				}
			}
		})
	}
}

// TestTwoLogs covers data directories that have a log of each format.
func TestTwoLogs(t *testing.T) {
	if testKey != nil {
		t.Skip("a log of format 1 cannot be encrypted")
	}
	t.Parallel()
	for _, test := range []struct {
		name             string
		inFile, inFolder uint64 // entries
		want             uint64 // 0 is a refusal
	}{
		{"unused folder", 5, 0, 5},
		{"unused file", 0, 5, 5},
		{"crash during a move", 5, 5, 5},
		{"both used", 5, 3, 0},
	} {
		for _, move := range []bool{false, true} {
			path := tempPath(t)
			write := func(s *Store, count uint64) {
				for i := range count {
					store(t, s, entry(i+1, 1, 10))
				}
				closeStore(t, s)
			}
			write(open(t, path), test.inFolder)
			write(openOld(t, path), test.inFile)
			s, err := Open(Config{Path: path, Folder: folderOf(path), Move: move, Fatal: throw})
			if test.want == 0 {
				if err == nil || !strings.Contains(err.Error(), "two different logs") {
					t.Fatalf("%s: Open returns %v, want a refusal", test.name, err)
				}
				readFolder(t, folderOf(path))
				wantLog(t, openOld(t, path), entry(test.inFile, 1, 10))
				continue
			}
			if err != nil {
				t.Fatalf("%s: %v", test.name, err)
			}
			if err := s.GetLog(test.want, new(raft.Log)); err != nil {
				t.Errorf("%s, move %t: entry %d: %v", test.name, move, test.want, err)
			}
			closeStore(t, s)
		}
	}
}

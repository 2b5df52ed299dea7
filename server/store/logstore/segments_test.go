package logstore

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"
)

// logFolder is the content of the segments of a log by name.
type logFolder map[string][]byte

func readFolder(t testing.TB, path string) logFolder {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(path, "????????????????"))
	if err != nil || len(names) == 0 {
		t.Fatalf("segments in %s: %v, %v, want some", path, names, err)
	}
	folder := make(logFolder)
	for _, name := range names {
		folder[filepath.Base(name)] = readFile(t, name)
	}
	return folder
}

// open gives a log with the content, or why there is none.
func (f logFolder) open(t interface{ Fatal(...any) }, path string) (*segments, error) {
	for name, content := range f {
		if err := os.WriteFile(filepath.Join(path, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return openSegments(path, testKey)
}

// newest gives the name of the last segment.
func (f logFolder) newest() string {
	return slices.Max(slices.Collect(maps.Keys(f)))
}

func sealed(t testing.TB, logs ...*raft.Log) []*raft.Log {
	t.Helper()
	logs, _, err := seal(logs)
	if err != nil {
		t.Fatal(err)
	}
	return logs
}

// written gives a log after each of its writes, of 3 entries each, and where each ends.
func written(t testing.TB, writes, size int) (states []logFolder, ends []int64) {
	t.Helper()
	path := t.TempDir()
	l, err := createSegments(path, testKey)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for i := range uint64(writes) {
		if err := l.StoreLogs(sealed(t, entries(3*i+1, 3*i+3, 1, size)...)); err != nil {
			t.Fatal(err)
		}
		states, ends = append(states, readFolder(t, path)), append(ends, l.offset)
	}
	return states, ends
}

// has fails unless the log has the entries from 1 to last, with the data that was stored, and
// nothing else.
func has(t interface{ Fatalf(string, ...any) }, l *segments, last uint64, size int) {
	if _, got := l.first, l.last; got != last {
		t.Fatalf("the last entry is %d, want %d", got, last)
	}
	for i := uint64(1); i <= last; i++ {
		var got raft.Log
		if err := l.GetLog(i, &got); err != nil {
			t.Fatalf("GetLog(%d): %v", i, err)
		}
		if err := unseal(i, &got); err != nil {
			t.Fatalf("%v", err)
		}
		if want := entry(i, 1, size); !bytes.Equal(got.Data, want.Data) {
			t.Fatalf("entry %d is %q, want %q", i, got.Data, want.Data)
		}
	}
}

// TestTornWrite loses any of the sectors of the last write, as a disk may when the power fails.
func TestTornWrite(t *testing.T) {
	t.Parallel()
	size := 550
	if testKey != nil {
		size -= 35 // for frames of about the same length
	}
	states, ends := written(t, 3, size)
	before, after := states[1], states[2]
	name := after.newest()
	from, to := int(ends[1])/sectorSize, int(ends[2]-1)/sectorSize
	if to-from != 4 {
		t.Fatalf("the last write has the sectors %d to %d, want 5", from, to)
	}
	for lost := range 1 << (to - from + 1) {
		content := bytes.Clone(after[name])
		for i := from; i <= to; i++ {
			if lost&(1<<(i-from)) != 0 {
				copy(content[i*sectorSize:(i+1)*sectorSize], before[name][i*sectorSize:])
			}
		}
		path := t.TempDir()
		l, err := logFolder{name: content}.open(t, path)
		if err != nil {
			t.Fatalf("without the sectors %b: %v", lost, err)
		}
		last := uint64(9)
		if lost != 0 {
			last = 6
		}
		has(t, l, last, size)
		// What is shorter must not leave a part of it.
		if err := errors.Join(l.StoreLogs(sealed(t, entry(last+1, 1, size))), l.Close()); err != nil {
			t.Fatal(err)
		}
		if l, err = openSegments(path, testKey); err != nil {
			t.Fatal(err)
		}
		has(t, l, last+1, size)
		l.Close()
	}
}

// TestFlippedBitInSegment changes each byte that was ever written, the last write included.
func TestFlippedBitInSegment(t *testing.T) {
	t.Parallel()
	states, ends := written(t, 2, 20)
	folder, end := states[1], ends[1]
	name, path := folder.newest(), t.TempDir()
	for at := range end {
		folder[name][at] ^= 1 << (at % 8)
		_, err := folder.open(t, path)
		if !errors.Is(err, ErrDamaged) {
			t.Fatalf("with byte %d of %d changed: %v, want %v", at, end, err, ErrDamaged)
		}
		if !bytes.Equal(readFile(t, filepath.Join(path, name)), folder[name]) {
			t.Fatalf("with byte %d changed, the file was changed", at)
		}
		folder[name][at] ^= 1 << (at % 8)
	}
}

// TestDamagedSegments: whatever happens to the files, the log has what was stored, up to the last
// write but one at least, or does not open.
func TestDamagedSegments(t *testing.T) {
	t.Parallel()
	const size = 30_000
	states, ends := written(t, 12, size)
	good, end := states[11], ends[11]
	if len(good) != 3 {
		t.Fatalf("there are %d segments, want 3", len(good))
	}
	names := slices.Sorted(maps.Keys(good))
	root := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		path, err := os.MkdirTemp(root, "log")
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(path)
		folder := make(logFolder)
		for name, content := range good {
			folder[name] = bytes.Clone(content)
		}
		name := rapid.SampledFrom(names).Draw(t, "segment")
		content := folder[name]
		used := len(content)
		if name == names[2] {
			used = int(end)
		}
		at := rapid.IntRange(0, used-1).Draw(t, "at")
		switch kind := rapid.IntRange(0, 4).Draw(t, "kind"); {
		case kind == 0:
			content[at] ^= 1 << rapid.IntRange(0, 7).Draw(t, "bit")
		case kind == 1:
			clear(content[at/sectorSize*sectorSize:][:sectorSize])
		case kind == 2:
			copy(content[at/sectorSize*sectorSize:][:sectorSize], content[rapid.IntRange(0, used/sectorSize-1).Draw(t, "other")*sectorSize:])
		case kind == 3:
			folder[name] = content[:at]
		case name == names[1]: // Without the others it is an older log, or a shorter one.
			delete(folder, name)
		}
		l, err := folder.open(t, path)
		if err != nil {
			if !errors.Is(err, ErrDamaged) {
				t.Fatalf("open: %v, want %v", err, ErrDamaged)
			}
			return
		}
		defer l.Close()
		if l.last == 33 {
			has(t, l, 33, size)
		} else {
			has(t, l, 36, size)
		}
	})
}

// TestSegmentsAreRemoved: a log that is cut takes no more room than what is left needs, and a frame
// may be longer than a segment.
func TestSegmentsAreRemoved(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	l, err := createSegments(path, testKey)
	if err != nil {
		t.Fatal(err)
	}
	store := func(index uint64, size int) {
		t.Helper()
		if err := l.StoreLogs(sealed(t, entry(index, 1, size))); err != nil {
			t.Fatal(err)
		}
	}
	store(1, 3*minSegmentSize)
	for i := uint64(2); i <= 20; i++ {
		store(i, 200_000)
	}
	if got := len(readFolder(t, path)); got < 3 {
		t.Fatalf("there are %d segments, want some", got)
	}
	if err := errors.Join(l.DeleteRange(1, 18), l.Close()); err != nil {
		t.Fatal(err)
	}
	if got := len(readFolder(t, path)); got != 1 {
		t.Errorf("%d segments are left, want 1", got)
	}
	if l, err = openSegments(path, testKey); err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if l.first != 19 || l.last != 20 {
		t.Errorf("the log has the entries %d to %d, want 19 and 20", l.first, l.last)
	}
}

package store

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"acquired/fsm"
	"acquired/proto/fault"
	"acquired/server/store/atrest"
	"acquired/server/store/atrest/atresttest"
	"acquired/server/store/datadir"
	"acquired/server/store/logstore"
	"acquired/server/store/snapshotfile"
	"acquired/server/transport/call"
)

var conversionFaults = flag.Int("conversion-faults", 12, "at how many steps TestInterruptedConversion injects each fault; 1000 is all")

var keyA, keyB, keyC = atresttest.Key('a'), atresttest.Key('b'), atresttest.Key('c')

var firstEngine = filepath.Join(datadir.StateFolder, datadir.FirstState, datadir.EngineFolder)

// startWith opens and closes a data directory as a node does, and returns its state hash.
func startWith(ctx context.Context, dir string, config Config) (hash string, err error) {
	config.Node, config.Cluster, config.DataDir = "node1", "test", dir
	config.Limits, config.Clock, config.Fatal = DefaultLimits(Limits{}), time.Now, func(error) {}
	config.Hooks.Applied = func([]fsm.Result) {}
	s := New(config, call.Lifetime{Log: slog.New(slog.DiscardHandler), Life: ctx, Running: new(sync.WaitGroup)})
	err = s.Open(ctx)
	if err == nil {
		hash = s.machine.Position().Hash.String()
		err = s.engine.engine.Verify(ctx, 0)
	}
	s.StopProposing()
	return hash, errors.Join(err, s.CloseStorage())
}

// encryptedNode returns a data directory whose state is behind its log of two files, and its state hash.
func encryptedNode(t *testing.T, key *atrest.Key) (path, hash string) {
	log := transferLog(t, 40)
	dir := &datadir.Dir{Path: stoppedNode{log: log, first: 1, flushed: 20, committed: 40}.write(t)}
	logs, err := logstore.Open(logstore.Config{Path: dir.Join(datadir.OldLogFile), Folder: dir.Join(datadir.LogFolder)})
	mustSucceed(t, err)
	mustSucceed(t, logs.SetUint64(currentTerm, 1))
	mustSucceed(t, logs.StoreLog(transferEntry(t, 41, strings.Repeat("1", 300_000))))
	mustSucceed(t, logs.DeleteRange(41, 41))
	mustSucceed(t, logs.Close())
	saved, err := savePoint(t, dir.Path, nil)
	mustSucceed(t, err)
	if key != nil {
		mustSucceed(t, convertOn(t, vfs.Default, dir.Path, dir.Path, nil, key))
	}
	return dir.Path, saved.Hash
}

// convertOn converts the directory at a path of a disk. mirror is a real directory with the same content.
func convertOn(t *testing.T, disk vfs.FS, path, mirror string, from, to *atrest.Key) error {
	identity, err := (&datadir.Dir{Path: mirror}).ReadIdentity()
	mustSucceed(t, err)
	dir := &datadir.Dir{Path: path, Identity: identity}
	c := &atrest.Conversion{Disk: disk, From: []*atrest.Key{from}, To: to, Proceed: t.Context().Err}
	return convertDataDir(c, dir, dir.Join(firstEngine), diskKeysInUse(mirror))
}

func copyToRealDisk(t *testing.T, disk vfs.FS) string {
	dir := t.TempDir()
	_, err := vfs.Clone(disk, vfs.Default, "/", dir)
	mustSucceed(t, err)
	return dir
}

// conversionTrial converts copies of a data directory on a disk that can lose what was not synced.
type conversionTrial struct {
	original, hash string
	from, to       *atrest.Key
}

// run numbers the operations that change the disk, and fails those for which inject returns an error.
func (c conversionTrial) run(t *testing.T, inject func(step int, op errorfs.Op) error) (disk *vfs.MemFS, steps int, err error) {
	disk = vfs.NewCrashableMem()
	_, err = vfs.Clone(vfs.Default, disk, c.original, "/", vfs.CloneSync)
	mustSucceed(t, err)
	faulty := errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsRead {
			return nil
		}
		steps++
		return inject(steps-1, op)
	}))
	err = convertOn(t, faulty, "/", c.original, c.from, c.to)
	return disk, steps, err
}

func (c conversionTrial) killAt(t *testing.T, at int) *vfs.MemFS {
	disk, _, _ := c.run(t, func(step int, _ errorfs.Op) error {
		if step >= at {
			return errors.New("the process is gone")
		}
		return nil
	})
	return disk
}

// wantStart starts a node on a copy of the disk. Before that, node.json must list every key that a file has.
func (c conversionTrial) wantStart(t *testing.T, disk vfs.FS, key, oldKey *atrest.Key) {
	t.Helper()
	dir := &datadir.Dir{Path: copyToRealDisk(t, disk)}
	identity, err := dir.ReadIdentity()
	mustSucceed(t, err)
	for _, id := range NeededDiskKeys(dir.Path) {
		if !slices.Contains(identity.DiskKeys, id) {
			t.Errorf("a file has key %s, and node.json lists %v", id, identity.DiskKeys)
		}
	}
	got, err := startWith(t.Context(), dir.Path, Config{DiskKey: key, OldDiskKey: oldKey})
	if err != nil || got != c.hash {
		t.Fatalf("got the hash %s, %v; want %s", got, err, c.hash)
	}
	if got := diskKeysInUse(dir.Path); !slices.Equal(got, []string{diskKeyName(key)}) {
		t.Errorf("got the keys %v, want only %s", got, diskKeyName(key))
	}
	// That list leaves out plain files.
	files, _ := filepath.Glob(filepath.Join(dir.Join(firstEngine), "*"))
	if len(files) == 0 {
		t.Error("the state has no files")
	}
	for _, path := range files {
		content, err := os.ReadFile(path)
		mustSucceed(t, err)
		if _, err := atrest.NewReader(bytes.NewReader(content), key); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func (c conversionTrial) interruptAt(t *testing.T, at int, random *rand.Rand) {
	t.Log("a power cut, after which the conversion is resumed or reversed")
	disk := c.killAt(t, at)
	cut := disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 40 * random.IntN(3), RNG: random})
	c.wantStart(t, cut, c.to, c.from)
	c.wantStart(t, cut, c.from, c.to)

	t.Log("a kill, a second attempt, and a power cut after the old key was destroyed")
	mustSucceed(t, convertOn(t, disk, "/", copyToRealDisk(t, disk), c.from, c.to))
	c.wantStart(t, disk.CrashClone(vfs.CrashCloneCfg{}), c.to, nil)

	t.Log("a full disk")
	disk, _, err := c.run(t, func(step int, op errorfs.Op) error {
		if step >= at && op.Kind != errorfs.OpRemove {
			return syscall.ENOSPC
		}
		return nil
	})
	wantRefusal(t, "a full disk", err, "free some disk space")
	if files := disk.String(); strings.Contains(files, ".partial") {
		t.Errorf("a partial file is left on the full disk:\n%s", files)
	}
	c.wantStart(t, disk, c.to, c.from)
}

func TestInterruptedConversion(t *testing.T) {
	if testing.Short() {
		t.Skip("it writes many data directories")
	}
	random := rand.New(rand.NewPCG(1, 2))
	for _, trial := range []conversionTrial{{to: keyA}, {from: keyA, to: keyB}, {from: keyB}} {
		trial.original, trial.hash = encryptedNode(t, trial.from)
		_, steps, err := trial.run(t, func(int, errorfs.Op) error { return nil })
		mustSucceed(t, err)
		for _, at := range random.Perm(steps)[:min(steps, *conversionFaults)] {
			name := fmt.Sprintf("%s to %s at step %d of %d", diskKeyName(trial.from), diskKeyName(trial.to), at, steps)
			t.Run(name, func(t *testing.T) { trial.interruptAt(t, at, random) })
		}
	}
}

// rotateHalfway cancels a start once the state has keyB, while the log still has keyA.
func rotateHalfway(t *testing.T, dir string) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := startWith(ctx, dir, Config{DiskKey: keyB, OldDiskKey: keyA, Converting: func() {
		if !slices.Contains(atrest.StateKeyIDs(filepath.Join(dir, firstEngine)), keyA.ID()) {
			cancel()
		}
	}})
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want the start cancelled", err)
	}
}

func fingerprintFiles(t *testing.T, dir string) map[string]string {
	files := make(map[string]string)
	mustSucceed(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		content, _ := os.ReadFile(path) // a directory has none
		files[path] = fmt.Sprint(info.ModTime(), sha256.Sum256(content))
		return err
	}))
	return files
}

func TestWrongDiskKeyChangesNothing(t *testing.T) {
	for name, test := range map[string]struct {
		isHalfway bool
		lost      []string
	}{
		"intact":                    {},
		"only node.json":            {lost: []string{"state", "log"}},
		"only the log":              {lost: []string{"node.json", "state", "lock"}},
		"only the state":            {lost: []string{"node.json", "log", "state/CURRENT"}},
		"no node.json":              {lost: []string{"node.json"}},
		"halfway":                   {isHalfway: true},
		"halfway without node.json": {isHalfway: true, lost: []string{"node.json"}},
	} {
		t.Run(name, func(t *testing.T) {
			dir, want := encryptedNode(t, keyA)
			wrong := []Config{{}, {DiskKey: keyB}, {DiskKey: keyB, OldDiskKey: keyC}, {OldDiskKey: keyC}}
			if test.isHalfway {
				rotateHalfway(t, dir)
				wrong = append(wrong, Config{DiskKey: keyA}, Config{DiskKey: keyC, OldDiskKey: keyA})
			}
			for _, name := range test.lost {
				mustSucceed(t, os.RemoveAll(filepath.Join(dir, name)))
			}
			before := fingerprintFiles(t, dir)
			for _, config := range wrong {
				_, err := startWith(t.Context(), dir, config)
				if !errors.Is(err, fault.Invalid) {
					t.Fatalf("got %v, want %v", err, fault.Invalid)
				}
				for _, key := range []*atrest.Key{keyA, config.DiskKey, config.OldDiskKey} {
					wantRefusal(t, "a wrong key", err, key.ID())
				}
			}
			if !maps.Equal(before, fingerprintFiles(t, dir)) {
				t.Error("the data directory has changed")
			}
			if len(test.lost) > 1 { // its data is incomplete
				return
			}
			if got, err := startWith(t.Context(), dir, Config{DiskKey: keyB, OldDiskKey: keyA}); err != nil || got != want {
				t.Errorf("with the right keys: got the hash %s, %v; want %s", got, err, want)
			}
		})
	}
}

// onWrite is a writer that only calls a function.
type onWrite func()

func (f onWrite) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}

func TestRestorePointOfAHalfConvertedNode(t *testing.T) {
	dir, _ := encryptedNode(t, keyA)
	rotateHalfway(t, dir)
	log := transferLog(t, 15)
	want, err := snapshotfile.Inspect(bytes.NewReader(backupAt(t, log)))
	mustSucceed(t, err)
	point := &RestorePoint{Index: 15, Backup: bytes.NewReader(backupAt(t, log[:10]))}
	before, scratch := fingerprintFiles(t, dir), t.TempDir()

	_, err = SnapshotDataDir(t.Context(), dir, scratch, "test", []*atrest.Key{keyB}, point, io.Discard)
	wantRefusal(t, "one of two keys", err, keyA.ID())

	// The temporary copy is complete when the snapshot begins.
	checkScratch := sync.OnceFunc(func() {
		for _, folder := range []string{datadir.EngineFolder, backupFolder, checkpointFolder} {
			found, _ := filepath.Glob(filepath.Join(scratch, "*", folder))
			if len(found) != 1 || len(atrest.StateKeyIDs(found[0])) == 0 {
				t.Errorf("got %v, want an encrypted %s", found, folder)
			}
		}
	})
	var snapshot bytes.Buffer
	_, err = SnapshotDataDir(t.Context(), dir, scratch, "test", []*atrest.Key{keyB, keyA}, point, io.MultiWriter(&snapshot, onWrite(checkScratch)))
	mustSucceed(t, err)
	extracted := filepath.Join(t.TempDir(), "state")
	got, err := snapshotfile.Extract(&snapshot, extracted)
	if err != nil || got.Hash != want.Hash || got.Node != "node1" {
		t.Errorf("got %+v, %v; want the hash %s from node1", got, err, want.Hash)
	}
	mustSucceed(t, tryState(t.Context(), extracted, nil, got, nil))
	if !maps.Equal(before, fingerprintFiles(t, dir)) {
		t.Error("the data directory has changed")
	}
}

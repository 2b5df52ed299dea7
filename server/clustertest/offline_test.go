//go:build !quick

package clustertest

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// fingerprintFiles describes everything below dir, by path.
func fingerprintFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := make(map[string]string)
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		content, _ := os.ReadFile(path) // a directory has none
		files[path] = fmt.Sprintf("%s %s %x", info.Mode(), info.ModTime(), sha256.Sum256(content))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// saveOffline also checks that the directory is unchanged, and that no temporary file is left.
func saveOffline(t *testing.T, dir string) ([]byte, server.DataDirReport, error) {
	t.Helper()
	before, temp := fingerprintFiles(t, dir), t.TempDir()
	var snapshot bytes.Buffer
	report, err := server.SnapshotDataDir(t.Context(), dir, temp, &snapshot)
	if diff := cmp.Diff(before, fingerprintFiles(t, dir)); diff != "" {
		t.Errorf("the data directory has changed (-before +after):\n%s", diff)
	}
	if left, _ := os.ReadDir(temp); len(left) > 0 {
		t.Errorf("got the temporary files %v, want none", left)
	}
	return snapshot.Bytes(), report, err
}

// copyDataDir of an idle node gives what a crash would leave.
func copyDataDir(t *testing.T, from, to string) string {
	t.Helper()
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
	return to
}

func TestOfflineSnapshotHasTheWholeLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		c := cluster.Dial()
		k := fill(t, c)
		wait(t, 3*time.Second) // the nodes save each other's addresses
		want, hash := contentsOf(t, c, savedAccounts...), wantEqualHashes(t, c, 3)
		if _, err := server.SnapshotDataDir(t.Context(), cluster.DataDir("node2"), t.TempDir(), io.Discard); !errors.Is(err, fault.Conflict) {
			t.Errorf("a running node: got %v, want a conflict", err)
		}
		synctest.Wait()
		crashed := copyDataDir(t, cluster.DataDir("node2"), t.TempDir())
		for name, content := range map[string]string{"committed": "", "incomplete": "", "quarantine": "a reason"} {
			if err := os.WriteFile(filepath.Join(crashed, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}

		snapshot, report, err := saveOffline(t, crashed)
		if err != nil {
			t.Fatal(err)
		}
		manifest := inspect(t, snapshot)
		if manifest.Hash != hash || manifest.Node != "node2" || !slices.Contains(manifest.Addresses, servertest.Address("node1")) {
			t.Errorf("got %+v, want node2 with the hash %s and the members' addresses", manifest, hash)
		}
		if report.LastIndex != manifest.Index || report.LastTerm != manifest.Term || report.Unconfirmed < 20 {
			t.Errorf("got %+v, want term %d, index %d and all payments unconfirmed", report, manifest.Term, manifest.Index)
		}
		if !report.Incomplete || report.Quarantine != "a reason" {
			t.Errorf("got %+v, want it incomplete and in quarantine", report)
		}
		restoreAnew(t, snapshot, k, want, "rebuilt")
	})
}

// TestOfflineSnapshotAfterARestore: the node's state came from the leader, and its log begins after it.
func TestOfflineSnapshotAfterARestore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		if _, err := restore(t.Context(), c, leaderOf(t, c), save(t, c, "node1")); err != nil {
			t.Fatal(err)
		}
		if _, err := pay(t.Context(), c, "t1", "/account/a", "1.00"); err != nil {
			t.Fatal(err)
		}
		wait(t, 3*time.Second)
		hash := wantEqualHashes(t, c, 3)
		synctest.Wait()
		for _, id := range cluster.IDs() {
			snapshot, report, err := saveOffline(t, copyDataDir(t, cluster.DataDir(id), t.TempDir()))
			if err != nil {
				t.Fatal(err)
			}
			if got := inspect(t, snapshot).Hash; got != hash || report.Incomplete {
				t.Errorf("%s: got the hash %s and %+v, want %s and a complete directory", id, got, report, hash)
			}
		}
	})
}

func TestOfflineSnapshotLeavesOutErasedRecords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		c := cluster.Dial()
		cluster.Make("/user/ada")
		save(t, c, "node1") // flushes the name to a table
		tables, _ := filepath.Glob(filepath.Join(cluster.DataDir("node1"), "state/*/db/*.sst"))
		withName, err := os.ReadFile(slices.Max(tables))
		if err != nil {
			t.Fatal(err)
		}
		preview, err := c.People.PreviewErasure(t.Context(), &pb.PreviewErasureRequest{User: "ada"})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.People.Erase(t.Context(), &pb.ErasePersonRequest{Id: preview.Subject.Id}); err != nil {
			t.Fatal(err)
		}
		wait(t, 10*time.Second)
		cluster.StopNode("node1")
		snapshot, _, err := saveOffline(t, cluster.DataDir("node1"))
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(snapshot, withName) {
			t.Error("the snapshot has a table from before the erasure")
		}
	})
}

func TestOfflineSnapshotRefusesDamage(t *testing.T) {
	t.Parallel()
	intact := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		c := cluster.Dial()
		if _, err := restore(t.Context(), c, "node1", save(t, c, "node1")); err != nil { // cuts the log
			t.Fatal(err)
		}
		fill(t, c)
		cluster.StopNode("node1")
		copyDataDir(t, cluster.DataDir("node1"), intact)
	})
	flip := func(path string) error {
		content, err := os.ReadFile(path)
		if err != nil || len(content) == 0 {
			return err
		}
		content[0] ^= 1
		return os.WriteFile(path, content, 0o600)
	}
	for _, test := range []struct {
		files  string
		damage func(path string) error
		want   string
	}{
		{"*", os.RemoveAll, "is empty"},
		{"node.json", os.RemoveAll, "is not a data directory"},
		{"node.json", flip, "node.json is damaged"},
		{"log", os.RemoveAll, "the log is missing"},
		{"log/*", os.RemoveAll, "damaged"},
		{"log/[0-9]*", os.RemoveAll, "damaged"},
		{"log/[0-9]*", flip, "damaged"},
		{"state", os.RemoveAll, "CURRENT is missing"},
		{"state/CURRENT", flip, "damaged"},
		{"state/*/db/*", os.RemoveAll, "the state up to entry"},
		{"state/*/db/*.sst", os.RemoveAll, "corrupt"},
		{"state/*/db/*.sst", flip, "corrupt"},
	} {
		dir := copyDataDir(t, intact, t.TempDir())
		paths, _ := filepath.Glob(filepath.Join(dir, test.files))
		for _, path := range paths {
			if err := test.damage(path); err != nil {
				t.Fatal(err)
			}
		}
		snapshot, _, err := saveOffline(t, dir)
		if err == nil || !strings.Contains(err.Error(), test.want) || len(snapshot) > 0 {
			t.Errorf("damage to %s: got %d bytes and %v, want none and %q", test.files, len(snapshot), err, test.want)
		}
	}
}

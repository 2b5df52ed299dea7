//go:build !quick

package clustertest

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/store/atrest/atresttest"
)

// TestStatesMoveBetweenDiskKeys lets each voter send its state to all other nodes, by restoring a backup.
func TestStatesMoveBetweenDiskKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		keys := map[string]*server.DiskKey{"node1": atresttest.Key('1'), "node2": atresttest.Key('2'), "node3": nil, standbyID: atresttest.Key('4')}
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			servertest.ShortLog(c)
			c.DiskKey, c.Standby, c.JoinUnencrypted = keys[c.Node], c.Node == standbyID, true
		}})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		payUntilCompacted(t, c, "a")
		cluster.StartNode(standbyID)
		waitFor(t, c, hasSuffrage(standbyID, "standby"))
		backup := save(t, c, "node2")
		for _, sender := range cluster.IDs() {
			if leaderOf(t, c) != sender {
				if _, err := c.Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{Id: sender}); err != nil {
					t.Fatal(err)
				}
			}
			waitFor(t, c, func(s *pb.StatusResponse) bool { return s.Leader == sender })
			if _, err := restoreWith(t.Context(), c, sender, backup, &pb.SnapshotChunk{Unencrypted: true}); err != nil {
				t.Fatal(err)
			}
			payUntilCompacted(t, c, sender)
			wantEqualHashes(t, c, 4)
		}
		for id, key := range keys {
			cluster.StopNode(id)
			if got := strings.Join(server.NeededDiskKeys(cluster.DataDir(id)), " "); got != key.ID() {
				t.Errorf("%s: got the keys %q, want %q", id, got, key.ID())
			}
			identity, err := os.ReadFile(filepath.Join(cluster.DataDir(id), "node.json"))
			if err != nil || bytes.Contains(identity, []byte("encrypted")) != (key != nil) {
				t.Errorf("%s: got %s, %v; want the fence only with a key", id, identity, err)
			}
			cluster.StartNode(id)
			cluster.WaitReady(id)
		}
		if got := credits(t, c, client.Latest, "/account/a"); got != "160.00" {
			t.Errorf("got %s, want 160.00", got)
		}
	})
}

func TestRestorePointAcrossARotation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var key, oldKey *server.DiskKey
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			servertest.ShortLog(c)
			c.DiskKey, c.OldDiskKey, c.Limits.KeepLog = key, oldKey, time.Hour
		}})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		backup := save(t, c, "node1")
		hashes := make(map[time.Time]string)
		for _, next := range []*server.DiskKey{atresttest.Key('a'), atresttest.Key('b'), atresttest.Key('c')} {
			payUntilCompacted(t, c, next.ID())
			hash := wantEqualHashes(t, c, 1)
			cluster.StopNode("node1")
			wait(t, time.Second)
			hashes[time.Now()] = hash
			key, oldKey = next, key
			cluster.StartNode("node1")
			cluster.WaitReady("node1")
		}
		payUntilCompacted(t, c, "last")
		cluster.StopNode("node1")
		for before, want := range hashes {
			var snapshot bytes.Buffer
			point := &server.RestorePoint{Before: before, Backup: bytes.NewReader(backup)}
			_, err := server.SnapshotEncryptedDataDir(t.Context(), cluster.DataDir("node1"), t.TempDir(), []*server.DiskKey{key}, point, &snapshot)
			if err != nil {
				t.Fatal(err)
			}
			if got := inspect(t, snapshot.Bytes()).Hash; got != want {
				t.Errorf("before %s: got the hash %s, want %s", before, got, want)
			}
		}
	})
}

// startWithKeys starts a cluster in which only the named nodes are encrypted, on purpose.
func startWithKeys(t *testing.T, encrypted ...string) *servertest.Cluster {
	return servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
		c.JoinUnencrypted = true
		if slices.Contains(encrypted, c.Node) {
			c.DiskKey = atresttest.Key('1')
		}
	}})
}

func TestEncryptedSnapshotRequiresAKeyOnEveryNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ok, ctx := succeeds(t), t.Context()
		cluster := startWithKeys(t, "node1", "node2")
		c := cluster.Dial()
		seed(t, c, "/account/a")
		ofEncrypted, ofPlain := save(t, c, "node1"), save(t, c, "node3")
		for _, leader := range []string{"node3", "node1"} {
			if leaderOf(t, c) != leader {
				ok(c.Cluster.TransferLeader(ctx, &pb.TransferLeaderRequest{Id: leader}))
			}
			waitFor(t, c, func(s *pb.StatusResponse) bool { return s.Leader == leader })
			// The manifest alone leads to the refusal, so nothing is stored first.
			_, restoreErr := restore(ctx, c, leader, ofEncrypted[:4096])
			_, previewErr := previewRestore(ctx, c, leader, ofEncrypted[:4096], &pb.SnapshotChunk{})
			for _, err := range []error{restoreErr, previewErr} {
				if !errors.Is(err, fault.Conflict) || !strings.Contains(err.Error(), "there is none on node3:") {
					t.Errorf("%s: got %v, want a conflict that names node3", leader, err)
				}
			}
			wantNoTemporaryFiles(t, cluster, leader)
		}
		ok(restore(ctx, c, "node1", ofPlain))
		cluster.StopNode("node3")
		ok(restore(ctx, c, "node1", ofEncrypted))
	})
}

func TestEmptyNodeJoinsEncryptedNodes(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		othersKey, ownKey *server.DiskKey
		joinUnencrypted   bool
		keepsData         bool
		isRefused         bool
	}{
		"a forgotten key":               {othersKey: atresttest.Key('1'), isRefused: true},
		"with its own key":              {othersKey: atresttest.Key('1'), ownKey: atresttest.Key('2')},
		"in plain text on purpose":      {othersKey: atresttest.Key('1'), joinUnencrypted: true},
		"the first encrypted node":      {ownKey: atresttest.Key('2')},
		"the last node to be encrypted": {othersKey: atresttest.Key('1'), keepsData: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stopped, isFormed := make(chan error, 1), false
				cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
					switch {
					case c.Node != "node3":
						c.DiskKey = test.othersKey
					case !isFormed:
						c.JoinUnencrypted = true
					default:
						c.DiskKey, c.JoinUnencrypted = test.ownKey, test.joinUnencrypted
						c.Fatal = func(err error) {
							stopped <- err
							runtime.Goexit()
						}
					}
				}})
				c := cluster.Dial()
				seed(t, c, "/account/a")
				cluster.StopNode("node3")
				if !test.keepsData {
					cluster.Wipe("node3")
				}
				isFormed = true
				cluster.StartNode("node3")
				if !test.isRefused {
					cluster.WaitReady("node3")
					return
				}
				if err := <-stopped; !errors.Is(err, fault.Denied) || !strings.Contains(err.Error(), "node3 has no disk key") {
					t.Errorf("got %v, want a refusal that names the key", err)
				}
			})
		})
	}
}

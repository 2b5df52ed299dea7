package cluster

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/command/cluster/backup"
	"acquired/jepsen/programtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// ext4Disks is a directory in which each node has an ext4 file system on a loop device.
type ext4Disks struct{ testFolder }

const ext4DiskBytes = 64 << 20

func withExt4Disks(t *testing.T, run func(*testing.T, ext4Disks)) {
	if os.Geteuid() != 0 {
		t.Skip("requires root")
	}
	programtest.Need(t, "mkfs.ext4")
	// The kernel releases the loop devices together with the namespace.
	withOwnMounts(t, &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}, func(t *testing.T, dir string) {
		disks := ext4Disks{testFolder{t, dir}}
		for _, id := range threeNodes {
			disks.mount(id)
		}
		run(t, disks)
	})
}

func (d ext4Disks) mount(id string) {
	dir := filepath.Join(d.dir, id)
	image := dir + ".img"
	d.check(errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(image, nil, 0o600), os.Truncate(image, ext4DiskBytes)))
	if output, err := exec.Command("mkfs.ext4", "-q", "-b", "4096", image).CombinedOutput(); err != nil {
		d.t.Fatalf("mkfs.ext4: %v: %s", err, output)
	}
	if output, err := exec.Command("mount", "-o", "loop", image, dir).CombinedOutput(); err != nil {
		d.t.Skipf("requires loop devices: %v: %s", err, output)
	}
}

// fill takes every block of the disks, including those that are reserved for root.
func (d ext4Disks) fill() {
	for _, id := range threeNodes {
		junk, err := os.OpenFile(filepath.Join(d.dir, id, "junk"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
		d.check(err)
		block := make([]byte, 4096)
		for err == nil {
			_, err = junk.Write(block)
		}
		if !errors.Is(err, syscall.ENOSPC) {
			d.t.Fatalf("fill the disk of %s: got %v, want %v", id, err, syscall.ENOSPC)
		}
		d.check(errors.Join(junk.Sync(), junk.Close()))
	}
}

func (d ext4Disks) empty() {
	for _, id := range threeNodes {
		d.check(os.Remove(filepath.Join(d.dir, id, "junk")))
	}
}

// waitCounter is a log that counts how often a node has begun to wait for space.
type waitCounter struct{ atomic.Int32 }

func (w *waitCounter) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "writes of the state wait for space") {
		w.Add(1)
	}
	return len(line), nil
}

// TestNodesOutlastFullExt4Disks fills all disks, and has the logs compacted meanwhile. A node that exits fails the test.
func TestNodesOutlastFullExt4Disks(t *testing.T) {
	withExt4Disks(t, func(t *testing.T, disks ext4Disks) {
		const leaves = 300
		leaf := func(i int) string { return fmt.Sprint("/data/", i) }
		diskKey, err := server.ParseDiskKey([]byte(strings.Repeat("ab", 32)))
		disks.check(err)
		waits := map[string]*waitCounter{"node1": {}, "node2": {}, "node3": {}}
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			servertest.ShortLog(c)
			c.DataDir = filepath.Join(disks.dir, c.Node, "data")
			c.Limits.MinFreeBytes = 8 << 20
			c.Log = slog.New(slog.NewTextHandler(io.MultiWriter(waits[c.Node], t.Output()), &slog.HandlerOptions{Level: slog.LevelWarn}))
			c.JoinUnencrypted = c.Node != "node2"
			if c.Node == "node2" {
				c.DiskKey = diskKey
			}
		}})
		var creations []*pb.Change
		for i := range leaves {
			creations = append(creations, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: leaf(i), Parents: true}}})
		}
		cluster.Change(creations...)
		latest := client.WithRead(t.Context(), client.Latest)
		wantRemoved := func(path string, nodes ...string) {
			t.Helper()
			for _, id := range nodes {
				if _, err := cluster.Dial(id).Acl.Describe(latest, &pb.DescribeRequest{Path: path}); !errors.Is(err, fault.NotFound) {
					t.Fatalf("latest read of %s at %s: got %v, want that it is not found", path, id, err)
				}
			}
		}
		// Deletions are allowed on a full disk, and so many of them make Raft compact the log.
		removed := 0
		removeUntilAllWait := func(times int32) {
			t.Helper()
			disks.fill()
			for range 100 {
				cluster.Change(servertest.Remove(leaf(removed)))
				removed++
			}
			time.Sleep(20 * time.Second) // virtual: Raft tries several times
			for id, counter := range waits {
				if got := counter.Load(); got < times {
					t.Fatalf("%s has waited for space %d times, want %d", id, got, times)
				}
			}
		}

		removeUntilAllWait(1)
		wantRemoved(leaf(removed-1), threeNodes...)
		_, err = cluster.Operator().Acl.Change(t.Context(), &pb.ChangeRequest{Changes: creations[:1]})
		if backup.LowDiskNode(err) == "" {
			t.Errorf("a write that adds data: got %v, want a refusal for low disk space", err)
		}
		if err := backup.Copy(t.Context(), cluster.Operator().Cluster, io.Discard); backup.LowDiskNode(err) == "" {
			t.Errorf("a backup: got %v, want a refusal for low disk space", err)
		}

		t.Log("an election on full disks")
		_, err = cluster.Operator().Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{})
		disks.check(err)
		cluster.Change(servertest.Remove(leaf(leaves - 1)))
		wantRemoved(leaf(leaves-1), threeNodes...)

		t.Log("writes resume without a restart")
		disks.empty()
		time.Sleep(5 * time.Second)
		cluster.Make("/data/after")
		disks.check(backup.Copy(t.Context(), cluster.Operator().Cluster, io.Discard))

		t.Log("nodes stop while they wait, and lose nothing")
		removeUntilAllWait(2)
		for _, id := range threeNodes {
			cluster.StopNode(id)
		}
		disks.empty()
		for _, id := range threeNodes {
			cluster.StartNode(id)
		}
		for _, id := range threeNodes {
			cluster.WaitReady(id)
		}
		wantRemoved(leaf(removed-1), threeNodes...)
		hashes, err := cluster.Dial(threeNodes...).Cluster.Hash(latest, &pb.HashRequest{})
		disks.check(err)
		disks.check(verifyHashes(hashes))
	})
}

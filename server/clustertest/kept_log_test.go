//go:build !quick

package clustertest

import (
	"bytes"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

// startKeepingLog starts three nodes that compact their logs early. Only node2 keeps its log.
func startKeepingLog(t *testing.T, keep time.Duration, size uint64) (*servertest.Cluster, *client.Client) {
	cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
		servertest.ShortLog(c)
		if c.Node == "node2" {
			c.Limits.KeepLog, c.Limits.KeepLogBytes = keep, size
		}
	}})
	c := cluster.Dial()
	seed(t, c, "/account/a")
	return cluster, c
}

// payUntilCompacted writes more entries than ShortLog keeps.
func payUntilCompacted(t *testing.T, c *client.Client, prefix string) {
	t.Helper()
	for i := range 80 {
		if _, err := pay(t.Context(), c, fmt.Sprint(prefix, i), "/account/a", "1.00"); err != nil {
			t.Fatal(err)
		}
	}
	wait(t, 4*time.Second)
}

func examineKeeper(t *testing.T, cluster *servertest.Cluster) (res *pb.DoctorResponse, reachesBackup bool) {
	t.Helper()
	node := pb.NewClusterClient(cluster.Operator().Node(servertest.Address("node2")))
	res, err := node.Doctor(t.Context(), &pb.DoctorRequest{})
	if err != nil {
		t.Fatal(err)
	}
	return res, res.KeptLog.BackupIndex > 0 && res.KeptLog.FirstIndex <= res.KeptLog.BackupIndex+1
}

// saveAt stops a node while it saves the state from before a time.
func saveAt(t *testing.T, cluster *servertest.Cluster, node string, backup []byte, before time.Time) ([]byte, error) {
	t.Helper()
	cluster.StopNode(node)
	dir := cluster.DataDir(node)
	files := fingerprintFiles(t, dir)
	var snapshot bytes.Buffer
	_, err := server.SnapshotDataDirAt(t.Context(), dir, t.TempDir(), server.RestorePoint{Before: before, Backup: bytes.NewReader(backup)}, &snapshot)
	if !maps.Equal(files, fingerprintFiles(t, dir)) {
		t.Error("the data directory has changed")
	}
	cluster.StartNode(node)
	cluster.WaitReady(node)
	return snapshot.Bytes(), err
}

func TestKeptLogUndoesAMistake(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, c := startKeepingLog(t, time.Hour, 0)
		backup := save(t, c, "node1")
		payUntilCompacted(t, c, "good")
		cluster.StopNode("node2")
		cluster.StartNode("node2")
		cluster.WaitReady("node2")
		want := wantEqualHashes(t, c, 3)
		wait(t, time.Second)
		mistake := time.Now()
		payUntilCompacted(t, c, "bad")

		if _, err := saveAt(t, cluster, "node3", backup, mistake); err == nil || !strings.Contains(err.Error(), "gap") {
			t.Errorf("a node with a short log: got %v, want a gap", err)
		}
		point, err := saveAt(t, cluster, "node2", backup, mistake)
		if err != nil {
			t.Fatal(err)
		}
		if got := inspect(t, point).Hash; got != want {
			t.Errorf("got the hash %s, want %s", got, want)
		}
		restored, err := restore(t.Context(), c, leaderOf(t, c), point)
		if err != nil || restored.Rebuild {
			t.Fatalf("got %v, %v; want a restore that is no rebuild", restored, err)
		}
		if got := credits(t, c, client.Latest, "/account/a"); got != "80.00" {
			t.Errorf("got %s, want 80.00", got)
		}
		payUntilCompacted(t, c, "later")
		wantEqualHashes(t, c, 3)
		if _, err := saveAt(t, cluster, "node2", backup, mistake); err == nil || !strings.Contains(err.Error(), "was restored at") {
			t.Errorf("after the restore: got %v, want a refusal that names it", err)
		}
	})
}

func TestKeptLogExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, c := startKeepingLog(t, 30*time.Second, 0)
		save(t, c, "node1")
		payUntilCompacted(t, c, "a")
		wait(t, 20*time.Second)
		payUntilCompacted(t, c, "b")
		if res, reaches := examineKeeper(t, cluster); !reaches {
			t.Errorf("within the time: got %v, want the log to reach the backup", res.KeptLog)
		}
		wait(t, 10*time.Second)
		payUntilCompacted(t, c, "c")
		res, _ := examineKeeper(t, cluster)
		if expired := res.KeptLog.FirstIndex - res.KeptLog.BackupIndex - 1; expired < 80 || expired > 90 {
			t.Errorf("after the time: got %v, want only the first 80 payments deleted", res.KeptLog)
		}
	})
}

func TestKeptLogStaysWithinItsSize(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const limit = 600 << 10 // the first file has 256 KiB, and the second 512
		cluster, c := startKeepingLog(t, time.Hour, limit)
		cluster.Make("/data/notes")
		save(t, c, "node1")
		for i := range 120 {
			cluster.Change(servertest.Text("/data/notes", fmt.Sprint("note", i), strings.Repeat("x", 3000)))
		}
		payUntilCompacted(t, c, "a")
		res, reaches := examineKeeper(t, cluster)
		if reaches || res.LogBytes > limit || res.KeptLog.FirstIndex > res.KeptLog.BackupIndex+120 {
			t.Errorf("got %d bytes and %v, want only the first file deleted", res.LogBytes, res.KeptLog)
		}
	})
}

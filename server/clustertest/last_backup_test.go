//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

func TestOnlyCompleteBackupsCount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, c := startKeepingLog(t, time.Hour, 0)
		wantLast := func(when string, want uint64) {
			t.Helper()
			wantEqualHashes(t, c, 3)
			if res, _ := examineKeeper(t, cluster); res.KeptLog.BackupIndex != want {
				t.Errorf("%s: got the backup at index %d, want %d", when, res.KeptLog.BackupIndex, want)
			}
		}
		abandonBackup := func() {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			stream, err := c.Cluster.SaveSnapshot(ctx, &pb.SaveSnapshotRequest{WillConfirm: true})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := stream.Recv(); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		abandonBackup()
		wantLast("after a failure", 0)
		sent := inspect(t, save(t, c, "node3")).Index
		wantLast("after a backup by an older client", sent)
		abandonBackup()
		wantLast("after another failure", sent)

		for _, index := range []uint64{sent + 2, sent + 2, sent} {
			if _, err := c.Cluster.ConfirmBackup(t.Context(), &pb.ConfirmBackupRequest{SnapshotIndex: index}); err != nil {
				t.Fatal(err)
			}
			wantLast("after a confirmation", sent+2)
		}
		for _, index := range []uint64{0, 1 << 40} {
			if _, err := c.Cluster.ConfirmBackup(t.Context(), &pb.ConfirmBackupRequest{SnapshotIndex: index}); !errors.Is(err, fault.Invalid) {
				t.Errorf("index %d: got %v, want invalid", index, err)
			}
		}
		wantLast("after refusals", sent+2)
	})
}

func TestLogMissesBackupMetric(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			withHTTP(c)
			servertest.ShortLog(c)
			if c.Node == "node2" {
				c.Limits.KeepLog = time.Hour
			}
		}})
		c := cluster.Dial()
		seed(t, c, "/account/a")
		const misses = "acquired_log_misses_backup"
		wantMetric := func(when, name string, want [3]float64) {
			t.Helper()
			wantEqualHashes(t, c, 3)
			var got [3]float64
			for i, node := range cluster.IDs() {
				got[i] = metric(t, cluster, node, name)
			}
			if got != want {
				t.Errorf("%s: got %s %v, want %v", when, name, got, want)
			}
		}
		wantMetric("at the start", "acquired_keep_log_seconds", [3]float64{0, 3600, 0})
		payUntilCompacted(t, c, "a")
		wantMetric("without a backup", misses, [3]float64{0, 0, 0})
		backup := save(t, c, "node1")
		payUntilCompacted(t, c, "b")
		wantMetric("after compaction", misses, [3]float64{1, 0, 1})
		if _, err := restore(t.Context(), c, leaderOf(t, c), backup); err != nil {
			t.Fatal(err)
		}
		wantMetric("after a restore", misses, [3]float64{1, 1, 1})
		save(t, c, "node1")
		wantMetric("after the next backup", misses, [3]float64{0, 0, 0})
	})
}

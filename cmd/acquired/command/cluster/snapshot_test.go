package cluster

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// beforeSave calls a function when a snapshot is requested.
type beforeSave struct {
	pb.ClusterClient
	call func()
}

func (b beforeSave) SaveSnapshot(ctx context.Context, req *pb.SaveSnapshotRequest, options ...grpc.CallOption) (pb.Cluster_SaveSnapshotClient, error) {
	b.call()
	return b.ClusterClient.SaveSnapshot(ctx, req, options...)
}

func TestOverlappingSavesToOneFile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		api, dir := servertest.Start(t, servertest.Options{Nodes: 1}).Operator().Cluster, t.TempDir()
		path := filepath.Join(dir, "backup.tar")
		if err := os.WriteFile(path+".partial-1", nil, 0o600); err != nil { // left by a save that was killed
			t.Fatal(err)
		}
		interrupted, cancel := context.WithCancel(t.Context())
		cancel()
		_, err := saveSnapshot(t.Context(), beforeSave{api, func() { _, _ = saveSnapshot(interrupted, api, path) }}, path)
		if err == nil {
			_, err = inspectSnapshot(path, "")
		}
		if left, _ := os.ReadDir(dir); err != nil || len(left) != 1 {
			t.Errorf("got %v and the files %v, want only the backup", err, left)
		}
	})
}

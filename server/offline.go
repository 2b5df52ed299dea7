package server

import (
	"context"
	"io"

	"acquired/proto/fault"
	"acquired/server/shared/release"
	"acquired/server/store"
)

// DataDirReport describes the data directory that SnapshotDataDir has saved.
type DataDirReport = store.DataDirReport

// SnapshotDataDir writes a snapshot of everything in the data directory of a stopped node, including the log entries
// that the node did not know to be committed. It requires no keys, and refuses an encrypted directory: see
// SnapshotEncryptedDataDir.
//
// It locks dir, and never changes it. The log is replayed into a copy, which is verified before anything is written.
// That copy is made in tempDir, which should be outside dir; "" means os.TempDir.
//
// Corruption and I/O failures are returned as errors. If one occurs inside the storage engine, the engine's goroutines
// and open files remain until the process exits.
func SnapshotDataDir(ctx context.Context, dir, tempDir string, to io.Writer) (DataDirReport, error) {
	return SnapshotEncryptedDataDir(ctx, dir, tempDir, nil, nil, to)
}

// RestorePoint selects an earlier state for SnapshotDataDirAt.
type RestorePoint = store.RestorePoint

// SnapshotDataDirAt is like SnapshotDataDir, but writes the state that the cluster had at a committed point of the
// node's log. It fails unless replaying the log on the point's backup reproduces the node's own state.
func SnapshotDataDirAt(ctx context.Context, dir, tempDir string, point RestorePoint, to io.Writer) (DataDirReport, error) {
	return SnapshotEncryptedDataDir(ctx, dir, tempDir, nil, &point, to)
}

// SnapshotEncryptedDataDir is SnapshotDataDirAt, or SnapshotDataDir if point is nil, for a directory that
// may be encrypted. The keys must include its NeededDiskKeys. The copy in tempDir is then encrypted too,
// but the snapshot is not.
func SnapshotEncryptedDataDir(ctx context.Context, dir, tempDir string, keys []*DiskKey, point *RestorePoint, to io.Writer) (DataDirReport, error) {
	if point != nil && (point.Index == 0) == point.Before.IsZero() {
		return DataDirReport{}, fault.Invalid.New("a restore point requires either an index or a time")
	}
	return store.SnapshotDataDir(ctx, dir, tempDir, release.Version(), keys, point, to)
}

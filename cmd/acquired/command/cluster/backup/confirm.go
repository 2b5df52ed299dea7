package backup

import (
	"context"
	"fmt"
	"io"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// confirmTimeout is short, because a cluster without a leader can be backed up but cannot record the confirmation.
const confirmTimeout = 5 * time.Second

// CopyUnconfirmed is like Copy, but the cluster does not count the backup as complete until the caller has stored it
// and called Confirm. It returns the snapshot's log index.
func CopyUnconfirmed(ctx context.Context, api pb.ClusterClient, to io.Writer) (index uint64, err error) {
	return copySnapshot(ctx, api, &pb.SaveSnapshotRequest{WillConfirm: true}, to)
}

// Confirm tells the cluster that the snapshot with this index is stored. The backup is good even after an
// error, so treat that as a warning. A cluster below format 8 needs no confirmation.
func Confirm(ctx context.Context, api pb.ClusterClient, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	_, err := api.ConfirmBackup(ctx, &pb.ConfirmBackupRequest{SnapshotIndex: index})
	if err != nil && !fault.IsUnsupported(err) {
		return fmt.Errorf("the backup is complete, but cluster doctor may not count it: %w", err)
	}
	return nil
}

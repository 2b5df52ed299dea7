package server

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"google.golang.org/grpc"

	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

// snapshotChunk is the maximum number of snapshot bytes in one gRPC message.
const snapshotChunk = 256 << 10

// mayBackUp returns an error unless the caller has the Admin or the Backup permission on /.
func (s *clusterService) mayBackUp(ctx context.Context) error {
	err := s.mayAdminister(ctx)
	if err == nil {
		return nil
	}
	if _, backupErr := rpc.ReadLocal(ctx, s.node.rpc, system.BackUp, &pb.StatusRequest{}); backupErr == nil {
		return nil
	}
	if errors.Is(err, fault.Denied) {
		return fault.In("a backup requires Backup or Admin on /", err)
	}
	return err
}

// SaveSnapshot streams a backup of this node's state to the caller.
func (s *clusterService) SaveSnapshot(req *pb.SaveSnapshotRequest, stream grpc.ServerStreamingServer[pb.SnapshotChunk]) error {
	ctx := stream.Context()
	if err := s.node.store.WaitFresh(ctx); err != nil { // first, so that the permission is as fresh as the backup
		return err
	}
	if err := s.mayBackUp(ctx); err != nil {
		return err
	}
	if err := s.node.store.CheckRoomForSnapshot(); err != nil { // before the audit line, which needs space too
		return err
	}
	canWrite := s.auditBackup(ctx)
	index := s.node.store.Position().Index // the snapshot includes at least this log index
	// `cluster backup` gives up on a silent node, so empty chunks are sent while the snapshot is being prepared.
	keepAlive := func() error { return stream.Send(&pb.SnapshotChunk{}) }
	state, _, err := s.node.store.OpenBackup(ctx, keepAlive)
	if err != nil {
		return err
	}
	defer state.Close()
	s.node.log.LogAttrs(ctx, slog.LevelInfo, "sending a backup", slog.String("caller", string(call.Of(ctx).Caller.Principal)), slog.String("source", call.Source(ctx)))
	buffer := make([]byte, snapshotChunk)
	for {
		read, err := io.ReadFull(state, buffer)
		if read > 0 {
			if err := stream.Send(&pb.SnapshotChunk{Data: buffer[:read]}); err != nil {
				return err
			}
		}
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			// A client that sets WillConfirm calls ConfirmBackup once it has stored the backup. For other clients, the
			// backup counts as complete once it is sent.
			if canWrite && !req.WillConfirm {
				s.node.recordSentBackup(ctx, index)
			}
			return nil
		case err != nil:
			return err
		}
	}
}

// backupAuditTimeout is how long a backup waits for its audit line.
const backupAuditTimeout = 5 * time.Second

// auditBackup records the backup in the audit log, and reports whether it did. It waits until this node has applied the
// record, so that the backup includes it. A failure is only logged, because a cluster that cannot write needs a backup
// all the more.
func (s *clusterService) auditBackup(ctx context.Context) (written bool) {
	if s.node.store.Position().Format < system.RecordBackup.Since {
		return false
	}
	req := &statev1.RecordBackupRequest{Principal: string(call.Of(ctx).Caller.Principal), Address: call.Source(ctx), Node: s.node.config.Node}
	ctx, cancel := context.WithTimeout(ctx, backupAuditTimeout)
	defer cancel()
	if err := s.node.store.ForwardSystem(ctx, system.RecordBackup.Name, req); err != nil {
		s.node.log.LogAttrs(ctx, slog.LevelWarn, "the backup has no audit line", slog.String("caller", req.Principal), slog.Any("error", err))
		return false
	}
	// The view is not needed: opening it waits until this node has applied the audit line.
	if v, err := s.node.rpc.LatestView(ctx, call.Of(ctx).Caller); err == nil {
		v.Close()
	}
	return true
}

package rpc

import (
	"context"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/transport/call"
)

// accessReads are the reads that programs use to decide whether to grant someone access. A node that is cut off
// from the cluster refuses them, because it might have missed a revocation. Calls that always use LatestView need
// no entry, and streams call CheckAccessStream instead.
var accessReads = map[string]bool{
	pb.Acl_Check_FullMethodName:        true,
	pb.Acl_CheckMany_FullMethodName:    true,
	pb.Acl_Capabilities_FullMethodName: true,
	pb.Acl_Explain_FullMethodName:      true,
	pb.Acl_WhoCan_FullMethodName:       true,
	pb.Acl_WhatCan_FullMethodName:      true,
	pb.Identity_Inspect_FullMethodName: true,
	pb.Identity_Whoami_FullMethodName:  true,
	pb.Project_May_FullMethodName:      true,
	pb.Project_RolesOf_FullMethodName:  true,
}

// staleStreamPause delays the end of a stream on a stale node. Watchers reopen their stream at once,
// and would spin while no node has a quorum.
const staleStreamPause = 500 * time.Millisecond

// checkAccessFreshness refuses an access read if the node's state may be old, unless the caller accepts any state.
func (s *Server) checkAccessFreshness(ctx context.Context) error {
	if call.Of(ctx).Consistency == call.ReadAny {
		return nil
	}
	return s.store.CheckRecent(ctx)
}

// CheckAccessStream is like CheckStream, for a stream of permissions. It also fails if the node is cut off from
// the cluster.
func (s *Server) CheckAccessStream(ctx context.Context) error {
	if err := s.CheckStream(ctx); err != nil {
		return err
	}
	return pauseIfRefused(ctx, s.checkAccessFreshness(ctx))
}

// WaitFreshInStream is WaitFresh for a stream that its caller reopens whenever it ends.
func (s *Server) WaitFreshInStream(ctx context.Context) error {
	return pauseIfRefused(ctx, s.store.WaitFresh(ctx))
}

// pauseIfRefused returns err, after staleStreamPause unless it is nil.
func pauseIfRefused(ctx context.Context, err error) error {
	if err != nil {
		select {
		case <-time.After(staleStreamPause):
		case <-ctx.Done():
		}
	}
	return err
}

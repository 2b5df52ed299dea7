package rpc

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/server/internal/call"
	"acquired/server/internal/compat"
)

// compatFormat is the cluster format from which older clients get translated answers. Below it, a
// node of an earlier release may answer their next call.
const compatFormat = 4

// translateRequest returns an older client's request in today's terms, or req itself.
func (s *Server) translateRequest(ctx context.Context, req proto.Message) (proto.Message, error) {
	switch req := req.(type) {
	case *pb.ChangeRequest:
		if s.store.Position().Format >= compatFormat {
			return s.translateChange(ctx, req)
		}
	case *pb.SimulateRequest:
		if s.store.Position().Format >= compatFormat {
			change, err := s.translateChange(ctx, req.Change)
			req.Change = change
			return req, err
		}
	case *pb.MakeRequestRequest:
		if s.store.Position().Format >= compat.PermissionFormat {
			return s.translateApproval(ctx, req)
		}
	}
	return req, nil
}

// translateApproval translates a change of the tree that a request asks somebody to approve.
func (s *Server) translateApproval(ctx context.Context, req *pb.MakeRequestRequest) (*pb.MakeRequestRequest, error) {
	change := new(pb.ChangeRequest)
	if req.Command == nil || req.Command.UnmarshalTo(change) != nil {
		return req, nil // another command, or one that the state machine refuses
	}
	translated, err := s.translateChange(ctx, change)
	if err != nil || translated == change {
		return req, err
	}
	req = proto.CloneOf(req)
	req.Command.Value, err = proto.MarshalOptions{Deterministic: true}.Marshal(translated)
	return req, err
}

func (s *Server) translateChange(ctx context.Context, req *pb.ChangeRequest) (*pb.ChangeRequest, error) {
	req, err := compat.Change(req)
	if err != nil || s.store.Position().Format < compat.PermissionFormat || !compat.ReplacesClauses(req) {
		return req, err
	}
	view, err := s.store.LatestView(ctx, call.Of(ctx).Caller)
	if err != nil {
		return nil, err
	}
	defer view.Close()
	return compat.KeepDefaults(view, req)
}

// translateResponse returns the response to a query in the terms that its client knows.
func (s *Server) translateResponse(ctx context.Context, req, res proto.Message) (proto.Message, error) {
	batch, isAudit := res.(*pb.ExportAuditResponse)
	if isAudit && s.store.Position().Format >= compat.AuditFormat {
		compat.ExportAudit(ctx, batch)
	}
	export, ok := req.(*pb.ExportRequest)
	if !ok {
		return res, nil
	}
	page := res.(*pb.ExportResponse)
	page.Format = s.store.Position().Format
	if page.Format < compatFormat {
		return res, nil
	}
	format, err := compat.ClientFormat(ctx, export)
	if err != nil || format == system.Format {
		return res, err
	}
	return compat.Export(page, format)
}

// serveUnary is forwardOrServe with the errors that older clients expect. Only the node that a client has
// called sees its headers, so the leader leaves a forwarded call's answer as it is.
func (s *Server) serveUnary(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	res, err := s.forwardOrServe(ctx, req, info, handle)
	if err != nil || info.FullMethod != pb.Source_Sync_FullMethodName || call.Of(ctx).Forwarded {
		return res, err
	}
	encoded, err := proto.Marshal(res.(proto.Message)) // a follower has not decoded the leader's answer
	if err != nil {
		return nil, err
	}
	synced := new(pb.SyncSourceResponse)
	if err := proto.Unmarshal(encoded, synced); err != nil {
		return nil, err
	}
	if err := compat.SyncError(ctx, synced); err != nil {
		return nil, err
	}
	return res, nil
}

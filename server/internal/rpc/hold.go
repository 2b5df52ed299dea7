package rpc

import (
	"context"
	"errors"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/internal/call"
)

// While the leader changes, the node that a caller has reached repeats its write, as our own clients
// would. All attempts have the same request id, so the write is applied once.

// A writeAttempt serves a write on the leader, or forwards it there.
type writeAttempt func(context.Context, proto.Message) (proto.Message, error)

// holdAndServe is forwardOrServe, and repeats a write while the leader changes.
func (s *Server) holdAndServe(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	if !s.methods[info.FullMethod].needsLeader || !call.MayHold(ctx) {
		return s.forwardOrServe(ctx, req, info, handle)
	}
	attempt := func(ctx context.Context, req proto.Message) (proto.Message, error) {
		return asMessage(s.forwardOrServe(ctx, req, info, handle))
	}
	if info.FullMethod == pb.Batch_Execute_FullMethodName {
		return s.holdBatch(ctx, req.(*pb.BatchRequest), attempt)
	}
	d := s.commands[info.FullMethod]
	isPlainCommand := d != nil && s.guards[d.Name] == nil
	return s.holdWrite(ctx, req.(proto.Message), isPlainCommand, attempt)
}

// asMessage converts the result of a gRPC handler.
func asMessage(res any, err error) (proto.Message, error) {
	message, _ := res.(proto.Message)
	return message, err
}

// holdWrite repeats one write. A plain command has no handler or guard, which may change the request,
// or refuse it without looking for the stored response.
func (s *Server) holdWrite(ctx context.Context, req proto.Message, isPlainCommand bool, attempt writeAttempt) (proto.Message, error) {
	var (
		res     proto.Message
		header  metadata.MD
		outcome writeOutcome
	)
	_ = s.store.Hold(ctx, func() (err error) {
		sent := req
		if !isPlainCommand {
			sent = proto.Clone(req)
		}
		stream := newAttemptStream(ctx)
		res, err = attempt(stream.ctx, sent)
		header = stream.collected()
		outcome.record(err, isPlainCommand && len(header[call.HeaderIndex]) > 0)
		return err
	})
	if outcome.inDoubt {
		header.Delete(call.HeaderIndex) // to a client, an index means that the log has answered
	}
	_ = grpc.SetHeader(ctx, header)
	return res, outcome.err
}

// writeOutcome combines the attempts of a write.
type writeOutcome struct {
	// inDoubt is set while an attempt may have applied the write.
	inDoubt bool
	// err is the error for the caller.
	err error
}

// record adds the result of an attempt. Only a success or a stored refusal resolves a doubt. The log
// stores neither a rejected credential nor an Unavailable fault.
func (o *writeOutcome) record(err error, isFromLog bool) {
	o.err = err
	isStored := isFromLog && !errors.Is(err, fault.Unauthenticated) && !errors.Is(err, fault.Unavailable)
	switch {
	case err == nil, isStored:
		o.inDoubt = false
	case fault.OutcomeOf(err) == fault.Unknown:
		o.inDoubt = true
	case o.inDoubt:
		o.err = call.LeaderChange(fault.Unknown, "the write may have been applied before the leader was lost, and its retry failed: %v", err)
	}
}

// attemptStream collects the headers of one attempt, because the caller must get only those of the last.
type attemptStream struct {
	grpc.ServerTransportStream
	ctx context.Context

	mu     sync.Mutex
	header metadata.MD
}

func newAttemptStream(ctx context.Context) *attemptStream {
	s := &attemptStream{ServerTransportStream: grpc.ServerTransportStreamFromContext(ctx)}
	s.ctx = grpc.NewContextWithServerTransportStream(call.WithoutHold(ctx), s)
	return s
}

// SetHeader implements grpc.ServerTransportStream.
func (s *attemptStream) SetHeader(header metadata.MD) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.header = metadata.Join(s.header, header)
	return nil
}

// collected hands the headers over to the caller.
func (s *attemptStream) collected() metadata.MD {
	s.mu.Lock()
	defer s.mu.Unlock()
	header := s.header
	s.header = nil
	return header
}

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
	"acquired/server/transport/call"
)

// While the leader is changing, the node that a client has called holds the write: it retries the write, as our
// own clients would, instead of returning an error. All attempts have the same request id, and the state machine
// stores its response under that id, so the write is applied only once.

// notIdempotent lists the writes that act again when their request id is repeated.
var notIdempotent = map[string]bool{
	pb.Bucket_RotateKey_FullMethodName: true,
	pb.Bucket_Scrub_FullMethodName:     true,
	pb.Notify_SendTest_FullMethodName:  true,
	pb.Source_Sync_FullMethodName:      true,
}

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
	return s.holdWrite(ctx, info.FullMethod, req.(proto.Message), attempt)
}

// asMessage converts the result of a gRPC handler.
func asMessage(res any, err error) (proto.Message, error) {
	message, _ := res.(proto.Message)
	return message, err
}

// holdWrite repeats one write.
func (s *Server) holdWrite(ctx context.Context, method string, req proto.Message, attempt writeAttempt) (proto.Message, error) {
	// A handler or guard may change the request, or refuse it without looking for the stored response.
	d := s.commands[method]
	isPlainCommand := d != nil && s.guards[d.Name] == nil
	hold := s.store.Hold
	if notIdempotent[method] {
		hold = s.store.HoldUnlessSent
	}
	var (
		res     proto.Message
		header  metadata.MD
		outcome writeOutcome
	)
	_ = hold(ctx, func() (err error) {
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

// record adds the result of an attempt. isFromLog says that the result came from the state machine. Once an
// attempt has had an unknown outcome, only a success or a stored refusal settles whether the write was applied.
// Any other error is reported as an unknown outcome.
func (o *writeOutcome) record(err error, isFromLog bool) {
	o.err = err
	switch {
	case err == nil, isFromLog && isStoredRefusal(err):
		o.inDoubt = false
	case fault.OutcomeOf(err) == fault.Unknown:
		o.inDoubt = true
	case o.inDoubt:
		o.err = call.LeaderChange(fault.Unknown, "the write may have been applied before the leader was lost, and its retry failed: %v", err)
	}
}

// isStoredRefusal reports whether an error from the state machine is the response that is stored for the request
// id, and so is also the result of any earlier attempt.
func isStoredRefusal(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Kind != fault.Unauthenticated && f.Kind != fault.Unavailable && f.Details["request_id"] == ""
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

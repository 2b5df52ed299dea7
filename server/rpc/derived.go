package rpc

import (
	"context"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/transport/call"
)

// ProposeDerived is Propose for a request that the node derives from the one that it received, and that
// can differ between attempts. A retry is recognized by a hash of the received request.
func ProposeDerived[Req, Res proto.Message](ctx context.Context, s *Server, c command.Command[Req, Res], derived Req, received proto.Message) (Res, error) {
	return typedResponse[Res](s.proposeDerived(ctx, c.Definition, derived, received))
}

func (s *Server) proposeDerived(ctx context.Context, d *command.Definition, derived, received proto.Message) (proto.Message, error) {
	defer call.TracePart(ctx, "commit")()
	c, err := s.encodeDerived(ctx, d, derived, received)
	if err != nil {
		return nil, err
	}
	result := s.store.SubmitAll(ctx, []*statev1.Command{c})[0]
	if result.Index == 0 {
		return nil, result.Err
	}
	return responseOf(ctx, d, result)
}

func (s *Server) encodeDerived(ctx context.Context, d *command.Definition, derived, received proto.Message) (*statev1.Command, error) {
	c, err := s.encodeCommand(ctx, d, derived)
	if err != nil {
		return nil, err
	}
	// Mix the request id into the hash, so that the hash does not reveal that two requests were equal.
	c.Fingerprint, err = retryFingerprint(c.RequestId, received)
	return c, err
}

// HasAnswer reports whether this node stores an answer under the request id of the call. Do not hold a
// view while calling it.
func (s *Server) HasAnswer(ctx context.Context) bool {
	c := call.Of(ctx)
	return s.store.HasAnswer(c.Caller, c.RequestID)
}

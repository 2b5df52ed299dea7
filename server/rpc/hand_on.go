package rpc

import (
	"context"

	"google.golang.org/protobuf/proto"

	"acquired/server/transport/call"
)

// HandOn forwards a write to the new leader, after this node has given up the leadership in order to serve that
// write. The call keeps its caller and request id. Unlike other calls, it may be forwarded a second time.
func (s *Server) HandOn(ctx context.Context, name string, req, res proto.Message) error {
	c := *call.Of(ctx)
	c.Forwarded = false
	raw, err := s.forwardWhole(ctx, &c, name, req)
	if err != nil {
		return err
	}
	return proto.Unmarshal(raw.(proto.Message).ProtoReflect().GetUnknown(), res)
}

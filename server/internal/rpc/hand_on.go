package rpc

import (
	"context"

	"google.golang.org/protobuf/proto"

	"acquired/server/internal/call"
)

// HandOn has the new leader serve a write for which this node has given up the leadership. The call keeps
// its caller and request id, and may itself have been forwarded.
func (s *Server) HandOn(ctx context.Context, name string, req, res proto.Message) error {
	c := *call.Of(ctx)
	c.Forwarded = false
	raw, err := s.forwardWhole(ctx, &c, name, req)
	if err != nil {
		return err
	}
	return proto.Unmarshal(raw.(proto.Message).ProtoReflect().GetUnknown(), res)
}

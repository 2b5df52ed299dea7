package rest

import (
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
)

// followSuffix turns the path of a read into an endpoint that takes the same request, and responds like Live.Follow.
const followSuffix = "/follow"

// callAt returns the call that serves a URL path, or nil.
func (h *Handler) callAt(path string) *call {
	if c := h.calls[path]; c != nil {
		return c
	}
	followed := h.calls[strings.TrimSuffix(path, followSuffix)]
	live := h.callsByName[pb.Live_Follow_FullMethodName]
	if followed == nil || live == nil {
		return nil
	}
	c := *live
	c.followed = followed
	c.input = followed.input
	c.allowsGet = followed.allowsGet
	return &c
}

// followRequest wraps the request of a read in that of Live.Follow.
func followRequest(followed *call, request proto.Message) (proto.Message, error) {
	wrapped, err := anypb.New(request)
	return &pb.FollowRequest{Method: followed.Name, Request: wrapped}, err
}

// isFollowProgress reports whether a message only shows that a followed read is unchanged. It becomes an empty line.
func isFollowProgress(m proto.Message) bool {
	followed, ok := m.(*pb.FollowResponse)
	return ok && followed.Response == nil
}

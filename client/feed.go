package client

import (
	"context"
	"iter"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// FollowChanges iterates over the pages of the feed of changes, from the request's cursor on, and waits for new ones.
// Store a page's cursor together with the effects of its changes. A page may be empty: its cursor is still newer.
//
//	for page, err := range c.FollowChanges(ctx, &pb.FeedChangesRequest{Cursor: saved}) {
//		if err != nil {
//			return err
//		}
//		apply(page.Changes, page.Cursor)
//	}
//
// If a node fails or the credential expires, FollowChanges continues from the last cursor, so no change is skipped or
// repeated. It waits up to Config.Timeout for the first page, unless ctx has a deadline, and for later ones until ctx
// ends. The last element is an error: fault.Conflict if the feed cannot continue from the cursor, another refusal, or
// fault.Unavailable if ctx has ended. The read level [Any] is treated as [Seen].
func (c *Client) FollowChanges(ctx context.Context, req *pb.FeedChangesRequest) iter.Seq2[*pb.FeedChangesResponse, error] {
	return func(yield func(*pb.FeedChangesResponse, error) bool) {
		request := new(pb.FeedChangesRequest)
		proto.Merge(request, req)
		for isFirst := true; ; isFirst = false {
			page := new(pb.FeedChangesResponse)
			stream, err := c.openFollowed(ctx, pb.Feed_Follow_FullMethodName, &pb.Feed_ServiceDesc.Streams[0], isFirst, request, page)
			if err == nil {
				err = c.relayChanges(stream, page, request, yield)
				if err == nil {
					return
				}
				err = c.pauseToResume(ctx, err)
			}
			if err != nil {
				yield(nil, withContextError(ctx, err))
				return
			}
		}
	}
}

// relayChanges yields the pages of a stream until it fails, and advances the request's cursor. It returns nil if the
// caller has left its loop.
func (c *Client) relayChanges(s *stream, page *pb.FeedChangesResponse, request *pb.FeedChangesRequest, yield func(*pb.FeedChangesResponse, error) bool) error {
	defer s.cancel()
	for {
		request.Cursor = page.Cursor
		if count := len(page.Changes); count > 0 {
			c.observeIndex(page.Changes[count-1].Index) // a read that the change prompts must include it
		}
		if !yield(page, nil) {
			return nil
		}
		page = new(pb.FeedChangesResponse)
		if err := s.RecvMsg(page); err != nil {
			return err
		}
	}
}

// Package feedapi streams the feed of changes. Its pages are a plain query of package feed.
package feedapi

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"acquired/fsm/feed"
	pb "acquired/proto/acquired/v1"
	"acquired/server/rpc"
)

// New returns the Feed service.
func New(server *rpc.Server) rpc.Service {
	return rpc.Service{
		Register:    func(to grpc.ServiceRegistrar) { pb.RegisterFeedServer(to, &api{server: server}) },
		InsideCalls: []string{pb.Feed_Follow_FullMethodName},
	}
}

type api struct {
	pb.UnimplementedFeedServer
	server *rpc.Server
}

// Follow sends pages of changes as they happen.
func (a *api) Follow(req *pb.FeedChangesRequest, stream grpc.ServerStreamingServer[pb.FeedChangesResponse]) error {
	return a.server.FollowPages(stream.Context(), func(ctx context.Context, follower *rpc.PageFollower) error {
		var messageDue time.Time // when the stream must send a page, even an empty one
		hasSentDone := false
		for {
			page, err := rpc.ReadPage(ctx, follower, feed.Changes, req)
			if err != nil {
				return err
			}
			req.Cursor = page.Cursor
			// An empty page is not sent at once, because its timing would reveal a hidden change.
			hasCaughtUp := page.Done && !hasSentDone
			if len(page.Changes) > 0 || hasCaughtUp || time.Until(messageDue) <= 0 {
				if err := stream.Send(page); err != nil {
					return err
				}
				hasSentDone = page.Done
				messageDue = a.server.NextProgress()
			}
			if page.Done {
				follower.Wait(ctx, time.Until(messageDue))
			}
		}
	})
}

package rpc

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/server/transport/call"
)

// A PageFollower reads page after page of a query for one stream, within the limits of the caller's followed reads.
type PageFollower struct {
	server  *Server
	share   *followerShare
	changes *Subscription
	// pausedUntil keeps the follower within its principal's share of work.
	pausedUntil time.Time
}

// FollowPages admits the stream with the context ctx as a follower, and calls run.
func (s *Server) FollowPages(ctx context.Context, run func(context.Context, *PageFollower) error) error {
	return s.serveFollower(ctx, func(ctx context.Context, share *followerShare, changes *Subscription) error {
		return run(ctx, &PageFollower{server: s, share: share, changes: changes})
	})
}

// ReadPage runs a query in a lane, and subscribes to what it reads. The query must limit the work and the size of its
// pages. An error ends the stream.
func ReadPage[Req, Res proto.Message](ctx context.Context, f *PageFollower, q command.Query[Req, Res], req Req) (Res, error) {
	return typedResponse[Res](f.read(ctx, q.Definition, req))
}

func (f *PageFollower) read(ctx context.Context, d *command.Definition, req proto.Message) (proto.Message, error) {
	if pause := time.Until(f.pausedUntil); pause > 0 {
		sleep(ctx, pause, nil)
	}
	if err := f.server.checkFollowedNode(ctx); err != nil {
		return nil, err
	}
	turn := call.Of(ctx).Lanes.Start()
	defer turn.Leave()
	if err := f.server.enterForPage(ctx, &turn); err != nil {
		return nil, err
	}
	page, _, err := f.server.queryRecorded(ctx, &turn, d, req, f.changes.watcher)
	work := f.changes.endRun()
	if err != nil {
		return nil, err
	}
	// A page with one item cannot be made smaller. Refusing it as too large would stop the reader there for good.
	pause, err := f.share.charge(d.Name, min(work, maxFollowedWork), min(proto.Size(page), maxFollowedBytes))
	f.pausedUntil = time.Now().Add(pause)
	return page, err
}

// Wait returns when something that the last page read is written, after atMost, or when ctx ends.
func (f *PageFollower) Wait(ctx context.Context, atMost time.Duration) { f.changes.Wait(ctx, atMost) }

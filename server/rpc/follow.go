package rpc

import (
	"context"
	"crypto/sha256"
	"errors"
	"strings"
	"time"

	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// followInterval is how often a followed read runs although nothing that it read was written. That updates answers
// that depend on the time, and ends the stream if its credential has expired or the node is cut off.
const followInterval = 5 * time.Second

// repeatInterval is how often an unchanged answer is sent again to a client that has not asked for progress. Such a
// client takes every message for an answer, so only a true answer can keep its stream open. That costs more than an
// empty message, and so happens less often.
const repeatInterval = 15 * time.Second

// liveService implements the Live service. See docs/adr/0065-following.md.
type liveService struct {
	pb.UnimplementedLiveServer
	server      *Server
	definitions map[string]*command.Definition
}

// Follow sends the answer to a read whenever it changes.
func (l *liveService) Follow(req *pb.FollowRequest, stream grpc.ServerStreamingServer[pb.FollowResponse]) error {
	query, request, err := l.decode(req)
	if err != nil {
		return err
	}
	wantsProgress, err := WantsProgress(stream.Context())
	if err != nil {
		return err
	}
	return l.server.serveFollower(stream.Context(), func(ctx context.Context, share *followerShare, changes *Subscription) error {
		f := follower{server: l.server, query: query, request: request, stream: stream, share: share, changes: changes, wantsProgress: wantsProgress}
		return f.run(ctx)
	})
}

// serveFollower admits a stream that follows the state, and calls run with its share of the limits and a subscription.
func (s *Server) serveFollower(streamCtx context.Context, run func(context.Context, *followerShare, *Subscription) error) error {
	ctx, cancel := s.StreamContext(streamCtx)
	defer cancel()
	share, err := s.followers.join(call.Of(ctx).Caller.Principal)
	if err != nil {
		return err
	}
	defer share.leave()
	if err := s.WaitFreshInStream(ctx); err != nil {
		return err
	}
	// The read level applies to the first answer. Later ones come from the same node, so they are only newer.
	later := *call.Of(ctx)
	later.Consistency, later.Seen = call.ReadSeen, 0
	ctx = call.With(call.WithoutHold(ctx), &later)
	ctx = trace.ContextWithSpanContext(ctx, trace.SpanContextFromContext(ctx)) // or every run would add a span to the trace

	changes := s.Subscribe()
	defer changes.Close()
	err = run(ctx, share, changes)
	if errors.Is(streamCtx.Err(), context.Canceled) && !later.IsWaiting() && errors.Is(err, fault.Unavailable) {
		return nil // the caller has left, which is the normal end and must not count as a failed call
	}
	return err
}

// decode returns the query that a request names, and the request for that query.
func (l *liveService) decode(req *pb.FollowRequest) (*command.Definition, proto.Message, error) {
	c, ok := api.Find(req.Method)
	if !ok {
		return nil, nil, fault.Invalid.New("method %q is not part of the API: give a full name, such as %q", call.Truncate(req.Method), pb.Ledger_Balance_FullMethodName)
	}
	method, _ := api.Method(req.Method)
	name := strings.TrimPrefix(string(method.FullName()), "acquired.v1.")
	query := l.definitions[c.Command]
	switch {
	case !c.Read:
		return nil, nil, fault.Invalid.New("%s cannot be followed: it is not a read", name)
	case !c.Followable(), l.server.guards[c.Command] != nil:
		return nil, nil, fault.Invalid.New("%s cannot be followed, because it does more than read the cluster's state: call it again instead", name)
	case query.Exhaustive:
		return nil, nil, fault.Invalid.New("%s cannot be followed, because it reads all records: call it again instead", name)
	case req.Request.MessageName() != method.Input().FullName():
		return nil, nil, fault.Invalid.New("following %s requires a request of type %s, not %q", name, method.Input().FullName(), call.Truncate(req.Request.GetTypeUrl()))
	case proto.Size(req) > SmallRequestBytes:
		return nil, nil, fault.Exhausted.New("the request is too large to follow: it has %d bytes, and the limit is %d", proto.Size(req), SmallRequestBytes)
	}
	request, err := decodeRequest(query, req.Request.Value)
	return query, request, err
}

// A follower serves one stream.
type follower struct {
	server  *Server
	query   *command.Definition
	request proto.Message
	stream  grpc.ServerStreamingServer[pb.FollowResponse]
	share   *followerShare
	changes *Subscription
	// sent is the digest of the last answer that was sent.
	sent [sha256.Size]byte
	// wantsProgress is set if the client skips empty messages.
	wantsProgress bool
	// messageDue is when the stream must send something, even if the answer is unchanged.
	messageDue time.Time
}

func (f *follower) run(ctx context.Context) error {
	for {
		if err := f.server.checkFollowedNode(ctx); err != nil {
			return err
		}
		pause, err := f.answer(ctx)
		if err != nil {
			return err
		}
		if pause > 0 {
			sleep(ctx, pause, nil)
		}
		f.changes.Wait(ctx, min(followInterval, time.Until(f.messageDue)))
	}
}

// checkFollowedNode returns an error if a stream must end, or if the node may be missing writes. Silence must mean that
// the answer is unchanged, so this applies at every read level.
func (s *Server) checkFollowedNode(ctx context.Context) error {
	if err := s.CheckStream(ctx); err != nil {
		return err
	}
	if s.store.CheckRecent(ctx) != nil {
		return fault.Unserved(fault.Definite, "node %s cannot confirm that its state is current: follow the read on another node", s.config.Node).
			With("stale", s.config.Node)
	}
	return s.WaitFresh(ctx) // a snapshot may be replacing the state
}

// answer runs the query, and sends its response if that has changed, or else progress if that is due. It returns how
// long the follower must pause to stay within its principal's share of work. The state and the lane are released before
// sending, so a slow receiver delays only itself.
func (f *follower) answer(ctx context.Context) (pause time.Duration, err error) {
	message, pause, err := f.nextMessage(ctx)
	if err != nil || message == nil {
		return pause, err
	}
	return pause, f.send(message)
}

// nextMessage runs the query in a lane. The message is nil if there is nothing to send.
func (f *follower) nextMessage(ctx context.Context) (message *pb.FollowResponse, pause time.Duration, err error) {
	turn := call.Of(ctx).Lanes.Start()
	defer turn.Leave()
	if err := f.server.enterForPage(ctx, &turn); err != nil {
		return nil, 0, err
	}
	response, index, err := f.server.queryRecorded(ctx, &turn, f.query, f.request, f.changes.watcher)
	work := f.changes.endRun()
	if err != nil {
		return nil, 0, err
	}
	pause, err = f.share.charge(f.query.Name, work, proto.Size(response))
	if err != nil {
		return nil, 0, err
	}
	digest, err := api.AnswerDigest(response)
	if err != nil {
		return nil, 0, err
	}
	isUnchanged := digest == f.sent
	if isUnchanged && time.Until(f.messageDue) > 0 {
		return nil, pause, nil
	}
	if isUnchanged && f.wantsProgress {
		return &pb.FollowResponse{}, pause, nil
	}
	f.sent = digest
	wrapped, err := anypb.New(response)
	if err != nil {
		return nil, 0, err
	}
	return &pb.FollowResponse{Index: index, Response: wrapped}, pause, nil
}

// send sends a message, and notes when the next one is due.
func (f *follower) send(message *pb.FollowResponse) error {
	err := f.stream.Send(message)
	silence := repeatInterval
	if f.wantsProgress {
		silence = progressInterval
	}
	f.messageDue = f.server.lastTickWithin(silence)
	return err
}

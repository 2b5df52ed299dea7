package client

import (
	"context"
	"crypto/sha256"
	"errors"
	"iter"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
)

// An Answer is one response of a followed read.
type Answer struct {
	// Index is the log index of the state that was read.
	Index    uint64
	Response proto.Message
}

// Follow iterates over the answers of a read: the current one, and then a new one whenever it changes. The read
// must be a method of a Client's service. See [Client.Follow] for the guarantees.
//
//	for balance, err := range client.Follow(ctx, c.Ledger.Balance, &pb.BalanceRequest{Path: "/account/alice"}) {
//		if err != nil {
//			return err
//		}
//		fmt.Println(balance.Available)
//	}
func Follow[Req, Res proto.Message](ctx context.Context, read func(context.Context, Req, ...grpc.CallOption) (Res, error), req Req) iter.Seq2[Res, error] {
	return func(yield func(Res, error) bool) {
		// Client.Invoke reports the call instead of making it. The context is cancelled, so that no other
		// connection makes it either.
		var target followTarget
		probe, cancel := context.WithCancel(context.WithValue(ctx, followTargetKey{}, &target))
		cancel()
		none, _ := read(probe, req)
		if target.client == nil {
			yield(none, fault.Invalid.New("Follow requires a method of a Client's service, such as c.Ledger.Balance"))
			return
		}
		for answer, err := range target.client.Follow(ctx, target.method, target.request) {
			response, _ := answer.Response.(Res)
			if !yield(response, err) {
				return
			}
		}
	}
}

// followTarget is the call that a function passed to Follow would make.
type followTarget struct {
	client  *Client
	method  string
	request proto.Message
}

type followTargetKey struct{}

// reportToFollow reports whether the call is only Follow's probe, and if so tells Follow about it.
func (c *Client) reportToFollow(ctx context.Context, method string, request any) bool {
	target, isProbe := ctx.Value(followTargetKey{}).(*followTarget)
	if isProbe {
		message, _ := request.(proto.Message)
		*target = followTarget{client: c, method: method, request: message}
	}
	return isProbe
}

// Follow iterates over the answers of the read with the given full gRPC name. It may skip intermediate answers, but
// always reaches the newest, and never returns to an older state. A restored backup counts as a new state.
//
// If a node fails or the credential expires, Follow reconnects. It waits up to Config.Timeout for the first answer,
// unless ctx has a deadline, and for later ones until ctx ends. The last element is an error: the refusal of the
// read, or fault.Unavailable if ctx has ended. The read level [Any] is treated as [Seen].
func (c *Client) Follow(ctx context.Context, method string, req proto.Message) iter.Seq2[Answer, error] {
	return func(yield func(Answer, error) bool) {
		request, err := anypb.New(req)
		if err != nil {
			yield(Answer{}, fault.Invalid.New("request of %s: %v", method, err))
			return
		}
		f := follower{client: c, request: &pb.FollowRequest{Method: method, Request: request}, yield: yield}
		if err := f.run(ctx); err != nil {
			yield(Answer{}, withContextError(ctx, err))
		}
	}
}

// A follower keeps one read followed, over as many streams as that takes.
type follower struct {
	client  *Client
	request *pb.FollowRequest
	yield   func(Answer, error) bool
	// hasAnswer is set once an answer was yielded. lastDigest identifies the latest.
	hasAnswer  bool
	lastDigest [sha256.Size]byte
}

// A followStream is an open stream with its first message.
type followStream struct {
	*stream
	first *pb.FollowResponse
}

// run returns nil if the caller has left its loop.
func (f *follower) run(ctx context.Context) error {
	for {
		opened := followStream{first: new(pb.FollowResponse)}
		var err error
		opened.stream, err = f.client.openFollowed(ctx, pb.Live_Follow_FullMethodName, &pb.Live_ServiceDesc.Streams[0], !f.hasAnswer, f.request, opened.first)
		if err != nil {
			return err
		}
		err = f.relay(opened)
		if err == nil {
			return nil
		}
		if err := f.client.pauseToResume(ctx, err); err != nil {
			return err
		}
	}
}

// openFollowed tries one node after another until one sends the first answer of a stream. Only the first stream of an
// iteration gives up after Config.Timeout.
func (c *Client) openFollowed(ctx context.Context, method string, description *grpc.StreamDesc, isFirst bool, request, answer proto.Message) (opened *stream, err error) {
	m, err := methodOf(method)
	if err != nil {
		return nil, err
	}
	if level, _ := c.readOf(ctx, m); level == Any {
		ctx = WithRead(ctx, Seen)
	}
	waiting := ctx
	if isFirst {
		limited, cancel := c.withDefaultTimeout(ctx)
		defer cancel()
		waiting = limited
	}
	ctx, err = c.withCallHeaders(ctx, m)
	if err != nil {
		return nil, err
	}
	opener := streamOpener{client: c, ctx: ctx, method: m, description: description}
	err = c.retry(waiting, "", extendableTimeout, func(attempt context.Context, n *node) (err error) {
		opened, err = opener.openAndAsk(attempt, n, request, answer)
		return err
	})
	return opened, err
}

// pauseToResume waits before a stream that failed with err is opened again. It returns an error if that is pointless.
func (c *Client) pauseToResume(ctx context.Context, err error) error {
	// If the credential has expired, the next stream has a new one, or is refused at once.
	mayResume := isRetryable(err) || errors.Is(err, fault.Unauthenticated)
	if !mayResume {
		return err
	}
	if !c.pause(ctx, max(initialBackoff, retryDelay(err))) {
		return c.giveUpError(ctx, err)
	}
	return nil
}

// relay yields the answers of a stream until it fails. It returns nil if the caller has left its loop.
func (f *follower) relay(stream followStream) error {
	defer stream.cancel()
	newest := make(chan *pb.FollowResponse, 1)
	newest <- stream.first
	var failure error
	go func() {
		defer close(newest)
		failure = receiveNewest(stream, newest)
	}()
	for message := range newest {
		f.client.observeIndex(message.Index) // the next node must have reached it
		response, err := message.Response.UnmarshalNew()
		if err != nil {
			return fault.Internal.New("cannot decode the response to %s: %v", f.request.Method, err)
		}
		digest, err := api.AnswerDigest(response)
		if err != nil {
			return fault.Internal.New("cannot encode the response to %s: %v", f.request.Method, err)
		}
		isRepeat := f.hasAnswer && digest == f.lastDigest // a new stream begins with the current answer
		f.hasAnswer, f.lastDigest = true, digest
		if !isRepeat && !f.yield(Answer{Index: message.Index, Response: response}, nil) {
			return nil
		}
	}
	return failure
}

// receiveNewest keeps only the latest message in the channel, until the stream fails. A slow caller would otherwise
// have to work through all the outdated answers that the connection has buffered.
func receiveNewest(stream grpc.ClientStream, newest chan *pb.FollowResponse) error {
	for {
		message := new(pb.FollowResponse)
		if err := stream.RecvMsg(message); err != nil {
			return err
		}
		select {
		case <-newest:
		default:
		}
		newest <- message
	}
}

package client

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
)

// NewStream opens a streaming call. It implements grpc.ClientConnInterface, and the generated service
// clients call it.
//
// It tries one node after another until ctx is done, or for Config.Timeout if ctx has no deadline. A stream that
// reads fails over like any read until a node has answered it, which may be during its first Recv. After that it is
// limited only by ctx, and is never retried. If it fails with fault.Unavailable, the next stream or call goes to
// another node.
func (c *Client) NewStream(ctx context.Context, description *grpc.StreamDesc, name string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	m, err := methodOf(name)
	if err != nil {
		return nil, err
	}
	ctx, err = c.withCallHeaders(ctx, m)
	if err != nil {
		return nil, err
	}
	if m.Read {
		// The client cannot retry a stream that has answered, so the node must hold its reads while the leader changes.
		ctx = metadata.AppendToOutgoingContext(ctx, headerHold, "true")
	}
	opener := streamOpener{client: c, ctx: ctx, method: m, description: description, options: options}
	if m.Name == pb.Acl_CheckStream_FullMethodName {
		return opener.openChecks()
	}
	var opened *stream
	err = opener.retry(func(_ context.Context, n *node) (err error) {
		opened, err = opener.open(n)
		return err
	})
	if err != nil {
		return nil, err
	}
	if m.Read && !description.ClientStreams {
		return newFailoverStream(opener, opened), nil
	}
	return opened, nil
}

// openStream opens a stream to a node, and holds a reference to the node until the stream ends.
func (c *Client) openStream(ctx context.Context, n *node, m api.Call, description *grpc.StreamDesc, options []grpc.CallOption) (*stream, error) {
	authorized, bearer, err := c.tokens.authorize(ctx, m)
	if err != nil {
		return nil, err
	}
	c.nodes.hold(n)
	var header metadata.MD
	finish := sync.OnceFunc(func() {
		c.observeIndex(indexOf(header))
		c.nodes.release(n)
	})
	var isSent atomic.Bool
	onFinish := func(err error) {
		if !isSent.Load() {
			err = unsentFault(err)
		}
		if ctx.Err() == nil && errors.Is(fault.FromGRPC(err), fault.Unavailable) {
			c.nodes.markFailed(n, fault.FromGRPC(err)) // the next stream goes to another node
		}
		if errors.Is(fault.FromGRPC(err), fault.Unauthenticated) {
			c.tokens.invalidate(bearer) // the next stream uses a new token
		}
		finish()
	}
	options = append(slices.Clip(options), grpc.Header(&header), grpc.OnFinish(onFinish))
	authorized, askedForMembers := c.members.ask(authorized)
	authorized, _ = c.generation.require(authorized, m, nil)
	progress := newProgressFilter(m)
	if progress != nil {
		authorized = metadata.AppendToOutgoingContext(authorized, headerProgress, "true")
	}
	authorized, cancel := context.WithCancel(authorized)
	conn := n.connFor(ctx)
	opened, err := conn.NewStream(authorized, description, m.Name, options...)
	if err != nil {
		cancel()
		finish()
		return nil, finalError(unsentFault(err), false, 0)
	}
	isSent.Store(true)
	s := &stream{
		ClientStream: opened, node: n, conn: conn, caller: ctx,
		read: m.Read, single: !description.ServerStreams, cancel: cancel, progress: progress,
	}
	s.onHeader = func(header metadata.MD) {
		c.generation.see(generationOf(header))
		if askedForMembers {
			c.learnMembers(n, header)
		}
	}
	s.checkHeader = func(header metadata.MD) error {
		if isPartOfRebuild(m, nil) {
			return nil
		}
		// Another call may have found a newer generation since the stream was opened.
		err := checkGeneration(n, header, c.generation.newest.Load())
		if err != nil {
			c.nodes.markFailed(n, err)
		}
		return err
	}
	return s, nil
}

// A stream wraps a gRPC stream, and converts its errors to faults.
type stream struct {
	grpc.ClientStream
	node *node
	conn *grpc.ClientConn
	// caller is the context that opened the stream. Unlike the stream's own, it outlives the stream.
	caller context.Context
	read   bool // the method is read-only
	// onHeader is called with the response header when the first message arrives, and then set to nil.
	onHeader func(metadata.MD)
	// checkHeader is called for each message. An error ends the stream.
	checkHeader func(metadata.MD) error
	header      metadata.MD
	// single is set if the server sends only one response.
	single bool
	cancel context.CancelFunc
	// progress is nil unless the node was asked to send progress.
	progress *progressFilter
}

func (s *stream) Header() (metadata.MD, error) {
	header, err := s.ClientStream.Header()
	return header, s.fault(err)
}

func (s *stream) SendMsg(message any) error {
	if s.progress != nil {
		s.progress.noteRequest(message)
	}
	return s.fault(s.ClientStream.SendMsg(message))
}

// RecvMsg receives the next message that is not progress.
func (s *stream) RecvMsg(message any) error {
	for {
		err := s.receive(message)
		if err != nil || s.progress == nil || s.progress.acceptAnswer(message) {
			return err
		}
	}
}

func (s *stream) receive(message any) error {
	err := s.ClientStream.RecvMsg(message)
	if err == nil && s.onHeader != nil {
		s.header, _ = s.ClientStream.Header()
		s.onHeader(s.header)
		s.onHeader = nil
	}
	if err == nil {
		err = s.checkHeader(s.header)
	}
	if err != nil || s.single {
		s.cancel()
	}
	return s.fault(err)
}

// fault converts an error to a fault, except for io.EOF, which only marks the end of the stream.
func (s *stream) fault(err error) error {
	if err == io.EOF {
		return err
	}
	if status.Code(err) == codes.Unimplemented {
		return errOlder
	}
	err = fault.FromGRPC(err)
	err = finalError(err, isInDoubt(err) && !s.read, 0)
	return withContextError(s.caller, err)
}

// A progressFilter hides the empty messages with which a node keeps an idle stream open through proxies.
type progressFilter struct {
	mu sync.Mutex
	// unanswered has the number of paths in each request of a CheckStream that awaits its answer, oldest first.
	unanswered []int
}

// newProgressFilter returns nil for a method whose own messages report its progress.
func newProgressFilter(m api.Call) *progressFilter {
	if m.Name != pb.Live_Follow_FullMethodName && m.Name != pb.Acl_CheckStream_FullMethodName {
		return nil
	}
	return new(progressFilter)
}

// noteRequest must be called before a request is sent.
func (f *progressFilter) noteRequest(message any) {
	checks, ok := message.(*pb.CheckManyRequest)
	if !ok {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unanswered = append(f.unanswered, len(checks.GetPaths()))
}

// acceptAnswer reports whether a received message is an answer, and if so counts its request as answered.
func (f *progressFilter) acceptAnswer(message any) bool {
	switch message := message.(type) {
	case *pb.FollowResponse:
		return message.Response != nil
	case *pb.CheckManyResponse:
		return f.acceptChecks(message)
	}
	return true
}

// acceptChecks is acceptAnswer for a CheckStream. The answer to a request without paths is empty too. If progress
// arrives just before it, the two swap roles, which changes nothing for the caller.
func (f *progressFilter) acceptChecks(response *pb.CheckManyResponse) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	isEmpty := len(response.Allowed) == 0
	if len(f.unanswered) == 0 {
		return !isEmpty
	}
	if isEmpty && f.unanswered[0] > 0 {
		return false
	}
	f.unanswered = f.unanswered[1:]
	return true
}

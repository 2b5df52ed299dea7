package client

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"acquired/proto/api"
	"acquired/proto/fault"
)

// NewStream opens a stream of a method of the API, at the preferred node or, if
// there is no connection to it, at another. That is tried until ctx ends, or for
// the Timeout of the Config if ctx has no deadline; once the stream is open,
// nothing is tried again and only ctx limits it. When it ends with an Unavailable
// fault, the next stream or call begins at another node. It is what the generated
// clients call.
func (c *Client) NewStream(ctx context.Context, description *grpc.StreamDesc, name string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	m, err := methodOf(name)
	if err != nil {
		return nil, err
	}
	ctx, err = c.withCallHeaders(ctx, m)
	if err != nil {
		return nil, err
	}
	limited, cancel := c.withDefaultTimeout(ctx)
	defer cancel()
	var opened grpc.ClientStream
	err = c.retry(limited, "", growingTimeout, func(_ context.Context, n *node) error {
		var err error
		opened, err = c.openStream(ctx, n, m, description, options)
		return err
	})
	return opened, withContextError(ctx, err)
}

// openStream opens a stream at the node, and holds the node until it ends.
func (c *Client) openStream(ctx context.Context, n *node, m api.Call, description *grpc.StreamDesc, options []grpc.CallOption) (grpc.ClientStream, error) {
	authorized, bearer, err := c.caller.authorize(ctx, m)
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
	ended := func(err error) {
		if !isSent.Load() {
			err = unsentFault(err)
		}
		if ctx.Err() == nil && errors.Is(fault.FromGRPC(err), fault.Unavailable) {
			c.nodes.failed(n, fault.FromGRPC(err)) // a stream that takes its place is opened at another node
		}
		if errors.Is(fault.FromGRPC(err), fault.Unauthenticated) {
			c.caller.refused(bearer) // it shows another credential
		}
		finish()
	}
	options = append(slices.Clip(options), grpc.Header(&header), grpc.OnFinish(ended))
	authorized, asked := c.members.ask(authorized)
	authorized, _ = c.generation.require(authorized, m, nil)
	authorized, cancel := context.WithCancel(authorized)
	opened, err := n.connFor(ctx).NewStream(authorized, description, m.Name, options...)
	if err != nil {
		cancel()
		finish()
		return nil, finalError(unsentFault(err), false, 0)
	}
	isSent.Store(true)
	s := &stream{ClientStream: opened, caller: ctx, read: m.Read, single: !description.ServerStreams, cancel: cancel}
	s.onHeader = func(header metadata.MD) {
		c.generation.see(generationOf(header))
		if asked {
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
			c.nodes.failed(n, err)
		}
		return err
	}
	return s, nil
}

// A stream is one whose errors are faults.
type stream struct {
	grpc.ClientStream
	// caller is the context that the stream was opened with. Its own ends with the stream.
	caller context.Context
	read   bool
	// onHeader, unless it is nil, gets the header when the first message has arrived.
	onHeader func(metadata.MD)
	// checkHeader decides for each message whether the stream may go on.
	checkHeader func(metadata.MD) error
	header      metadata.MD
	// single is set if the stream ends with its first answer.
	single bool
	cancel context.CancelFunc
}

func (s *stream) Header() (metadata.MD, error) {
	header, err := s.ClientStream.Header()
	return header, s.fault(err)
}

func (s *stream) SendMsg(message any) error { return s.fault(s.ClientStream.SendMsg(message)) }

func (s *stream) RecvMsg(message any) error {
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

// fault leaves io.EOF alone: it says that a stream is at its end, not why.
func (s *stream) fault(err error) error {
	if err == io.EOF {
		return err
	}
	err = fault.FromGRPC(err)
	err = finalError(err, isInDoubt(err) && !s.read, 0)
	return withContextError(s.caller, err)
}

package store

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	statev1 "acquired/proto/acquired/state/v1"
)

// Every round of latest reads needs one small call to another node, and setting up a gRPC call costs several times as
// much as its two messages. So nodes keep a few streams open, and use each for one request at a time.

// maxIdleStreams limits the unused streams of one method to one node. A leader also confirms its term for the rounds
// of its followers, so it can need more than maxReadRounds.
const maxIdleStreams = 2 * maxReadRounds

// askReadIndex calls ReadIndex on another node.
func (p *peers) askReadIndex(ctx context.Context, id string, req *statev1.ReadIndexRequest) (*statev1.ReadIndexResponse, error) {
	conn, err := p.conn(id)
	if err != nil {
		return nil, err
	}
	return conn.readIndexes.ask(ctx, p.store.siteID(), req)
}

// askTerm calls ConfirmTerm on another node. It can outlast its round, and so must not read the state.
func (p *peers) askTerm(ctx context.Context, id string) (*statev1.ConfirmTermResponse, error) {
	conn, err := p.conn(id)
	if err != nil {
		return nil, err
	}
	return conn.terms.ask(ctx, p.store.siteID(), &statev1.ConfirmTermRequest{})
}

// A streamPool holds the streams of one method on one connection. They end when the connection is closed.
type streamPool[Req, Res any] struct {
	open streamMethod[Req, Res]
	idle chan *pooledStream[Req, Res]
}

// A streamMethod is a bidirectional method of statev1.PeerClient.
type streamMethod[Req, Res any] func(context.Context, ...grpc.CallOption) (grpc.BidiStreamingClient[Req, Res], error)

type pooledStream[Req, Res any] struct {
	grpc.BidiStreamingClient[Req, Res]
	cancel context.CancelFunc
	// site is this node's site id when it opened the stream. The other node knows it only from the stream's headers.
	site uint64
}

func newStreamPool[Req, Res any](open streamMethod[Req, Res]) streamPool[Req, Res] {
	return streamPool[Req, Res]{open: open, idle: make(chan *pooledStream[Req, Res], maxIdleStreams)}
}

// ask sends a request and returns its response, like a unary call that waits for a connection. The request must be
// safe to repeat.
func (p streamPool[Req, Res]) ask(ctx context.Context, site uint64, req *Req) (*Res, error) {
	if stream := p.takeIdle(site); stream != nil {
		res, err := p.exchange(ctx, stream, req)
		if err == nil || ctx.Err() != nil {
			return res, err
		}
		// The stream may have ended while it was idle, so its error may be out of date. A real refusal is simply repeated.
	}
	stream, err := p.openStream(ctx, site)
	if err != nil {
		return nil, err
	}
	return p.exchange(ctx, stream, req)
}

// takeIdle returns an unused stream of the site, or nil.
func (p streamPool[Req, Res]) takeIdle(site uint64) *pooledStream[Req, Res] {
	for {
		select {
		case stream := <-p.idle:
			if stream.site == site {
				return stream
			}
			stream.cancel()
		default:
			return nil
		}
	}
}

// openStream opens a stream that outlives ctx, which limits only the wait for a connection.
func (p streamPool[Req, Res]) openStream(ctx context.Context, site uint64) (*pooledStream[Req, Res], error) {
	life, cancel := context.WithCancel(context.Background())
	stop := context.AfterFunc(ctx, cancel)
	defer stop()
	stream, err := p.open(life, grpc.WaitForReady(true))
	if err != nil {
		cancel()
		return nil, err
	}
	return &pooledStream[Req, Res]{BidiStreamingClient: stream, cancel: cancel, site: site}, nil
}

// exchange makes one request. The stream returns to the pool only once it has delivered the response: a late
// response must never be taken for that of a later request, because it would confirm a read that began after it.
func (p streamPool[Req, Res]) exchange(ctx context.Context, stream *pooledStream[Req, Res], req *Req) (*Res, error) {
	stop := context.AfterFunc(ctx, stream.cancel)
	res, err := stream.sendAndReceive(req)
	isCancelled := !stop()
	if isCancelled {
		return nil, status.FromContextError(ctx.Err()).Err()
	}
	if err != nil {
		stream.cancel()
		return nil, err
	}
	select {
	case p.idle <- stream:
	default:
		stream.cancel()
	}
	return res, nil
}

func (s *pooledStream[Req, Res]) sendAndReceive(req *Req) (*Res, error) {
	err := s.Send(req)
	if err != nil && !errors.Is(err, io.EOF) { // after io.EOF, Recv returns the reason
		return nil, err
	}
	return s.Recv()
}

// ReadIndexStream serves ReadIndex on a stream.
func (p *peerService) ReadIndexStream(stream statev1.Peer_ReadIndexStreamServer) error {
	return answerEach(stream, p.ReadIndex)
}

// ConfirmTermStream serves ConfirmTerm on a stream.
func (p *peerService) ConfirmTermStream(stream statev1.Peer_ConfirmTermStreamServer) error {
	return answerEach(stream, p.ConfirmTerm)
}

// answerEach answers the requests of a stream in turn, until one fails or the caller ends the stream.
func answerEach[Req, Res any](stream grpc.BidiStreamingServer[Req, Res], answer func(context.Context, *Req) (*Res, error)) error {
	for {
		req, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		res, err := answer(stream.Context(), req)
		if err != nil {
			return err
		}
		if err := stream.Send(res); err != nil {
			return err
		}
	}
}

package rpc

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// repeatedMethods maps each stream that nodes keep open between them to the unary method that it repeats.
var repeatedMethods = map[string]string{
	statev1.Peer_ReadIndexStream_FullMethodName:   statev1.Peer_ReadIndex_FullMethodName,
	statev1.Peer_ConfirmTermStream_FullMethodName: statev1.Peer_ConfirmTerm_FullMethodName,
}

// A peerStream treats each request of a stream as a call of a unary method: it checks that the calling node is
// still a member, and records the call.
type peerStream struct {
	*authenticatedStream
	server *Server
	from   transportReader
	method string
	// began is when the current request arrived. It is zero between a response and the next request.
	began time.Time
}

// servePeerStream runs the handler of one of repeatedMethods.
func (s *Server) servePeerStream(authenticated *authenticatedStream, method string, handle streamHandler) error {
	from := grpc.ServerTransportStreamFromContext(authenticated.ctx).(transportReader) // only gRPC has these methods
	// A stopping node must still confirm reads while it hands over, but must not wait for an idle stream after that.
	// A request that is cut off belongs to a read, which its node should hold for the next leader.
	stop := context.AfterFunc(s.draining, func() {
		_ = from.WriteStatus(status.Convert(call.LeaderChange(fault.Definite, "the node is stopping")))
	})
	defer stop()
	stream := &peerStream{authenticatedStream: authenticated, server: s, from: from, method: method}
	err := handle(stream)
	if !stream.began.IsZero() {
		stream.record(err)
	}
	return err
}

// RecvMsg waits for the next request. Unlike that of other streams, it needs neither a goroutine nor a timer.
func (s *peerStream) RecvMsg(into any) error {
	message := into.(proto.Message)
	f := &frame{ctx: s.ctx}
	if err := s.readGRPC(s.from, f, message.ProtoReflect().Descriptor(), nil); err != nil {
		return notReceived(err)
	}
	s.began = time.Now()
	if err := s.server.store.CheckPeerIsMember(s.ctx, call.Of(s.ctx)); err != nil {
		return err
	}
	return f.decode(message, s.limit)
}

// SendMsg sends the response to the current request.
func (s *peerStream) SendMsg(message any) error {
	s.record(nil)
	return s.authenticatedStream.SendMsg(message)
}

func (s *peerStream) record(err error) {
	record := newCallRecord(s.method, call.Of(s.ctx), s.began, err)
	s.server.recordCall(s.ctx, &record)
	s.began = time.Time{}
}

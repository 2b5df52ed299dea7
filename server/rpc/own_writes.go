package rpc

import (
	"google.golang.org/grpc"

	"acquired/server/store"
	"acquired/server/transport/call"
)

// withOwnWrites gives read-your-writes consistency to clients that do not track the log index of their writes. For
// a "seen" read by such a client, it wraps the stream in an ownWritesStream.
func (s *Server) withOwnWrites(stream grpc.ServerStream, m methodInfo, c *call.Info) grpc.ServerStream {
	if !m.isRead || m.servedInOutage || c.Consistency != call.ReadSeen || c.TracksIndex {
		return stream
	}
	return &ownWritesStream{ServerStream: stream, store: s.store}
}

// ownWritesStream delays each request until this node has applied every write that it has acknowledged. The delay
// is needed because a follower relays the leader's response before it applies the write itself. WaitFresh is not
// the place for it, because some handlers read the state before they call WaitFresh, or never call it.
type ownWritesStream struct {
	grpc.ServerStream
	store *store.Store
}

// RecvMsg receives a request, and then waits for the acknowledged writes.
func (s *ownWritesStream) RecvMsg(into any) error {
	if err := s.ServerStream.RecvMsg(into); err != nil {
		return err
	}
	return s.store.WaitAcknowledged(s.Context())
}

package store

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"acquired/server/transport/pki"
)

const (
	// raftTimeout is how long raft waits for a response, and for the other node to accept each
	// piece of a request.
	raftTimeout = 10 * time.Second
	// raftSilence is how long a node waits for the rest of a request. It is short because Raft reads an incoming
	// snapshot on its main loop, and cannot vote until the read ends.
	raftSilence = 5 * time.Second
	// maxAppendEntries is the most entries sent to a follower in one request. Entries can be large,
	// and a request makes progress only when all of it has arrived.
	maxAppendEntries = 16
)

// raftConns wraps Raft's connections so that they time out only when no bytes move. Raft's own deadline covers a
// whole message, which would fail a large message on a slow link. Calling hangUp closes all connections.
type raftConns struct {
	*raftStream
	life   context.Context
	hangUp context.CancelFunc
}

func newRaftConns(s *raftStream) *raftConns {
	l := &raftConns{raftStream: s}
	l.life, l.hangUp = context.WithCancel(context.Background())
	dial := s.dial
	s.dial = func(ctx context.Context, node string) (net.Conn, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(l.life, cancel)()
		conn, err := dial(ctx, node)
		if err != nil {
			return nil, err
		}
		return &requestConn{Conn: conn, forget: l.keep(conn)}, nil
	}
	return l
}

// keep arranges for hangUp to close the connection. Calling forget cancels that.
func (l *raftConns) keep(conn net.Conn) (forget func() bool) {
	return context.AfterFunc(l.life, func() { conn.Close() })
}

func (l *raftConns) Accept() (net.Conn, error) {
	conn, err := l.raftStream.Accept()
	if err != nil {
		return nil, err
	}
	return &responseConn{Conn: conn, forget: l.keep(conn)}, nil
}

// requestConn is the end of a connection that sends requests, one at a time.
type requestConn struct {
	net.Conn
	forget func() bool
	// until is the deadline that Raft has set for the response, and moved is when the last write ended. A read
	// waits for the later of until and moved + raftTimeout.
	until time.Time
	moved time.Time
}

func (c *requestConn) SetDeadline(until time.Time) error {
	c.until = until
	return nil
}

func (c *requestConn) Write(b []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(raftTimeout)); err != nil {
		return 0, err
	}
	n, err := c.Conn.Write(b)
	c.moved = time.Now()
	return n, err
}

func (c *requestConn) Read(b []byte) (int, error) {
	until := c.moved.Add(raftTimeout)
	if c.until.After(until) {
		until = c.until
	}
	if err := c.SetReadDeadline(until); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

func (c *requestConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

// responseConn is the end of a connection that receives requests. It waits indefinitely for a request to begin,
// but only raftSilence for each further piece.
type responseConn struct {
	net.Conn
	forget func() bool
	midway bool // set from the first byte of a request until its response
}

func (c *responseConn) Read(b []byte) (int, error) {
	var until time.Time
	if c.midway {
		until = time.Now().Add(raftSilence)
	}
	if err := c.SetReadDeadline(until); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(b)
	c.midway = true
	if err != nil {
		c.Close() // otherwise Raft would try to read the rest, and wait again
	}
	return n, err
}

func (c *responseConn) Write(b []byte) (int, error) {
	c.midway = false
	if err := c.SetWriteDeadline(time.Now().Add(raftTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

func (c *responseConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

// raftStream is a node's raft.StreamLayer. Raft uses node ids as addresses. The network address is looked up on
// each dial, and the TLS certificate proves that the right node has answered.
type raftStream struct {
	net.Listener
	node  string
	dial  func(ctx context.Context, node string) (net.Conn, error)
	creds *pki.Credentials
	// hear wraps an accepted connection, so that it delivers data only while the remote node is a member.
	hear func(net.Conn) net.Conn
}

func (s *raftStream) Accept() (net.Conn, error) {
	conn, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return s.hear(conn), nil
}

type nodeAddress string

func (nodeAddress) Network() string  { return "acquired" }
func (a nodeAddress) String() string { return string(a) }

func (s *raftStream) Addr() net.Addr { return nodeAddress(s.node) }

func (s *raftStream) Dial(node raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	raw, err := s.dial(ctx, string(node))
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, s.creds.RaftClientTLS(string(node)))
	if err := conn.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	return conn, nil
}

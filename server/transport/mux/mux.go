// Package mux serves Raft and gRPC on one TLS port, and bounds its connections.
package mux

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"acquired/server/transport/limit"
	"acquired/server/transport/pki"
)

const (
	acceptBackoff = 50 * time.Millisecond
	// HandshakeTimeout bounds a TLS handshake.
	HandshakeTimeout = 5 * time.Second
	// maxHandshakes limits the TLS handshakes in progress, maxCallers the client connections, and maxAnonymous the
	// client connections without a certificate. Each limit is shared fairly among source addresses. maxConnections
	// leaves further room, which is reserved for the nodes of the cluster.
	maxHandshakes  = 1024
	maxCallers     = 6144
	maxAnonymous   = 2048
	maxConnections = maxCallers + maxHandshakes + 256
)

// Mux serves Raft and gRPC on one TLS listener. The protocol is negotiated in the handshake, and each protocol gets
// its connections from its own net.Listener.
type Mux struct {
	tcp        net.Listener
	tls        *tls.Config
	raft, grpc *queueListener
	ctx        context.Context // of the handshakes in progress
	cancel     context.CancelFunc
	running    sync.WaitGroup
	log        *slog.Logger
	refusals   rate.Sometimes

	handshakes, callers, anonymous *limit.Conns

	mu    sync.Mutex
	conns map[*accepted]struct{} // open; nil when closed
}

// accepted is a connection that the Mux tracks, and closes when the Mux itself is closed.
type accepted struct {
	net.Conn
	from   *Mux
	source string // see limit.Source
}

func (c *accepted) Close() error {
	c.from.forget(c)
	return c.Conn.Close()
}

func (s *Mux) forget(c *accepted) {
	s.handshakes.Remove(c)
	s.callers.Remove(c)
	s.anonymous.Remove(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

// countCaller counts a client's connection, and reports whether there is room for it.
func (s *Mux) countCaller(c *accepted, anonymous bool) bool {
	return (!anonymous || s.anonymous.Add(c, c.source)) && s.callers.Add(c, c.source)
}

// keep starts to track a connection. It returns false if the Mux is closed or has reached maxConnections.
func (s *Mux) keep(raw net.Conn) (*accepted, bool) {
	c := &accepted{Conn: raw, from: s, source: limit.Source(raw.RemoteAddr().String())}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns == nil || len(s.conns) == maxConnections {
		return nil, false
	}
	s.conns[c] = struct{}{}
	return c, true
}

// New returns a Mux that accepts connections on tcp until Close. Each connection is closed when its client's
// certificate expires.
func New(tcp net.Listener, config *tls.Config, expiry Expiry, log *slog.Logger) *Mux {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Mux{
		tcp: expiringListener{tcp}, tls: expireWithCertificate(config, expiry), log: log, ctx: ctx, cancel: cancel,
		handshakes: limit.NewConns(maxHandshakes), callers: limit.NewConns(maxCallers), anonymous: limit.NewConns(maxAnonymous),
		raft: newQueueListener(tcp.Addr()), grpc: newQueueListener(tcp.Addr()),
		conns: make(map[*accepted]struct{}), refusals: rate.Sometimes{Interval: refusalInterval},
	}
	s.running.Go(s.accept)
	return s
}

func (s *Mux) accept() {
	for {
		conn, err := s.tcp.Accept()
		if errors.Is(err, net.ErrClosed) || s.ctx.Err() != nil {
			return
		}
		if err != nil { // usually no file descriptor is left, which retrying at once would not change
			s.refusals.Do(func() { s.log.LogAttrs(s.ctx, slog.LevelWarn, "cannot accept connections", slog.Any("error", err)) })
			select {
			case <-time.After(acceptBackoff):
			case <-s.ctx.Done():
			}
			continue
		}
		switch kept, ok := s.keep(conn); {
		case !ok:
			conn.Close()
		case !s.handshakes.Add(kept, kept.source):
			kept.Close()
		default:
			s.running.Go(func() { s.handshake(kept) })
		}
	}
}

func (s *Mux) handshake(raw *accepted) {
	ctx, cancel := context.WithTimeout(s.ctx, HandshakeTimeout)
	defer cancel()
	conn := tls.Server(raw, s.tls)
	if err := conn.HandshakeContext(ctx); err != nil {
		raw.Close()
		s.Refused(raw.RemoteAddr(), err)
		return
	}
	s.handshakes.Remove(raw)
	state, to := conn.ConnectionState(), s.grpc
	if state.NegotiatedProtocol == pki.ProtocolRaft {
		to = s.raft
	}
	if !isNode(state) && !s.countCaller(raw, len(state.PeerCertificates) == 0) {
		conn.Close()
		return
	}
	to.hand(conn)
}

func isNode(state tls.ConnectionState) bool {
	if len(state.PeerCertificates) == 0 {
		return false
	}
	who, err := pki.IdentityOf(state.PeerCertificates[0])
	return err == nil && who.Role == pki.RoleNode
}

func (s *Mux) Close() {
	s.cancel()
	s.tcp.Close()
	s.raft.Close()
	s.grpc.Close()
	s.running.Wait()
	s.mu.Lock()
	left := s.conns
	s.conns = nil
	s.mu.Unlock()
	for c := range left {
		c.Conn.Close()
	}
}

// Raft returns the listener for connections that negotiated the Raft protocol.
func (s *Mux) Raft() net.Listener { return s.raft }

// GRPC returns the listener for all other connections.
func (s *Mux) GRPC() net.Listener { return s.grpc }

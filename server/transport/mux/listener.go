package mux

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"

	"google.golang.org/grpc/credentials"
)

// queueListener is a net.Listener of connections that are handed to it.
type queueListener struct {
	address net.Addr
	conns   chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

func newQueueListener(address net.Addr) *queueListener {
	return &queueListener{address: address, conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *queueListener) hand(conn net.Conn) {
	select {
	case l.conns <- conn:
	case <-l.closed:
		conn.Close()
	}
}

func (l *queueListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *queueListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *queueListener) Addr() net.Addr { return l.address }

// handshakenCreds are the server credentials of connections whose handshake is done.
type handshakenCreds struct {
	credentials.TransportCredentials
}

// NewHandshakenCreds returns the gRPC credentials for the connections of a Mux.
func NewHandshakenCreds(config *tls.Config) credentials.TransportCredentials {
	return handshakenCreds{credentials.NewTLS(config)}
}

func (handshakenCreds) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	t, ok := conn.(*tls.Conn)
	if !ok {
		return nil, nil, errors.New("the connection does not use TLS")
	}
	return conn, credentials.TLSInfo{
		State:          t.ConnectionState(),
		CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity},
	}, nil
}

func (s handshakenCreds) Clone() credentials.TransportCredentials {
	return handshakenCreds{s.TransportCredentials.Clone()}
}

package mux

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync"
	"time"
)

const (
	// expiryGrace is how long a connection outlives its client's certificate. Streams check their caller at least
	// every five seconds, so they have time to end with a proper error first.
	expiryGrace = 10 * time.Second
	// If a certificate has been renewed, its connection is closed reconnectAhead before the old expiry, which makes
	// the client reconnect. The open streams still have the old expiry, and would otherwise fail as unauthenticated.
	reconnectAhead = time.Minute
)

// An Expiry returns when a client's certificate expires. The cluster can renew a certificate, so the
// result may change.
type Expiry func(*x509.Certificate) time.Time

// expiringListener accepts connections that are closed when the client's certificate expires, whatever their
// protocol.
type expiringListener struct{ net.Listener }

type expiringConn struct {
	net.Conn

	mu     sync.Mutex
	timer  *time.Timer
	closed bool
}

func (l expiringListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &expiringConn{Conn: conn}, nil
}

func (c *expiringConn) Close() error {
	c.mu.Lock()
	c.closed = true
	if c.timer != nil {
		c.timer.Stop()
	}
	c.mu.Unlock()
	return c.Conn.Close()
}

// after calls do after d, unless the connection is closed first. do runs with mu held, so it is never running once
// Close has returned, and the node can then safely close its state.
func (c *expiringConn) after(d time.Duration, do func()) {
	c.timer = time.AfterFunc(d, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !c.closed {
			do()
		}
	})
}

// expireWith closes the connection when the certificate expires.
func (c *expiringConn) expireWith(certificate *x509.Certificate, expiry Expiry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	expires := expiry(certificate)
	c.after(time.Until(expires)-reconnectAhead, func() {
		if expiry(certificate).After(expires) {
			c.Conn.Close()
			return
		}
		c.after(max(time.Until(expires), 0)+expiryGrace, func() { c.Conn.Close() })
	})
}

// expireWithCertificate returns a TLS configuration that starts each connection's expiry timer during the handshake.
// The connections must come from an expiringListener.
func expireWithCertificate(config *tls.Config, expiry Expiry) *tls.Config {
	ending := config.Clone()
	ending.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		chosen, err := config.GetConfigForClient(hello)
		if err != nil {
			return nil, err
		}
		chosen = chosen.Clone()
		// The connection retains the closure's variables, so avoid capturing all of hello.
		admit, conn := chosen.VerifyConnection, hello.Conn.(*accepted).Conn.(*expiringConn)
		chosen.VerifyConnection = func(state tls.ConnectionState) error {
			if err := admit(state); err != nil || len(state.PeerCertificates) == 0 {
				return err
			}
			conn.expireWith(state.PeerCertificates[0], expiry)
			return nil
		}
		return chosen, nil
	}
	return ending
}

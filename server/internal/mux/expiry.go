package mux

import (
	"crypto/tls"
	"math"
	"net"
	"time"
)

// expiryGrace is how long a connection outlives its client's certificate. Streams check the caller
// at least every five seconds, and so have time to say why they end.
const expiryGrace = 10 * time.Second

// expiringListener accepts connections that end when the certificate of their caller
// does, whatever is spoken on them.
type expiringListener struct{ net.Listener }

type expiringConn struct {
	net.Conn
	end *time.Timer
}

func (l expiringListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &expiringConn{conn, time.AfterFunc(math.MaxInt64, func() { conn.Close() })}, nil
}

func (c *expiringConn) Close() error {
	c.end.Stop()
	return c.Conn.Close()
}

// expireWithCertificate is the configuration of a server on an endingListener.
func expireWithCertificate(config *tls.Config) *tls.Config {
	ending := config.Clone()
	ending.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		chosen, err := config.GetConfigForClient(hello)
		if err != nil {
			return nil, err
		}
		chosen = chosen.Clone()
		// The connection retains the closure's variables, so avoid capturing all of hello.
		admit, end := chosen.VerifyConnection, hello.Conn.(*accepted).Conn.(*expiringConn).end
		chosen.VerifyConnection = func(state tls.ConnectionState) error {
			if err := admit(state); err != nil || len(state.PeerCertificates) == 0 {
				return err
			}
			end.Reset(time.Until(state.PeerCertificates[0].NotAfter) + expiryGrace)
			return nil
		}
		return chosen, nil
	}
	return ending
}

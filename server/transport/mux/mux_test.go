package mux

import (
	"net"
	"testing"

	"acquired/server/transport/limit"
)

// addressedConn is a connection from an IP address that carries no data.
type addressedConn struct {
	net.Conn
	ip string
}

func (c addressedConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.ip)} }
func (addressedConn) Close() error           { return nil }

// TestNodesFindPlaces: clients from one address that fill a node leave room for the other nodes, and
// for clients from other addresses.
func TestNodesFindPlaces(t *testing.T) {
	s := &Mux{
		conns:      make(map[*accepted]struct{}),
		handshakes: limit.NewConns(maxHandshakes), callers: limit.NewConns(maxCallers), anonymous: limit.NewConns(maxAnonymous),
	}
	const crowd, other = "192.0.2.1", "192.0.2.2"
	accept := func(ip string) *accepted {
		t.Helper()
		c, ok := s.keep(addressedConn{ip: ip})
		if !ok {
			t.Fatalf("with %d connections another is refused", len(s.conns))
		}
		return c
	}
	admits := func(ip string, anonymous bool) bool {
		c := accept(ip)
		if !s.countCaller(c, anonymous) {
			c.Close()
			return false
		}
		return true
	}
	first := accept(crowd)
	s.countCaller(first, true)
	for i := 1; i < maxCallers; i++ {
		if i == maxAnonymous && admits(crowd, true) {
			t.Errorf("more than %d callers have no certificate", maxAnonymous)
		}
		if !admits(crowd, i < maxAnonymous) {
			t.Fatalf("caller %d is refused", i)
		}
	}
	if admits(crowd, false) {
		t.Errorf("there are more than %d callers", maxCallers)
	}
	if !admits(other, true) || !admits(other, false) {
		t.Error("one address keeps another out")
	}
	first.Close()
	if !admits(crowd, true) {
		t.Error("a closed connection still counts")
	}
	for range maxConnections - maxCallers {
		accept(crowd)
	}
	if _, ok := s.keep(addressedConn{ip: crowd}); ok {
		t.Errorf("there are %d connections", len(s.conns))
	}
}

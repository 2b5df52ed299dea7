package gossip

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	maxAccepted = 64
	// The UDP port that matches a free TCP port may be in use, so listen tries several.
	portAttempts = 10
)

// transport wraps memberlist's NetTransport. It adds a limit on accepted connections, and closes all
// connections on shutdown.
type transport struct {
	*memberlist.NetTransport

	// running is cancelled when Shutdown begins. drained is closed when the listeners have stopped.
	running context.Context
	cancel  context.CancelFunc
	drained chan struct{}

	streams  chan net.Conn
	relaying sync.WaitGroup

	mu       sync.Mutex
	open     map[*connection]struct{}
	accepted int // number of open connections that are incoming

	shutdownOnce sync.Once
}

func listen(bind netip.AddrPort, memberlistLog *log.Logger) (*transport, error) {
	config := &memberlist.NetTransportConfig{
		BindAddrs: []string{bind.Addr().String()},
		BindPort:  int(bind.Port()),
		Logger:    memberlistLog,
	}
	attempts := 1
	if bind.Port() == 0 {
		attempts = portAttempts
	}
	var err error
	for range attempts {
		var network *memberlist.NetTransport
		if network, err = memberlist.NewNetTransport(config); err == nil {
			return newTransport(network), nil
		}
	}
	return nil, fmt.Errorf("listen for gossip on %s: %w", bind, err)
}

func newTransport(network *memberlist.NetTransport) *transport {
	t := &transport{
		NetTransport: network,
		drained:      make(chan struct{}),
		streams:      make(chan net.Conn),
		open:         make(map[*connection]struct{}),
	}
	t.running, t.cancel = context.WithCancel(context.Background())
	t.relaying.Go(t.relay)
	return t
}

func (t *transport) port() uint16 { return uint16(t.GetAutoBindPort()) }

// StreamCh returns the channel of accepted connections.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// DialAddressTimeout connects to the member.
func (t *transport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	dialer := net.Dialer{Timeout: timeout}
	conn, err := dialer.DialContext(t.running, "tcp", to.Addr)
	if err != nil {
		return nil, err
	}
	return t.track(&connection{Conn: conn, transport: t})
}

// Shutdown stops listening and closes all connections.
func (t *transport) Shutdown() error {
	var err error
	t.shutdownOnce.Do(func() {
		t.cancel()
		err = t.NetTransport.Shutdown()
		close(t.drained)
		t.relaying.Wait()
		t.closeAll()
	})
	return err
}

// relay passes accepted connections to memberlist. Once Shutdown begins it discards all input, because the
// listeners cannot exit until their pending input has been received.
func (t *transport) relay() {
	for {
		select {
		case conn := <-t.NetTransport.StreamCh():
			t.deliver(conn)
		case <-t.running.Done():
			t.drain()
			return
		}
	}
}

func (t *transport) deliver(accepted net.Conn) {
	conn, err := t.track(&connection{Conn: accepted, transport: t, accepted: true})
	if err != nil {
		return
	}
	select {
	case t.streams <- conn:
	case <-t.running.Done():
		_ = conn.Close()
	}
}

func (t *transport) drain() {
	for {
		select {
		case conn := <-t.NetTransport.StreamCh():
			_ = conn.Close()
		case <-t.PacketCh():
		case <-t.drained:
			return
		}
	}
}

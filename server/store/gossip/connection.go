package gossip

import (
	"errors"
	"net"
)

var (
	errStopped = errors.New("gossip is stopped")
	errTooMany = errors.New("too many gossip connections")
)

// connection is a net.Conn that its transport tracks, and closes on shutdown.
type connection struct {
	net.Conn
	transport *transport
	accepted  bool
}

// Close closes the connection. It may be called more than once.
func (c *connection) Close() error {
	t := c.transport
	t.mu.Lock()
	if _, open := t.open[c]; open {
		delete(t.open, c)
		if c.accepted {
			t.accepted--
		}
	}
	t.mu.Unlock()
	return c.Conn.Close()
}

// track registers a connection and returns it. It closes the connection instead if the transport has stopped,
// or has too many accepted connections. Those are limited because anyone can connect without the key.
func (t *transport) track(c *connection) (net.Conn, error) {
	if err := t.register(c); err != nil {
		return nil, errors.Join(err, c.Conn.Close())
	}
	return c, nil
}

func (t *transport) register(c *connection) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running.Err() != nil {
		return errStopped
	}
	if c.accepted {
		if t.accepted >= maxAccepted {
			return errTooMany
		}
		t.accepted++
	}
	t.open[c] = struct{}{}
	return nil
}

// closeAll closes all open connections. It runs after the transport has stopped, so no new one can be
// registered.
func (t *transport) closeAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.open {
		_ = c.Conn.Close()
	}
	clear(t.open)
}

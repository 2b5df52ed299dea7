package clustertest

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"acquired/server"
	"acquired/server/servertest"
)

// withAllPorts enables every port on the in-memory network.
func withAllPorts(c *server.Config) {
	withHTTP(c)
	withHTTPS(c)
	c.SSHListen = c.Node + ":7403"
}

// watchedListener records that a server has begun to accept connections.
type watchedListener struct {
	net.Listener
	serving *atomic.Bool
}

func (l watchedListener) Accept() (net.Conn, error) {
	l.serving.Store(true)
	return l.Listener.Accept()
}

// A caller that has had an answer on one port must not be refused on another.
func TestAllPortsOpenBeforeAnyIsServed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var serving atomic.Bool
		opened := 0
		servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			withAllPorts(c)
			listen := c.ListenFunc
			c.ListenFunc = func(ctx context.Context, address string) (net.Listener, error) {
				synctest.Wait()
				if serving.Load() {
					t.Errorf("the node serves another port before it opens %s", address)
				}
				opened++
				listener, err := listen(ctx, address)
				return watchedListener{listener, &serving}, err
			}
		}})
		if opened != 4 || !serving.Load() {
			t.Errorf("opened %d ports and serving is %v, want 4 and true", opened, serving.Load())
		}
	})
}

func TestFailedStartClosesItsPorts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var inUse string
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			withAllPorts(c)
			listen := c.ListenFunc
			c.ListenFunc = func(ctx context.Context, address string) (net.Listener, error) {
				if address == inUse {
					return nil, syscall.EADDRINUSE
				}
				return listen(ctx, address)
			}
		}})
		for _, address := range []string{"node1:7400", "node1:7402", "node1:7403", "node1:7404"} {
			cluster.StopNode("node1")
			inUse = address
			if err := cluster.TryStartNode("node1"); !errors.Is(err, syscall.EADDRINUSE) {
				t.Fatalf("start with %s in use: got %v, want %v", address, err, syscall.EADDRINUSE)
			}
			inUse = ""
			cluster.StartNode("node1") // the network refuses a port that is still open
		}
	})
}

package clustertest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"acquired/client"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

// ways are what lies between the nodes of a test. A way can be slow, and a node
// can freeze: nothing that it sends leaves it, and its connections stay open.
type ways struct {
	mu     sync.Mutex
	rates  map[string]int // bytes a second of what others send to a node
	frozen map[string]chan struct{}
}

// configure is for servertest.Options, and goes before what is there already.
func (w *ways) configure(then func(*server.Config)) func(*server.Config) {
	return func(config *server.Config) {
		if then != nil {
			then(config)
		}
		dial, from := config.DialFunc, config.Node
		config.DialFunc = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial(ctx, address)
			if err != nil {
				return nil, err
			}
			to, _, _ := net.SplitHostPort(address)
			return &way{Conn: conn, ways: w, from: from, to: to, closed: make(chan struct{})}, nil
		}
	}
}

// slow limits what others send to the node; 0 is no limit.
func (w *ways) slow(to string, bytesPerSecond int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.rates == nil {
		w.rates = make(map[string]int)
	}
	w.rates[to] = bytesPerSecond
}

func (w *ways) freeze(cluster *servertest.Cluster, id string) (thaw func()) {
	over := make(chan struct{})
	w.mu.Lock()
	w.frozen = map[string]chan struct{}{id: over}
	w.mu.Unlock()
	cluster.Deafen(id)
	return func() {
		w.mu.Lock()
		w.frozen = nil
		w.mu.Unlock()
		close(over)
		cluster.Heal(id)
	}
}

// way is a connection, at the end of the node that made it.
type way struct {
	net.Conn
	ways     *ways
	from, to string
	once     sync.Once
	closed   chan struct{}
	mu       sync.Mutex
	until    time.Time
}

func (c *way) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

func (c *way) SetDeadline(until time.Time) error {
	c.SetWriteDeadline(until)
	return c.Conn.SetReadDeadline(until)
}

func (c *way) SetWriteDeadline(until time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.until = until
	return nil
}

func (c *way) Write(b []byte) (int, error) {
	c.ways.mu.Lock()
	rate, over := c.ways.rates[c.to], c.ways.frozen[c.from]
	c.ways.mu.Unlock()
	if over != nil {
		if err := c.wait(over); err != nil {
			return 0, err
		}
	}
	// Raft closes a connection while it holds a mutex, and virtual time stands still while anyone waits for that.
	const tlsAlertBytes = 24
	if rate > 0 && len(b) != tlsAlertBytes {
		arrived := make(chan struct{})
		timer := time.AfterFunc(time.Duration(len(b))*time.Second/time.Duration(rate), func() { close(arrived) })
		defer timer.Stop()
		if err := c.wait(arrived); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(b)
}

func (c *way) wait(over <-chan struct{}) error {
	c.mu.Lock()
	until := c.until
	c.mu.Unlock()
	var late <-chan time.Time
	if !until.IsZero() {
		timer := time.NewTimer(time.Until(until))
		defer timer.Stop()
		late = timer.C
	}
	select {
	case <-over:
		return nil
	case <-late:
		return os.ErrDeadlineExceeded
	case <-c.closed:
		return net.ErrClosed
	}
}

// lagging starts a cluster in which one follower, behind a slow way, needs the
// whole state, and gives it when the state is on its way.
func lagging(t *testing.T, w *ways) (cluster *servertest.Cluster, c *client.Client, leader, follower string) {
	t.Helper()
	cluster = servertest.Start(t, servertest.Options{Configure: w.configure(servertest.ShortLog)})
	c = cluster.Dial()
	seed(t, c, "/account/a")
	follower = followerOf(t, cluster, c)
	cluster.Cut(follower)
	bulk(t, c, 4000)
	for i := range 100 {
		if _, err := pay(t.Context(), c, fmt.Sprint("t", i), "/account/a", "1.00"); err != nil {
			t.Fatal(err)
		}
	}
	wait(t, 5*time.Second) // the log is cut every second
	w.slow(follower, 20_000)
	cluster.Heal(follower)
	for !receives(t, cluster, follower) {
		wait(t, 100*time.Millisecond)
	}
	return cluster, c, leaderOf(t, c), follower
}

// bulk makes a state that does not shrink when it is compressed.
func bulk(t *testing.T, c *client.Client, transfers int) {
	t.Helper()
	req := &pb.TransferRequest{}
	for i := range transfers {
		id := fmt.Sprintf("%x", sha256.Sum256([]byte(fmt.Sprint(i))))
		req.Transfers = append(req.Transfers, &pb.Transfer{Id: id, Debit: "/account/bank", Credit: "/account/a", Amount: "0.01"})
	}
	if _, err := c.Ledger.Transfer(t.Context(), req); err != nil {
		t.Fatal(err)
	}
}

// receives says whether a second state is made beside the one that is served.
func receives(t *testing.T, cluster *servertest.Cluster, id string) bool {
	t.Helper()
	states, err := filepath.Glob(filepath.Join(cluster.DataDir(id), "state", "*", "db"))
	if err != nil {
		t.Fatal(err)
	}
	return len(states) > 1
}

// largeEntry writes one entry of a quarter of a megabyte.
func largeEntry(cluster *servertest.Cluster, path string) {
	changes := []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: path, Parents: true}}}}
	for i := range 32 {
		changes = append(changes, servertest.Text(path, fmt.Sprint("note-", i), strings.Repeat("x", tree.MaxText)))
	}
	cluster.Change(changes...)
}

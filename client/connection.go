package client

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/keepalive"

	"acquired/client/contextfile"
	"acquired/proto/fault"
)

// maxLearned is how many addresses a client knows beyond those of its Config.
const maxLearned = 16

const (
	// A connection to a node that is busy is not given up soon: another one costs the node more.
	// Attempts with a timeout leave a silent node long before.
	connectTimeout = 20 * time.Second
	pingTimeout    = 10 * time.Second
	// gRPC pings no more often than that.
	pingEvery = 10 * time.Second

	// window is how many bytes may be on their way to the client on a connection. Without a
	// fixed number gRPC measures the connection, and sends a ping after nearly every message.
	window = 1 << 20
)

// shuffleAddresses spreads clients over the addresses of a name, and lets a new connection reach another node.
const shuffleAddresses = `{"loadBalancingConfig": [{"pick_first": {"shuffleAddressList": true}}]}`

// opener gives the function that opens the connection to an address. It does
// not wait for the connection, which is made when it is needed.
func (c Config) opener() (func(string) (*grpc.ClientConn, error), error) {
	security, err := c.tls()
	if err != nil {
		return nil, err
	}
	options := []grpc.DialOption{
		grpc.WithTransportCredentials(c.transportCredentials(security)),
		grpc.WithContextDialer(c.dialer()),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{
			Time: pingEvery, Timeout: pingTimeout, PermitWithoutStream: true,
		}),
		grpc.WithStaticStreamWindowSize(window), grpc.WithStaticConnWindowSize(window),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: initialBackoff, Multiplier: 2, Jitter: 0.2, MaxDelay: maxBackoff},
			MinConnectTimeout: connectTimeout,
		}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
		// The retries are ours: only we know what is safe to send again.
		grpc.WithDisableRetry(),
		grpc.WithDisableServiceConfig(),
	}
	options = append(options, c.DialOptions...)
	return func(address string) (*grpc.ClientConn, error) {
		if strings.HasPrefix(address, dnsScheme) {
			shuffle := []grpc.DialOption{grpc.WithDefaultServiceConfig(shuffleAddresses)}
			return grpc.NewClient(address, slices.Concat(shuffle, options)...)
		}
		return grpc.NewClient("passthrough:///"+address, options...)
	}, nil
}

// A node is the connection to one address.
type node struct {
	address string
	added   time.Time
	conn    *grpc.ClientConn
	// anonymous shows no certificate. It is nil until a call with WithToken needs it.
	anonymous atomic.Pointer[grpc.ClientConn]
	// staleRefusals counts the calls that the node refused because it had lost the cluster.
	staleRefusals atomic.Uint64
	liveness

	// mu of nodes guards what follows.
	learned bool
	calls   int  // under way
	down    bool // the last call failed for want of a connection, or the node was stale
}

// ready waits until the connection is established or has failed. It returns nil in both cases, because a
// call on a failed connection reports the cause. It returns an error only if ctx is done first, and then
// nothing was sent.
func (n *node) ready(ctx context.Context) error {
	conn := n.connFor(ctx)
	for {
		if ctx.Err() != nil {
			return fault.Unserved(fault.Definite, "%s: no connection in time", n.address)
		}
		state := conn.GetState()
		switch state {
		case connectivity.Ready, connectivity.TransientFailure, connectivity.Shutdown:
			return nil
		case connectivity.Idle:
			conn.Connect()
		}
		conn.WaitForStateChange(ctx, state)
	}
}

func (n *node) close() error {
	n.closeAnonymous()
	return n.conn.Close()
}

// nodes are the addresses that a client knows, as a ring. One of them is
// preferred: it is where calls begin, and go on when one has failed.
type nodes struct {
	open func(address string) (*grpc.ClientConn, error)
	// openAnonymous is open without the certificate. It is nil in a client that has none.
	openAnonymous func(address string) (*grpc.ClientConn, error)

	mu        sync.Mutex
	ring      []*node // those of the Config, then those learned, oldest first
	draining  []*node // replaced by reconnect, with calls under way
	preferred *node
	leader    *node // where writes begin while its connection stands; nil is not known
	closed    bool

	members        contextfile.Members
	fallbacksTried int
}

func newNodes(addresses []string, open func(string) (*grpc.ClientConn, error)) (*nodes, error) {
	s := &nodes{open: open}
	for _, address := range addresses {
		if s.find(address) != nil {
			continue
		}
		if err := s.add(&node{address: address}); err != nil {
			return nil, errors.Join(err, s.close())
		}
	}
	s.preferred = s.ring[0]
	return s, nil
}

// pick gives the node at the address hint, or the preferred one if hint is
// empty or cannot be called. The caller releases it.
func (s *nodes) pick(hint string) (*node, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, errClosed()
	}
	n := s.preferred
	if hint != "" {
		if hinted, err := s.learn(hint); err == nil {
			n = hinted
		}
	}
	n.calls++
	return n, nil
}

// named gives the node at the address. The caller releases it.
func (s *nodes) named(address string) (*node, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, errClosed()
	}
	n, err := s.learn(address)
	if err != nil {
		return nil, err
	}
	n.calls++
	return n, nil
}

// hold counts one call more on a node that is held already.
func (s *nodes) hold(n *node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.calls++
}

// release ends what pick, named or hold began.
func (s *nodes) release(n *node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.calls--
	if n.calls > 0 || s.closed {
		return
	}
	if at := slices.Index(s.draining, n); at >= 0 {
		s.draining = slices.Delete(s.draining, at, at+1)
		_ = n.close()
		return
	}
	// gRPC would try to connect for ever, though calls now go to another node. Thousands of clients
	// would keep the node busy, and then use up its connection limit with idle connections.
	if hasState(n.anonymous.Load(), connectivity.TransientFailure) {
		n.closeAnonymous()
	}
	if !hasState(n.conn, connectivity.TransientFailure) {
		return
	}
	if conn, err := s.open(n.address); err == nil {
		_ = n.conn.Close()
		n.conn = conn
	}
}

func hasState(conn *grpc.ClientConn, state connectivity.State) bool {
	return conn != nil && conn.GetState() == state
}

// setLeader records the leader's address, and connects to it.
func (s *nodes) setLeader(address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n, err := s.learn(address); err == nil && !s.closed {
		s.leader = n
		n.conn.Connect()
	}
}

// leaderAddress returns the address of the leader, or "" if it is unknown or not connected. A write then
// goes to another node, which forwards it, instead of waiting for the connection.
func (s *nodes) leaderAddress() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leader == nil || s.leader.conn.GetState() != connectivity.Ready {
		return ""
	}
	return s.leader.address
}

// answered marks the node as up, and makes it the preferred one unless it is the leader. Otherwise every
// write would draw the following reads to the leader.
func (s *nodes) answered(n *node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.down = false
	if n != s.leader && slices.Contains(s.ring, n) {
		s.preferred = n
	}
}

// failed makes the next node preferred, if this one was. All calls that failed
// here go to the same next one, and so come to every node in turn.
func (s *nodes) failed(n *node, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n == s.leader {
		s.leader = nil
	}
	n.noteFailure(err)
	if n == s.preferred {
		s.preferred = s.next(n)
	}
	if isStale(err) {
		s.reconnect(n)
	}
}

// close ends all connections, and the calls on them.
func (s *nodes) close() error {
	s.mu.Lock()
	closed := s.closed
	s.closed = true
	s.mu.Unlock()
	if closed {
		return nil
	}
	// Calls release their nodes as they end, so this must not hold the lock.
	var errs []error
	for _, n := range slices.Concat(s.ring, s.draining) {
		errs = append(errs, n.close())
	}
	return errors.Join(errs...)
}

// learn finds the node at the address, or adds it. mu is held.
func (s *nodes) learn(address string) (*node, error) {
	if n := s.find(address); n != nil {
		return n, nil
	}
	if err := checkAddress(address); err != nil {
		return nil, err
	}
	if err := s.makeRoom(); err != nil {
		return nil, err
	}
	n := &node{address: address, learned: true}
	return n, s.add(n)
}

func (s *nodes) find(address string) *node {
	i := slices.IndexFunc(s.ring, func(n *node) bool { return n.address == address })
	if i < 0 {
		return nil
	}
	return s.ring[i]
}

// makeRoom forgets the oldest learned address that no call uses and no member has, once there are
// too many. mu is held.
func (s *nodes) makeRoom() error {
	learned, idle := 0, -1
	for i, n := range s.ring {
		if !n.learned {
			continue
		}
		learned++
		if idle < 0 && n.calls == 0 && n != s.preferred && n != s.leader && !s.isListed(n) {
			idle = i
		}
	}
	switch {
	case learned < maxLearned:
		return nil
	case idle < 0:
		return fault.Exhausted.New("calls are under way to %d nodes beyond those configured: that is the limit", maxLearned)
	}
	// It has no calls that could wait for the lock.
	_ = s.ring[idle].close()
	s.ring = slices.Delete(s.ring, idle, idle+1)
	return nil
}

func (s *nodes) add(n *node) error {
	conn, err := s.open(n.address)
	if err != nil {
		return fault.Invalid.New("address %q: %v", n.address, err)
	}
	n.conn, n.added = conn, time.Now()
	s.ring = append(s.ring, n)
	return nil
}

func errClosed() error { return fault.Unserved(fault.Definite, "the client is closed") }

package store

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"

	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
	"acquired/server/transport/pki"
)

// Keepalive pings detect a peer that has died without closing its connections.
const (
	keepaliveTime    = 2 * time.Second
	keepaliveTimeout = 2 * time.Second
)

// peers caches one gRPC connection to each of the other nodes, by node id. A node's address can change,
// so it is looked up again on every dial.
type peers struct {
	store *Store
	mu    sync.Mutex
	conns map[string]*peerConn // nil when closed
}

// A peerConn is the connection to a node, with the streams that are kept open on it.
type peerConn struct {
	*grpc.ClientConn
	readIndexes streamPool[statev1.ReadIndexRequest, statev1.ReadIndexResponse]
	terms       streamPool[statev1.ConfirmTermRequest, statev1.ConfirmTermResponse]
}

// conn returns the connection to a node, and creates it on first use. The TLS handshake verifies the
// node's id, so no other node can answer on it.
func (p *peers) conn(id string) (*peerConn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if conn, ok := p.conns[id]; ok {
		return conn, nil
	}
	if p.conns == nil {
		return nil, call.ErrStopping()
	}
	conn, err := grpc.NewClient("passthrough:///"+id,
		grpc.WithTransportCredentials(newPeerCreds(p.store.config.Credentials, id)),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return p.store.dial(ctx, id) }),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveTime, Timeout: keepaliveTimeout}),
		grpc.WithStaticStreamWindowSize(call.Window),
		grpc.WithStaticConnWindowSize(call.Window),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: 2 * time.Second,
		}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(call.MaxMessage), grpc.MaxCallSendMsgSize(call.MaxMessage)),
		grpc.WithPerRPCCredentials(siteHeader{p.store.site}),
		p.store.config.PeerDialOption,
	)
	if err != nil {
		return nil, err
	}
	client := statev1.NewPeerClient(conn)
	p.conns[id] = &peerConn{
		ClientConn:  conn,
		readIndexes: newStreamPool(client.ReadIndexStream),
		terms:       newStreamPool(client.ConfirmTermStream),
	}
	return p.conns[id], nil
}

// peer returns a client for a node's Peer service.
func (p *peers) peer(id string) (statev1.PeerClient, error) {
	conn, err := p.conn(id)
	if err != nil {
		return nil, err
	}
	return statev1.NewPeerClient(conn), nil
}

// hello asks a node for its identity and replication progress. It fails if the node belongs to another
// site, or if a rebuilt cluster has superseded it: see site.go.
func (p *peers) hello(ctx context.Context, id string) (*statev1.HelloResponse, error) {
	client, err := p.peer(id)
	if err != nil {
		return nil, err
	}
	answer, err := client.Hello(ctx, p.store.helloRequest(id))
	if err != nil {
		return nil, err
	}
	isForeign := p.store.noteAnswer(id, answer)
	isSuperseded := answer.Site.GetSuccessor() != nil
	if isForeign || isSuperseded {
		address, _ := p.store.AddressOf(id)
		if address != answer.Address {
			p.disconnect(id)
		}
		return nil, foreignError(id)
	}
	if answer.Phase == phaseRunning { // an empty node has no recorded address, even if it has a voter's name
		p.store.notePeerMove(id, answer.MovedFrom)
	}
	return answer, nil
}

// disconnect closes the connection to a node, so that the next call looks up its address again.
func (p *peers) disconnect(id string) {
	p.mu.Lock()
	conn := p.conns[id]
	delete(p.conns, id)
	p.mu.Unlock()
	if conn != nil {
		conn.Close()
	}
}

// helloTimeout is how long helloAll waits for responses.
const helloTimeout = time.Second

// helloAll calls hello on the given nodes in parallel, and returns the successful responses by node id.
func (p *peers) helloAll(ctx context.Context, ids []string) map[string]*statev1.HelloResponse {
	answers, _ := p.helloAllWithErrors(ctx, ids)
	return answers
}

// helloAllWithErrors is like helloAll, but also returns the error of each call that failed.
func (p *peers) helloAllWithErrors(ctx context.Context, ids []string) (answers map[string]*statev1.HelloResponse, failures map[string]error) {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	var mu sync.Mutex
	var group sync.WaitGroup
	answers = make(map[string]*statev1.HelloResponse)
	failures = make(map[string]error)
	for _, id := range ids {
		group.Go(func() {
			answer, err := p.hello(ctx, id)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failures[id] = fault.FromGRPC(err)
				return
			}
			answers[id] = answer
		})
	}
	group.Wait()
	return answers, failures
}

// reconnectAll makes later calls use new connections, which present the node's current certificate.
// The old connections stay open for call.MaxTimeout, so that calls in progress can finish.
func (p *peers) reconnectAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conn := range p.conns {
		ctx, cancel := context.WithTimeout(p.store.life, call.MaxTimeout)
		context.AfterFunc(ctx, func() {
			cancel()
			conn.Close()
		})
	}
	clear(p.conns)
}

func (p *peers) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conn := range p.conns {
		conn.Close()
	}
	p.conns = nil
}

// Addresses returns the addresses of this node and of the others that it knows.
func (s *Store) Addresses() (addresses []string) {
	for _, id := range append([]string{s.config.Node}, s.knownNodes()...) {
		if address, ok := s.AddressOf(id); ok {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// dial looks up a node's current address and connects to it.
func (s *Store) dial(ctx context.Context, id string) (net.Conn, error) {
	address, ok := s.AddressOf(id)
	if !ok {
		return nil, unknownAddress(id)
	}
	return s.config.DialFunc(ctx, address)
}

func unknownAddress(id string) error { return fmt.Errorf("the address of node %s is unknown", id) }

// ReconnectPeers makes later calls to other nodes use the current certificate.
func (s *Store) ReconnectPeers() { s.peers.reconnectAll() }

// PeerConn returns a gRPC connection to another node.
func (s *Store) PeerConn(id string) (*grpc.ClientConn, error) {
	conn, err := s.peers.conn(id)
	if err != nil {
		return nil, err
	}
	return conn.ClientConn, nil
}

// ReplaceGossipKeys replaces GossipConfig.Key and OtherKey on a running node. It does nothing if gossip
// is disabled.
func (s *Store) ReplaceGossipKeys(key, other []byte) error {
	if s.gossip == nil {
		return nil
	}
	if err := s.gossip.SetKeys(key, other); err != nil {
		return err
	}
	s.log.LogAttrs(s.life, slog.LevelInfo, "gossip keys changed", slog.Any("keys", s.gossip.Keys()))
	return nil
}

// gossipKeys returns the ids of the gossip keys that this node accepts.
func (s *Store) gossipKeys() []string {
	if s.gossip == nil {
		return nil
	}
	return s.gossip.Keys()
}

// peerCreds are the TLS credentials for calls to one peer. They build a new TLS configuration for each
// handshake, so that a reconnect picks up a renewed certificate.
type peerCreds struct {
	credentials.TransportCredentials
	own  *pki.Credentials
	node string
}

func newPeerCreds(own *pki.Credentials, node string) credentials.TransportCredentials {
	return peerCreds{TransportCredentials: credentials.NewTLS(own.PeerClientTLS(node)), own: own, node: node}
}

func (c peerCreds) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return credentials.NewTLS(c.own.PeerClientTLS(c.node)).ClientHandshake(ctx, authority, conn)
}

func (c peerCreds) Clone() credentials.TransportCredentials { return newPeerCreds(c.own, c.node) }

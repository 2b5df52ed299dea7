package store

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"google.golang.org/grpc"

	"acquired/fsm/core/command"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
	"acquired/server/transport/pki"
)

// A certificate identifies a node for years, even after the node is removed. Only the Raft configuration says
// whether the node is currently a member. A node that is not a member may only call Hello and Join.

// IsMember reports whether the node has joined a cluster and runs Raft.
func (s *Store) IsMember() bool { return s.raft.Load() != nil }

// members returns the ids in this node's newest Raft configuration, or nil if it has no configuration yet.
func (s *Store) members() (ids []string) {
	r := s.raft.Load()
	if r == nil {
		return nil
	}
	for _, server := range r.GetConfiguration().Configuration().Servers {
		ids = append(ids, string(server.ID))
	}
	return ids
}

// CheckPeerIsMember returns nil if a node may make the call: on its own behalf, or in the name
// of the caller whose call it forwards.
func (s *Store) CheckPeerIsMember(ctx context.Context, c *call.Info) error {
	method, _ := grpc.Method(ctx)
	if method == statev1.Peer_Hello_FullMethodName {
		return nil
	}
	if err := s.checkCallerSite(ctx, c.Node); err != nil {
		return err
	}
	if method == statev1.Peer_Join_FullMethodName {
		return nil
	}
	members := s.members()
	switch {
	case slices.Contains(members, c.Node):
		return nil
	// This node has no configuration yet, so it has nothing that the caller could learn or change.
	case len(members) == 0 && !c.Forwarded:
		return nil
	}
	// This node may be the one that is behind, so the caller may try another.
	return fault.Unserved(fault.Definite, "node %s is not a member of the cluster, according to node %s", c.Node, s.config.Node)
}

// requireMember wraps an incoming Raft connection, so that it is closed if the remote node is not a member.
func (s *Store) requireMember(conn net.Conn) net.Conn {
	c := &memberConn{Conn: conn, store: s}
	if t, ok := conn.(*tls.Conn); ok {
		// The TLS handshake has already rejected every certificate that does not belong to a node.
		who, err := pki.IdentityOf(t.ConnectionState().PeerCertificates[0])
		if err == nil && who.Role == pki.RoleNode {
			c.node = who.Name
		}
	}
	return c
}

// memberConn is an incoming Raft connection that checks the remote node's membership on every read.
type memberConn struct {
	net.Conn
	store     *Store
	node      string
	confirmed time.Time // when others last said that the node is a member
}

// confirmedFor is how long a positive result of peersConfirmMember is reused.
const confirmedFor = 5 * time.Second

func (c *memberConn) Read(b []byte) (int, error) {
	read, err := c.Conn.Read(b)
	if err != nil {
		select {
		case c.store.connClosed <- struct{}{}:
		default:
		}
		return read, err
	}
	switch {
	case slices.Contains(c.store.members(), c.node), time.Since(c.confirmed) < confirmedFor:
		return read, nil
	case c.store.peersConfirmMember(c.node):
		c.confirmed = time.Now()
		return read, nil
	}
	c.store.onRefused(nodeAddress(c.node), fmt.Errorf("the peer sent Raft messages, but is not one of the cluster's members %v", c.store.members()))
	c.Close()
	return 0, io.EOF
}

// peersConfirmMember reports whether a node is a member although this node's configuration does not list it. The
// local configuration may be out of date, and the unlisted node may be the very leader that is sending the new
// one. So this node asks its peers, and believes the peer with the highest applied index.
func (s *Store) peersConfirmMember(id string) bool {
	members := s.members()
	ask := members
	if len(members) == 0 {
		ask = s.knownNodes()
	}
	ask = slices.DeleteFunc(slices.Clone(ask), func(other string) bool { return other == id || other == s.config.Node })
	if s.IsLeader() || len(members) > 0 && len(ask) == 0 {
		// A leader has the newest configuration itself. Otherwise, there is no other member to ask.
		return false
	}
	var furthest *statev1.HelloResponse
	for _, answer := range s.peers.helloAll(s.life, ask) {
		if len(answer.Members) > 0 && (furthest == nil || answer.Applied > furthest.Applied) {
			furthest = answer
		}
	}
	if furthest != nil {
		return slices.Contains(furthest.Members, id)
	}
	// Membership is unknown: the cluster is forming, or all members that this node knows were
	// replaced while it was away.
	view := s.machine.View(command.Caller{})
	defer view.Close()
	return !system.Removed(view, id)
}

package client

import (
	"slices"
	"time"
)

// minConnectionAge limits how often a client reconnects while no node has a quorum.
const minConnectionAge = 3 * time.Second

// reconnect opens a new connection to the address of a node that has lost the cluster. An
// address that is no member's may be a load balancer's or a DNS name, which then leads to another node.
// Calls under way keep the old connection, and the last of them closes it. mu is held, and so is the node.
func (s *nodes) reconnect(old *node) {
	at := slices.Index(s.ring, old)
	if at < 0 || s.closed || s.isListed(old) || time.Since(old.added) < minConnectionAge {
		return
	}
	conn, err := s.open(old.address)
	if err != nil {
		return
	}
	s.ring[at] = &node{address: old.address, conn: conn, added: time.Now(), learned: old.learned, down: old.down}
	if s.preferred == old {
		s.preferred = s.ring[at]
	}
	s.draining = append(s.draining, old)
}

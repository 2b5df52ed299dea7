package store

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/store/gossip"
)

// A node finds the others through gossip, through their calls, and at the addresses that it saved in site.json.
// Gossip alone is not enough: it starts from a fixed list, whose nodes may all be down or have moved. A site is
// one Raft cluster. A cluster rebuilt from a backup is a second site, and may use the same node ids.

// callerTable holds the addresses of this cluster's nodes that have called since the process started. A node
// with an empty data directory also adds the running members that it finds: see tryToForm.
type callerTable struct {
	mu        sync.Mutex
	addresses map[string]string // by id
}

func (t *callerTable) add(id, address string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.addresses == nil {
		t.addresses = make(map[string]string)
	}
	t.addresses[id] = address
}

func (t *callerTable) address(id string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.addresses[id]
}

func (t *callerTable) ids() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Sorted(maps.Keys(t.addresses))
}

func (t *callerTable) forget(matches func(id string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.addresses, func(id, _ string) bool { return matches(id) })
}

// noteCaller records the address of a node that sent Hello, if it belongs to this node's cluster. A node
// with an empty data directory has no site id to compare, so it accepts any caller that considers it a
// member.
func (s *Store) noteCaller(id string, req *statev1.HelloRequest) {
	isPeer := req.CallsMember
	if s.ownDisk.Load() != nil {
		// A node's disk number rises whenever it joins with an empty disk. A caller that reports a lower number
		// than the recorded one is running on a disk that has since been replaced.
		wasReplaced := req.Disks.GetNodes()[id].GetNumber() < s.site.record.Load().Disks[id].Number
		isPeer = s.trustsReport(id, req.Disks) && !wasReplaced
	}
	if isPeer && id != s.config.Node {
		s.callers.add(id, req.Address)
	}
}

// AddressOf returns a node's address. It is only a hint: the TLS certificate proves which node answers.
func (s *Store) AddressOf(id string) (string, bool) {
	if id == s.config.Node {
		return s.address, true
	}
	// If two processes use one node id, gossip reports the newer. Prefer the known address while its process
	// is still running.
	lastHeard := cmp.Or(s.callers.address(id), s.site.record.Load().Members[id])
	if slices.Contains(s.gossipedAddresses(id), lastHeard) && !s.site.isForeignAddress(lastHeard) {
		return lastHeard, true
	}
	gossiped := s.gossipedNode(id)
	if gossiped.Alive && !s.site.isForeignAddress(gossiped.Address) { // another site may have a node with this id
		return gossiped.Address, true
	}
	if s.config.Peers != nil {
		if address, ok := s.config.Peers(id); ok {
			return address, true
		}
	}
	address := cmp.Or(lastHeard, gossiped.Address)
	return address, address != ""
}

// gossipedNode returns gossip's entry for a node, or the zero value if there is none.
func (s *Store) gossipedNode(id string) gossip.Node {
	if s.gossip != nil {
		for _, node := range s.gossip.Nodes() {
			if node.ID == id {
				return node
			}
		}
	}
	return gossip.Node{}
}

// gossipedAddresses returns the addresses of all running processes with the node's name.
func (s *Store) gossipedAddresses(id string) []string {
	if s.gossip == nil {
		return nil
	}
	return s.gossip.LiveAddresses(id)
}

// knownNodes returns the other nodes that are configured, gossiped or remembered, or that have called.
func (s *Store) knownNodes() []string {
	ids := slices.AppendSeq(s.callers.ids(), maps.Keys(s.site.record.Load().Members))
	ids = slices.DeleteFunc(ids, s.wasRemoved)
	ids = append(ids, s.config.InitialNodes...)
	if s.gossip != nil {
		for _, node := range s.gossip.Nodes() {
			ids = append(ids, node.ID)
		}
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	return slices.DeleteFunc(ids, func(id string) bool { return id == s.config.Node })
}

// discoveryTime returns how long the node waits for calls before it starts Raft. Only a node that could
// elect itself waits. Its cluster may have grown since its configuration was written or its disk was copied,
// and it can only learn that from a member's call.
func (s *Store) discoveryTime() time.Duration {
	if !s.couldLeadAlone() {
		return 0
	}
	if s.gossip == nil {
		return s.config.Timing.Discovery
	}
	return cmp.Or(s.config.Timing.Discovery, 3*s.config.Timing.Heartbeat)
}

// couldLeadAlone reports whether the node believes that it is the only member, and so could elect itself.
func (s *Store) couldLeadAlone() bool {
	if s.config.Standby || s.CheckCurrent() != nil {
		return false
	}
	if s.phase() == phaseFresh {
		return len(s.config.InitialNodes) == 1
	}
	record := s.refreshSite()
	return record.Site.ID != 0 && len(record.Members) == 0 && !record.ForgotMembers
}

package store

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/transport/pki"
)

// This file searches for other sites: clusters with the same name and CA as this one, such as the original
// of a rebuilt cluster (see site.go). Their nodes are called foreign. Each node periodically sends Hello to
// the addresses where a foreign node might be. Hello carries both sides' generations, which is how an old
// site learns that it has been replaced.

const (
	// searchInterval is how often a node searches for other sites.
	searchInterval = 2 * time.Second
	// searchTimeout is long enough for a busy node at a distant site.
	searchTimeout = 5 * time.Second
	// searchPeriod is how long after a rebuild or take-over a node keeps calling the old sites' addresses.
	searchPeriod = 366 * 24 * time.Hour
	// foreignNodeTTL is how long a foreign node is remembered after its last response.
	foreignNodeTTL  = 15 * time.Second
	maxForeignNodes = 64
)

// foreignNode holds the last response from a node of another site.
type foreignNode struct {
	answer     *statev1.HelloResponse
	receivedAt time.Time
}

// searchSites looks for other sites until the node stops. Waiting to be called is not enough, because an old
// site may not know this site's addresses.
func (s *Store) searchSites() {
	ticker := time.NewTicker(searchInterval)
	defer ticker.Stop()
	for {
		changed := s.nodesChanged()
		s.saveSite()
		s.greetAll(s.life, s.searchAddresses(), searchTimeout)
		select {
		case <-ticker.C:
		case <-changed:
		case <-s.life.Done():
			return
		}
	}
}

// searchAddresses returns the addresses to search: those of earlier sites, of live gossip nodes, and of
// recently seen foreign nodes. This site's members are normally left out, because watchMembers calls them.
// During a drill (a recovery rehearsal), there is no search.
func (s *Store) searchAddresses() (addresses []string) {
	record := s.refreshSite()
	if record.Drill {
		return nil
	}
	if record.Successor != nil { // superseded: tell the other members, which the new site may be unable to reach
		return slices.Collect(maps.Values(record.Members))
	}
	// Began and Generation are the times of the rebuild and of the take-over, in Unix milliseconds.
	rebuiltAt := time.UnixMilli(int64(max(record.Site.Began, record.Site.Generation)))
	if record.Site.AwaitsTakeOver || s.clock.System().Sub(rebuiltAt) < searchPeriod {
		addresses = slices.Clone(record.Site.FormerAddresses)
	}
	if s.gossip != nil {
		for _, node := range s.gossip.Nodes() {
			if node.Alive {
				addresses = append(addresses, node.Address)
			}
		}
	}
	own := s.siteAddresses()
	addresses = slices.DeleteFunc(addresses, func(address string) bool { return slices.Contains(own, address) })
	addresses = slices.AppendSeq(addresses, maps.Keys(s.site.recentForeign()))
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

// greetAll sends Hello to all addresses concurrently, and returns the responses of foreign nodes.
func (s *Store) greetAll(ctx context.Context, addresses []string, timeout time.Duration) []*statev1.HelloResponse {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answers := make([]*statev1.HelloResponse, len(addresses))
	var group sync.WaitGroup
	for i, address := range addresses {
		group.Go(func() {
			answer, isForeign, _ := s.greet(ctx, anyNode, address)
			if isForeign {
				answers[i] = answer
			}
		})
	}
	group.Wait()
	return slices.DeleteFunc(answers, func(answer *statev1.HelloResponse) bool { return answer == nil })
}

// anyNode makes greet accept whichever node is at an address.
const anyNode = ""

// greet sends Hello over a new connection, and records the response. The node at the address must have the
// given id, unless id is anyNode.
func (s *Store) greet(ctx context.Context, id, address string) (answer *statev1.HelloResponse, isForeign bool, err error) {
	conn, err := grpc.NewClient("passthrough:///site",
		grpc.WithTransportCredentials(newPeerCreds(s.config.Credentials, id)),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return s.config.DialFunc(ctx, address) }),
	)
	if err != nil {
		return nil, false, err
	}
	defer conn.Close()
	req := s.helloRequest(id)
	siteInfoOnly := id == anyNode && s.isOnlyFormerAddress(address)
	// Either node could be a clone of the other's cluster, so omit the fields that would make them peers.
	if siteInfoOnly {
		req = &statev1.HelloRequest{Site: req.Site}
	}
	var from peer.Peer
	answer, err = statev1.NewPeerClient(conn).Hello(ctx, req, grpc.Peer(&from))
	if err != nil {
		return nil, false, fault.FromGRPC(err)
	}
	remote, err := pki.IdentityOf(from.AuthInfo.(credentials.TLSInfo).State.PeerCertificates[0])
	if err != nil || remote.Role != pki.RoleNode {
		return nil, false, fmt.Errorf("%s did not present a node certificate", address)
	}
	if siteInfoOnly {
		answer.Disks = nil
	}
	return answer, s.noteAnswer(remote.Name, answer), nil
}

// noteAnswer processes the Hello response of an authenticated node, and reports whether that node is
// foreign. The response can stop this node, by showing that its site is superseded or its disk is stale.
func (s *Store) noteAnswer(node string, answer *statev1.HelloResponse) (isForeign bool) {
	site := siteOf(answer)
	s.meetSite(node, site)
	s.compareDisks(node, answer.Disks)
	isForeign = s.site.record.Load().isForeign(site)

	s.site.mu.Lock()
	defer s.site.mu.Unlock()
	if !isForeign {
		delete(s.site.foreign, answer.Address)
		return false
	}
	_, isKnown := s.site.foreign[answer.Address]
	if !isKnown && len(s.site.foreign) >= maxForeignNodes {
		return true
	}
	s.site.foreign[answer.Address] = foreignNode{answer, time.Now()}
	if !isKnown {
		s.log.LogAttrs(s.life, slog.LevelWarn, "found a node of another cluster with the same name",
			slog.String("node", node), slog.String("address", answer.Address), slog.Uint64("generation", site.Generation))
	}
	return true
}

// recentForeign returns the foreign nodes that answered within foreignNodeTTL, by address, and forgets the
// rest.
func (state *siteState) recentForeign() map[string]foreignNode {
	state.mu.Lock()
	defer state.mu.Unlock()
	maps.DeleteFunc(state.foreign, func(_ string, node foreignNode) bool { return time.Since(node.receivedAt) > foreignNodeTTL })
	return maps.Clone(state.foreign)
}

func (state *siteState) isForeignAddress(address string) bool {
	state.mu.Lock()
	defer state.mu.Unlock()
	node, ok := state.foreign[address]
	return ok && time.Since(node.receivedAt) <= foreignNodeTTL
}

// dialRaft opens a Raft connection to a node. Raft's messages identify neither the sender's site nor its
// disk, so the nodes exchange Hello first. This keeps Raft traffic from reaching another site, and stops a
// node with a stale disk (see stale_disk.go) if its peer knows of a newer one.
func (s *Store) dialRaft(ctx context.Context, id string) (net.Conn, error) {
	address, ok := s.AddressOf(id)
	if !ok {
		return nil, unknownAddress(id)
	}
	conn, err := s.config.DialFunc(ctx, address)
	if err != nil {
		return nil, err
	}
	_, isForeign, err := s.greet(ctx, id, address)
	if isForeign {
		err = foreignError(id)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// isCopy reports whether this site is only a copy, to which clients should not be directed. That is the case
// during a drill, and before a take-over while another site still answers.
func (s *Store) isCopy() bool {
	record := s.site.record.Load()
	return record.Drill || record.Site.AwaitsTakeOver && len(s.site.recentForeign()) > 0
}

// DiagnoseSite adds this site's generation and the known foreign nodes to a Doctor response.
func (s *Store) DiagnoseSite(res *pb.DoctorResponse) {
	record := s.refreshSite()
	res.Generation, res.AwaitsTakeOver = record.Site.Generation, s.AwaitsTakeOver()
	if record.Successor != nil {
		res.SupersededBy = record.Successor.Generation
	}
	foreign := s.site.recentForeign()
	for _, address := range slices.Sorted(maps.Keys(foreign)) {
		answer := foreign[address].answer
		site := siteOf(answer)
		if !site.Drill && !record.Drill {
			node := &pb.ForeignNode{Id: answer.Id, Address: address, Generation: site.Generation, Superseded: site.Successor != nil}
			res.ForeignNodes = append(res.ForeignNodes, node)
		}
	}
}

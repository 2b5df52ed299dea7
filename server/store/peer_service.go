package store

import (
	"context"
	"log/slog"
	"slices"

	"github.com/hashicorp/raft"

	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// peerService serves the calls of other nodes.
type peerService struct {
	statev1.UnimplementedPeerServer
	store *Store
}

// Hello exchanges status with another node. Both sides use it to discover peers, other sites (clusters with the
// same name, see site.go) and disks that have reverted to an earlier state (see stale_disk.go).
func (p *peerService) Hello(ctx context.Context, req *statev1.HelloRequest) (*statev1.HelloResponse, error) {
	s, caller := p.store, call.Of(ctx).Node
	s.meetSite(caller, req.Site)
	s.compareDisks(caller, req.Disks)
	s.noteCaller(caller, req)
	if req.CallsMember && s.trustsReport(caller, req.Disks) {
		s.notePeerMove(caller, req.MovedFrom)
	}
	return s.hello(), nil
}

// helloRequest builds this node's Hello request to the node with the given id.
func (s *Store) helloRequest(to string) *statev1.HelloRequest {
	return &statev1.HelloRequest{
		Site: s.describeSite(), Disks: s.reportDisks(), Address: s.address, MovedFrom: s.movedFrom(),
		CallsMember: s.CheckCurrent() == nil && slices.Contains(s.members(), to),
	}
}

// hello builds this node's Hello response.
func (s *Store) hello() *statev1.HelloResponse {
	res := &statev1.HelloResponse{
		Id: s.config.Node, ClusterId: s.config.Cluster, Phase: s.phase(), Members: s.members(),
		Address: s.address, Version: s.config.Version, Format: system.Format,
		Applied: s.machine.Position().Index, Leader: s.LeaderID(), Unsound: s.DiskStalled(),
		AgeMilliseconds: s.ageMilliseconds(), Behind: s.StaleReason() != "", NeedsSnapshot: s.needsSnapshot(),
		Standby: s.config.Standby, ClusterFormat: s.machine.Position().Format, HttpsUrl: s.config.HTTPSURL(),
	}
	res.Certain = res.Phase != phaseFresh || !s.awaitsCluster.Load()
	res.MovedFrom = s.movedFrom()
	res.Site = s.describeSite()
	res.Disks = s.reportDisks()
	res.InitialNodes = s.initialNodes()
	res.HasDiskKey = new(s.config.DiskKey != nil)
	res.DiskLow = s.space.low.Load()
	res.DiskSlow = s.speed.isSlow()
	res.LogWriteMicroseconds = uint64(s.metrics.recentWrites.reading().median.Microseconds())
	creds := s.config.Credentials
	res.CertificateExpiresUnix, res.Authorities, res.GossipKeys = creds.Expires().Unix(), creds.Authorities(), s.gossipKeys()
	if r := s.raft.Load(); r != nil {
		res.Term = r.CurrentTerm()
	}
	return res
}

func (p *peerService) ReadIndex(ctx context.Context, req *statev1.ReadIndexRequest) (*statev1.ReadIndexResponse, error) {
	if req.AfterIndex != 0 {
		return p.store.appliedAfter(ctx, req.AfterIndex)
	}
	return p.store.leaderReadIndex(ctx, call.Of(ctx).Node, req.Term)
}

func (p *peerService) ConfirmTerm(context.Context, *statev1.ConfirmTermRequest) (*statev1.ConfirmTermResponse, error) {
	r := p.store.raft.Load()
	if r == nil {
		return nil, call.NotFormed()
	}
	return &statev1.ConfirmTermResponse{Term: r.CurrentTerm()}, nil
}

func (p *peerService) HashAt(ctx context.Context, req *statev1.HashAtRequest) (*statev1.HashAtResponse, error) {
	own, err := p.store.ownHashes(ctx, req.Index)
	if err != nil {
		return nil, err
	}
	return &statev1.HashAtResponse{Index: req.Index, Hash: own.hash.Bytes(), AuditHead: own.auditHead}, nil
}

// Join adds the calling node as a non-voter. It is promoted once it has caught up, unless it is a standby.
//
// A voter that returns with an empty disk has forgotten its votes, so it is removed and then added again. A
// majority of the other voters commits both changes. A candidate that lacks their entries then cannot win,
// even if the node votes a second time.
//
// An empty node is refused while a member with the same id still answers and has a log.
func (p *peerService) Join(ctx context.Context, req *statev1.JoinRequest) (*statev1.JoinResponse, error) {
	s, id := p.store, call.Of(ctx).Node
	r := s.raft.Load()
	if r == nil || !s.IsLeader() {
		return nil, s.NotLeader()
	}
	if s.machine.Position().Term != r.CurrentTerm() { // a new leader may not have applied all removals yet
		return nil, fault.Unserved(fault.Definite, "the leader has only just been elected")
	}
	if s.wasRemoved(id) {
		return nil, fault.Denied.New("node %s was taken out of the cluster: to let it rejoin, run `acquired cluster join %s`", id, id)
	}
	if req.Empty {
		if err := s.checkMemberStopped(ctx, id); err != nil {
			s.log.LogAttrs(ctx, slog.LevelWarn, "empty node refused", slog.String("address", req.Address), slog.Any("reason", err))
			return nil, err
		}
	}
	s.membership.Lock()
	defer s.membership.Unlock()
	if req.Empty {
		defer s.emptyJoins.Add(1)
	}
	configuration := r.GetConfiguration().Configuration()
	isMember, suffrage := memberOf(configuration, id)
	// If this cluster has had a site id from the start, a non-member that has a log but no site id must have got
	// that log from another cluster.
	if !isMember && !req.Empty && callerSite(ctx) == 0 && s.refreshSite().Site.FormedWithID {
		return nil, foreignError(id) // its log is from before this cluster was formed
	}
	if isMember && suffrage == raft.Voter && req.Empty {
		if err := s.awaitConfigChange(r.RemoveServer(raft.ServerID(id), 0, membershipTimeout)); err != nil {
			return nil, err
		}
	}
	// An existing member can become a standby here, but cannot stop being one: it may have lost its
	// configuration file along with its disk.
	if !isMember || req.Empty && req.Standby {
		if err := s.recordStandby(id, req.Standby); err != nil {
			return nil, err
		}
	}
	// Add an empty node even if it is already a non-voter. Committing the change proves that this leader's
	// configuration is current.
	if !isMember || req.Empty {
		if err := s.awaitConfigChange(r.AddNonvoter(raft.ServerID(id), raft.ServerAddress(id), 0, membershipTimeout)); err != nil {
			return nil, err
		}
		s.log.LogAttrs(ctx, slog.LevelInfo, "node joined", slog.String("node", id), slog.String("address", req.Address), slog.Bool("standby", s.isStandby(id)))
	}
	return &statev1.JoinResponse{MovedFrom: s.movedFrom()}, nil
}

// awaitConfigChange waits until a membership change is committed.
func (s *Store) awaitConfigChange(future raft.IndexFuture) error {
	if err := future.Error(); err != nil {
		return s.applyError(err)
	}
	return nil
}

func memberOf(c raft.Configuration, id string) (member bool, suffrage raft.ServerSuffrage) {
	for _, s := range c.Servers {
		if string(s.ID) == id {
			return true, s.Suffrage
		}
	}
	return false, raft.Nonvoter
}

// Leave tells this node that it was removed from the cluster.
func (p *peerService) Leave(ctx context.Context, _ *statev1.PeerLeaveRequest) (*statev1.PeerLeaveResponse, error) {
	p.store.reportRemoval(ctx, call.Of(ctx).Node)
	return &statev1.PeerLeaveResponse{}, nil
}

// SealingKeys returns the ids of the keys that this node has for decrypting the root key.
func (p *peerService) SealingKeys(context.Context, *statev1.SealingKeysRequest) (*statev1.SealingKeysResponse, error) {
	return &statev1.SealingKeysResponse{Ids: p.store.config.SealingKeys}, nil
}

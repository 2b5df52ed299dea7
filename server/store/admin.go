package store

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// hashTimeout is how long Hashes waits for a lagging node to catch up. It allows for Raft's backoff: Raft retries
// a node that was unreachable after at most 10 s.
const hashTimeout = 15 * time.Second

// Status reports the state of every node, as seen from this one.
func (s *Store) Status(ctx context.Context) *pb.StatusResponse {
	at := s.machine.Position()
	return &pb.StatusResponse{
		ClusterId: s.config.Cluster, Node: s.config.Node, Leader: s.LeaderID(), Term: s.term(),
		Index: at.Index, Format: at.Format, Nodes: s.NodeStatuses(ctx),
	}
}

// term returns the current Raft term, or zero before the node is a member.
func (s *Store) term() uint64 {
	if r := s.raft.Load(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}

// RaftStats returns the statistics of the Raft library.
func (s *Store) RaftStats() (map[string]string, error) {
	r := s.raft.Load()
	if r == nil {
		return nil, call.NotFormed()
	}
	return r.Stats(), nil
}

// NodeStatuses returns the status of every node in the Raft configuration, and of any other node that this node
// has discovered, for example through gossip. It leaves out nodes that have departed.
func (s *Store) NodeStatuses(ctx context.Context) []*pb.NodeStatus {
	var configuration raft.Configuration
	if r := s.raft.Load(); r != nil {
		configuration = r.GetConfiguration().Configuration()
	}
	ids := slices.DeleteFunc(s.knownNodes(), s.hasDeparted)
	ids = append(ids, s.config.Node)
	for _, server := range configuration.Servers {
		ids = append(ids, string(server.ID))
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	waitForClocks := s.pollClocks(ids)
	answers := s.peers.helloAll(ctx, slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id == s.config.Node }))
	answers[s.config.Node] = s.hello()
	waitForClocks()
	// Lag is measured against the highest index that any up-to-date node has applied.
	var newest uint64
	for _, answer := range answers {
		// Skip a node that needs a snapshot, because a restore that never completed can leave it at any index.
		if !answer.Behind && !answer.NeedsSnapshot {
			newest = max(newest, answer.Applied)
		}
	}
	var statuses []*pb.NodeStatus
	for _, id := range ids {
		statuses = append(statuses, s.nodeStatus(id, configuration, answers[id], newest))
	}
	return statuses
}

// hasDeparted reports whether a node was taken out of the cluster and no longer runs. Gossip and initial_nodes still
// name such a node.
func (s *Store) hasDeparted(id string) bool {
	return s.wasRemoved(id) && !s.gossipedNode(id).Alive
}

func (s *Store) nodeStatus(id string, configuration raft.Configuration, answer *statev1.HelloResponse, newest uint64) *pb.NodeStatus {
	status := &pb.NodeStatus{Id: id, Suffrage: "none"}
	status.Address, _ = s.AddressOf(id)
	if member, suffrage := memberOf(configuration, id); member {
		switch {
		case suffrage == raft.Voter:
			status.Suffrage = "voter"
		case s.isStandby(id), answer.GetStandby():
			status.Suffrage = "standby"
		default:
			status.Suffrage = "nonvoter"
		}
	}
	if answer != nil {
		status.Healthy = !answer.Unsound && answer.Phase != phaseFresh && !answer.Behind
		status.AgeMilliseconds = answer.AgeMilliseconds
		status.Applied, status.Version, status.Supports = answer.Applied, answer.Version, answer.Format
		status.Lag = newest - min(newest, answer.Applied)
		status.CertificateExpiresUnix, status.Authorities = answer.CertificateExpiresUnix, answer.Authorities
		status.GossipKeys = answer.GossipKeys
	}
	s.fillClockStatus(status)
	return status
}

// Hashes asks all members for their state hash and audit head at the index of this node.
func (s *Store) Hashes(ctx context.Context) (*pb.HashResponse, error) {
	r := s.raft.Load()
	if r == nil {
		return nil, call.NotFormed()
	}
	if err := s.WaitFresh(ctx); err != nil {
		return nil, err
	}
	var ids []string
	for _, server := range r.GetConfiguration().Configuration().Servers {
		ids = append(ids, string(server.ID))
	}
	ctx, cancel := context.WithTimeout(ctx, hashTimeout)
	defer cancel()
	index := s.machine.Position().Index
	res := &pb.HashResponse{}
	for _, answer := range s.hashesAt(ctx, ids, index) {
		hash := &pb.NodeHash{Id: answer.node, Index: index}
		if answer.err != nil {
			hash.Error = fault.FromGRPC(answer.err).Error()
		} else {
			hash.Hash = answer.hash.String()
			hash.AuditHead = answer.auditHead
		}
		res.Nodes = append(res.Nodes, hash)
	}
	slices.SortFunc(res.Nodes, func(a, b *pb.NodeHash) int { return strings.Compare(a.Id, b.Id) })
	return res, nil
}

// TransferLeader hands the leadership to the named node, or to the most up-to-date one, and waits until it serves.
func (s *Store) TransferLeader(ctx context.Context, req *pb.TransferLeaderRequest) (*pb.TransferLeaderResponse, error) {
	r := s.raft.Load()
	if r == nil {
		return nil, call.NotFormed()
	}
	if req.Id == s.config.Node {
		return s.confirmLeader(ctx, req.Id)
	}
	if req.Id != "" {
		if err := s.checkTarget(ctx, r, req.Id); err != nil {
			return nil, err
		}
	}
	term := r.CurrentTerm()
	if err := s.transferLeadership(ctx, req.Id); err != nil {
		return nil, fault.Unserved(fault.Definite, "leadership was not transferred: %v", err)
	}
	leader, err := s.leaderAfter(ctx, term)
	switch {
	case err != nil:
		return nil, err
	case leader == s.config.Node, req.Id != "" && leader != req.Id:
		// The chosen node can lose the election if it lacks the newest log entries.
		return nil, fault.Unserved(fault.Definite, "leadership was not transferred as requested: node %s won the election", leader)
	}
	return s.confirmLeader(ctx, leader)
}

// leaderPoll is how often a transfer checks on the new leader.
const leaderPoll = 10 * time.Millisecond

// confirmLeader waits until the node has committed an entry as the leader, and a quorum confirms its term.
func (s *Store) confirmLeader(ctx context.Context, id string) (*pb.TransferLeaderResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, membershipTimeout)
	defer cancel()
	poll := time.NewTicker(leaderPoll)
	defer poll.Stop()
	for {
		_, err := s.reads.index(ctx)
		if s.LeaderID() != id {
			return nil, fault.Unserved(fault.Unknown, "node %s is no longer the leader", id)
		}
		if err == nil {
			return &pb.TransferLeaderResponse{Leader: id}, nil
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return nil, fault.Unserved(fault.Unknown, "node %s was elected, but is not serving requests yet: %v", id, err)
		}
	}
}

// leaderAfter waits for the leader of a term after the one given, which may be this
// node again.
func (s *Store) leaderAfter(ctx context.Context, term uint64) (string, error) {
	poll := time.NewTicker(leaderPoll)
	defer poll.Stop()
	for {
		r, leader := s.raft.Load(), s.LeaderID()
		if leader != "" && r.CurrentTerm() > term && (leader != s.config.Node || r.State() == raft.Leader) {
			return leader, nil
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return "", fault.Unserved(fault.Unknown, "the leader stepped down, but no new leader has been elected yet")
		}
	}
}

// checkTarget returns an error unless the target of a leadership transfer is a voter that responds and has nearly
// caught up.
func (s *Store) checkTarget(ctx context.Context, r *raft.Raft, id string) error {
	member, suffrage := memberOf(r.GetConfiguration().Configuration(), id)
	if !member || suffrage != raft.Voter {
		return fault.NotFound.New("node %q is not a voter in the cluster", id)
	}
	answer, err := s.peers.hello(ctx, id)
	if err != nil {
		return fault.Conflict.New("node %s is not responding", id)
	}
	if lag := s.machine.Position().Index - min(answer.Applied, s.machine.Position().Index); lag > caughtUpLag {
		return fault.Conflict.New("cannot transfer leadership: node %s is %d log entries behind, and the limit is %d", id, lag, caughtUpLag)
	}
	return nil
}

// Diagnose returns the part of a Doctor response that concerns storage, peers and the clock.
func (s *Store) Diagnose() *pb.DoctorResponse {
	room := s.diskRoom()
	return &pb.DoctorResponse{
		Silent: s.peerHealth.silent(), DiskFree: room.free, DiskSize: room.size, LogBytes: s.logBytes(), StateBytes: s.stateBytes(),
		SlowDisk: s.describeSlowDisk(), LowDiskVoters: s.lowDiskVoters(), DiskMinFree: room.minFree(s.config.Limits.MinFreeBytes),
		LogWriteMicroseconds: uint64(s.metrics.recentWrites.median().Microseconds()), UnixNanos: s.clock.System().UnixNano(),
	}
}

// AllHaveSealingKey returns an error unless every other member confirms that it has the sealing key with the given
// id. Sealing keys decrypt the cluster's root key.
func (s *Store) AllHaveSealingKey(ctx context.Context, key string) error {
	r := s.raft.Load()
	if r == nil {
		return call.NotFormed()
	}
	for _, member := range r.GetConfiguration().Configuration().Servers {
		id := string(member.ID)
		if id == s.config.Node {
			continue
		}
		keys, err := s.sealingKeysOf(ctx, id)
		if err != nil {
			return fault.Conflict.New("cannot check the sealing keys of node %s, and every member must be checked: %v", id, fault.FromGRPC(err))
		}
		if !slices.Contains(keys, key) {
			return fault.Conflict.New("node %s does not have sealing key %s, the first key of node %s: add the key to its sealing.key file and restart it", id, key, s.config.Node)
		}
	}
	return nil
}

func (s *Store) sealingKeysOf(ctx context.Context, id string) ([]string, error) {
	client, err := s.peers.peer(id)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	res, err := client.SealingKeys(ctx, &statev1.SealingKeysRequest{}, grpc.WaitForReady(true))
	return res.GetIds(), err
}

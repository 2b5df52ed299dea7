package server

import (
	"context"
	"sync"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/rpc"
	"acquired/server/transport/call"
	"acquired/server/transport/pki"
)

// clusterService implements the Cluster gRPC service, through which operators inspect and administer the nodes.
type clusterService struct {
	pb.UnimplementedClusterServer
	node *Node
	// removing serializes node removals. Otherwise two concurrent removals could each pass the quorum check by counting
	// the node that the other is removing.
	removing sync.Mutex
}

// mayObserve returns an error unless the caller may see the cluster's status. It checks the permission against this
// node's local state, so that it works without a leader.
func (s *clusterService) mayObserve(ctx context.Context) error {
	_, err := rpc.ReadLocal(ctx, s.node.rpc, system.Observe, &pb.StatusRequest{})
	return err
}

// mayAdminister returns an error unless the caller may administer the cluster. It also uses the local state.
func (s *clusterService) mayAdminister(ctx context.Context) error {
	_, err := rpc.ReadLocal(ctx, s.node.rpc, system.Administer, &pb.StatusRequest{})
	return err
}

// mayChange is like mayAdminister, for calls that write afterwards. It attaches a log index to the response only if the
// check fails. Clients use the first index in a response to read their own writes, so on success that index must come
// from the write and not from this check.
func (s *clusterService) mayChange(ctx context.Context) error {
	_, index, err := s.node.rpc.QueryLocal(ctx, system.Administer.Definition, &pb.StatusRequest{})
	if err != nil {
		call.SetIndex(ctx, index)
	}
	return err
}

func (s *clusterService) Status(ctx context.Context, _ *pb.StatusRequest) (*pb.StatusResponse, error) {
	if err := s.mayObserve(ctx); err != nil {
		return nil, err
	}
	res := s.node.store.Status(ctx)
	view := s.node.store.View(command.Caller{})
	defer view.Close()
	res.AwaitsResume = system.HeldKinds(view)
	return res, nil
}

func (s *clusterService) Hash(ctx context.Context, _ *pb.HashRequest) (*pb.HashResponse, error) {
	if err := s.mayObserve(ctx); err != nil {
		return nil, err
	}
	return s.node.store.Hashes(ctx)
}

func (s *clusterService) Members(ctx context.Context, _ *pb.MembersRequest) (*pb.MembersResponse, error) {
	if err := s.mayObserve(ctx); err != nil {
		return nil, err
	}
	view := s.node.store.View(command.Caller{})
	defer view.Close()
	return &pb.MembersResponse{Nodes: s.node.store.NodeStatuses(ctx), Removed: system.RemovedNodes(view)}, nil
}

func (s *clusterService) Admit(ctx context.Context, req *pb.AdmitRequest) (*pb.AdmitResponse, error) {
	if err := pki.ValidateName("node id", req.Id); err != nil {
		return nil, err
	}
	return rpc.Propose(ctx, s.node.rpc, system.AdmitNode, req)
}

// Leave removes a healthy node. Unlike Remove, it requires the node to respond, and the node is told to exit.
func (s *clusterService) Leave(ctx context.Context, req *pb.LeaveRequest) (*pb.LeaveResponse, error) {
	if _, err := s.removeNode(ctx, &pb.RemoveRequest{Id: req.Id}, true); err != nil {
		return nil, err
	}
	return &pb.LeaveResponse{}, nil
}

func (s *clusterService) Remove(ctx context.Context, req *pb.RemoveRequest) (*pb.RemoveResponse, error) {
	return s.removeNode(ctx, req, false)
}

// removeNode implements Leave and Remove. It succeeds only once the cluster no longer needs the node. If mustAnswer is
// set, it refuses to remove an unreachable node.
func (s *clusterService) removeNode(ctx context.Context, req *pb.RemoveRequest, mustAnswer bool) (*pb.RemoveResponse, error) {
	if err := s.mayChange(ctx); err != nil {
		return nil, err
	}
	if !s.removing.TryLock() {
		return nil, fault.Unserved(fault.Definite, "another removal is in progress: retry when it has finished")
	}
	defer s.removing.Unlock()
	n := s.node
	if err := n.store.CheckRemoval(ctx, req, mustAnswer); err != nil {
		return nil, err
	}
	if req.Id == n.config.Node {
		return s.removeLeader(ctx, req)
	}
	res, err := rpc.Propose(ctx, n.rpc, system.RemoveNode, req)
	if err != nil {
		return nil, err
	}
	if err := n.store.FinishRemoval(ctx, req.Id); err != nil {
		return nil, err
	}
	return res, nil
}

// removeLeader handles a request to remove this node, which is the leader. It transfers leadership and forwards the
// request to the new leader. If the transfer fails, the node stays a full member.
func (s *clusterService) removeLeader(ctx context.Context, req *pb.RemoveRequest) (*pb.RemoveResponse, error) {
	if _, err := s.node.store.TransferLeader(ctx, &pb.TransferLeaderRequest{}); err != nil {
		return nil, fault.Unserved(fault.Definite, "node %s was not removed, because it could not transfer leadership first: %v", req.Id, err)
	}
	res := &pb.RemoveResponse{}
	if err := s.node.rpc.HandOn(ctx, pb.Cluster_Remove_FullMethodName, req, res); err != nil {
		return nil, err
	}
	return res, nil
}

func (s *clusterService) TransferLeader(ctx context.Context, req *pb.TransferLeaderRequest) (*pb.TransferLeaderResponse, error) {
	if err := s.mayAdminister(ctx); err != nil {
		return nil, err
	}
	return s.node.store.TransferLeader(ctx, req)
}

// ReplaceRootKey creates a new root key and re-encrypts all secrets with it. The root key is itself encrypted with this
// node's primary sealing key (its key-encryption key), so every member must have that sealing key.
func (s *clusterService) ReplaceRootKey(ctx context.Context, req *pb.ReplaceRootKeyRequest) (*pb.ReplaceRootKeyResponse, error) {
	if err := s.mayChange(ctx); err != nil {
		return nil, err
	}
	n := s.node
	if err := n.store.AllHaveSealingKey(ctx, n.config.KeyEncryptionKey.ID()); err != nil {
		return nil, err
	}
	res, err := n.keyring.ReplaceRootKey(call.Of(ctx).Caller.Principal, req.ForgetSecrets, req.EndAccessKeys)
	if err != nil {
		return nil, err
	}
	n.keyring.MaintainKeys(ctx) // creates new keys to replace any that were discarded
	call.SetIndex(ctx, res.Index)
	return res, nil
}

// PreviewRootKey lists the secrets that ReplaceRootKey would revoke, and changes nothing.
func (s *clusterService) PreviewRootKey(ctx context.Context, req *pb.PreviewRootKeyRequest) (*pb.PreviewRootKeyResponse, error) {
	if _, err := rpc.Read(ctx, s.node.rpc, system.Administer, &pb.StatusRequest{}); err != nil {
		return nil, err
	}
	v, err := s.node.store.LatestView(ctx, command.Caller{})
	if err != nil {
		return nil, err
	}
	defer v.Close()
	revoked, err := s.node.keyring.PreviewRootKey(v, req.ForgetSecrets, req.EndAccessKeys)
	return &pb.PreviewRootKeyResponse{Revoked: revoked}, err
}

// Upgrade raises the cluster's format, the version of its replicated state and rules, to that of this release.
func (s *clusterService) Upgrade(ctx context.Context, _ *pb.UpgradeRequest) (*pb.UpgradeResponse, error) {
	if err := s.mayChange(ctx); err != nil {
		return nil, err
	}
	oldFormat := s.node.store.Position().Format
	if err := s.node.store.Upgrade(ctx); err != nil {
		return nil, err
	}
	call.SetIndex(ctx, s.node.store.Position().Index)
	res := &pb.UpgradeResponse{Format: system.Format}
	// From StandingFormat on, renaming or removing a principal invalidates its certificates. An upgrade across that
	// format can therefore invalidate existing certificates, and the response lists them.
	if oldFormat < identity.StandingFormat {
		v := s.node.store.View(command.Caller{})
		defer v.Close()
		res.EndedCertificates = identity.CertificatesEndedByUpgrade(v)
	}
	return res, nil
}

package store

import (
	"context"
	"log/slog"
	"slices"

	"github.com/hashicorp/raft"

	"acquired/fsm/core/command"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A removal has two steps. A command marks the node as removed, which keeps it from rejoining, and
// then Raft's configuration changes. The node counts towards the quorum until that is committed.

// CheckRemoval refuses to remove a node that is not a member, or that the cluster needs for a quorum.
// It accepts a node that is already marked as removed, so that a removal can be repeated.
func (s *Store) CheckRemoval(ctx context.Context, req *pb.RemoveRequest, mustAnswer bool) error {
	view, err := s.LatestView(ctx, command.Caller{})
	if err != nil {
		return err
	}
	isMarked := system.Removed(view, req.Id)
	view.Close()
	if isMarked {
		return nil
	}
	if mustAnswer && req.Id != s.config.Node {
		if _, err := s.peers.hello(ctx, req.Id); err != nil {
			return fault.Conflict.New("node %q is not responding, so it cannot leave gracefully: remove it instead", req.Id)
		}
	}
	configuration := s.raft.Load().GetConfiguration().Configuration()
	if member, _ := memberOf(configuration, req.Id); !member {
		return fault.NotFound.New("node %q is not a member of the cluster", req.Id)
	}
	return s.checkQuorumWithout(ctx, configuration, req)
}

// checkQuorumWithout refuses to remove the last voter. Unless the request is forced, it also refuses a removal
// after which too few working voters would remain for a quorum.
func (s *Store) checkQuorumWithout(ctx context.Context, configuration raft.Configuration, req *pb.RemoveRequest) error {
	view := s.machine.View(command.Caller{})
	defer view.Close()
	var left []string
	for _, server := range configuration.Servers {
		id := string(server.ID)
		if server.Suffrage == raft.Voter && id != req.Id && !system.Removed(view, id) {
			left = append(left, id)
		}
	}
	if len(left) == 0 {
		return fault.Conflict.New("cannot remove node %s: it is the only voter", req.Id)
	}
	others := slices.DeleteFunc(slices.Clone(left), func(id string) bool { return id == s.config.Node })
	answering := len(left) - len(others)
	for _, answer := range s.peers.helloAll(ctx, others) {
		if answer.Phase != phaseFresh && !answer.Unsound { // an empty or stalled disk commits nothing
			answering++
		}
	}
	if quorum := len(left)/2 + 1; answering < quorum && !req.Force {
		return fault.Conflict.New("removing node %s would stop the cluster: only %d of the remaining %d voters respond, and %d are needed; use force to remove it anyway",
			req.Id, answering, len(left), quorum)
	}
	return nil
}

// FinishRemoval takes another node, which is marked as removed, out of the configuration, and notifies
// it. It returns nil only once a majority of the remaining voters has the change.
func (s *Store) FinishRemoval(ctx context.Context, id string) error {
	err := s.commitRemoval(id)
	s.logOutcome(ctx, err, "node taken out", "cannot finish the removal of the node", slog.String("node", id))
	if err != nil {
		return err
	}
	s.dismiss(ctx, id)
	return nil
}

// commitRemoval commits a Raft configuration without the node. It does so even if the newest configuration already
// lacks the node, because that configuration may not be committed yet.
func (s *Store) commitRemoval(id string) error {
	s.membership.Lock()
	defer s.membership.Unlock()
	if !s.wasRemoved(id) {
		return fault.Conflict.New("node %s rejoined the cluster after this request removed it", id)
	}
	change := s.raft.Load().RemoveServer(raft.ServerID(id), 0, membershipTimeout)
	if err := s.awaitConfigChange(change); err != nil {
		return fault.Unserved(fault.Unknown, "the removal of node %s has begun, but a majority of the remaining voters has not confirmed it: %v", id, err)
	}
	return nil
}

// removeExpelledNodes finishes removals that were interrupted. A removed leader transfers leadership first.
func (s *Store) removeExpelledNodes(ctx context.Context) {
	view := s.machine.View(command.Caller{})
	removed := system.RemovedNodes(view)
	view.Close()
	for _, id := range removed {
		if !slices.Contains(s.members(), id) {
			continue
		}
		if id == s.config.Node {
			err := s.transferLeadership(ctx, "")
			s.logOutcome(ctx, err, "leadership handed over before leaving", "cannot hand over the leadership before leaving")
			return
		}
		_ = s.FinishRemoval(ctx, id) // it logs a failure, and the next round tries again
	}
}

// dismiss notifies a node, which may be dead, that it is no longer a member.
func (s *Store) dismiss(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	client, err := s.peers.peer(id)
	if err == nil {
		_, err = client.Leave(ctx, &statev1.PeerLeaveRequest{})
	}
	if err != nil {
		s.log.LogAttrs(ctx, slog.LevelInfo, "the node that was taken out does not answer", slog.String("node", id), slog.Any("error", err))
	}
}

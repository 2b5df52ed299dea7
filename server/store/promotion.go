package store

import (
	"context"
	"log/slog"
	"slices"

	"github.com/hashicorp/raft"

	statev1 "acquired/proto/acquired/state/v1"
)

// promoteNonvoters promotes the non-voters that have caught up. It skips standbys, which are non-voters that have
// asked never to be promoted.
func (s *Store) promoteNonvoters(ctx context.Context) {
	r := s.raft.Load()
	future := r.GetConfiguration()
	// Until a new leader has applied an entry of its own term, its state may not list all standbys.
	if future.Error() != nil || !s.HasAppliedTerm() {
		return
	}
	at := s.machine.Position()
	for _, member := range future.Configuration().Servers {
		if member.Suffrage != raft.Nonvoter || s.isStandby(string(member.ID)) {
			continue
		}
		joins := s.emptyJoins.Load()
		ask, cancel := context.WithTimeout(ctx, helloTimeout)
		answer, err := s.peers.hello(ask, string(member.ID))
		cancel()
		// Unsound means that the node's disk is stalled.
		if err != nil || answer.Unsound || answer.Standby || answer.Applied+caughtUpLag < at.Index {
			continue
		}
		if answer.Format < at.Format { // its release is too old, so it will stop before it has caught up
			continue
		}
		if answer.Phase != phaseFresh && s.isDiskRemembered(ctx, string(member.ID), answer.Disks) {
			s.promote(ctx, member, joins)
		}
	}
}

// isDiskRemembered reports whether a majority of the voters has saved the number that identifies a non-voter's
// current disk (docs/adr/0054). If the node later starts from an earlier disk, any majority that it joins then
// includes a voter that knows of the newer disk, and exposes the old one.
func (s *Store) isDiskRemembered(ctx context.Context, id string, report *statev1.DiskReport) bool {
	number := report.GetNodes()[id].GetNumber()
	if number == 0 { // there is nothing to remember
		return true
	}
	voters, err := s.voters(s.raft.Load())
	if err != nil {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(voters), func(voter string) bool { return voter == s.config.Node })
	answers := s.peers.helloAll(ctx, others)
	answers[s.config.Node] = s.hello()
	witnesses := 0
	for _, answer := range answers {
		known := answer.Disks.GetNodes()[id]
		if known.GetNumber() == number && known.GetSaved() {
			witnesses++
		}
	}
	return witnesses > len(voters)/2
}

// promote makes a non-voter a voter, unless it has left or become a standby meanwhile.
// joins is the value of emptyJoins from before the node was checked.
func (s *Store) promote(ctx context.Context, node raft.Server, joins uint64) {
	s.membership.Lock()
	defer s.membership.Unlock()
	// If a node with an empty disk has asked to join since the check, it may have replaced this one.
	if s.emptyJoins.Load() != joins {
		return
	}
	r, id := s.raft.Load(), string(node.ID)
	if member, _ := memberOf(r.GetConfiguration().Configuration(), id); !member || s.isStandby(id) {
		return
	}
	err := s.awaitConfigChange(r.AddVoter(node.ID, node.Address, 0, membershipTimeout))
	s.logOutcome(ctx, err, "node promoted to voter", "cannot promote the node to voter", slog.String("node", id))
}

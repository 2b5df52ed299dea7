package store

import (
	"context"
	"log/slog"

	"github.com/hashicorp/raft"
)

// promoteNonvoters gives a vote to non-voters that have caught up, and are no standbys.
func (s *Store) promoteNonvoters(ctx context.Context) {
	r := s.raft.Load()
	future := r.GetConfiguration()
	if future.Error() != nil || !s.HasAppliedTerm() { // it may not know all standbys yet
		return
	}
	applied := s.machine.Position().Index
	for _, member := range future.Configuration().Servers {
		if member.Suffrage != raft.Nonvoter || s.isStandby(string(member.ID)) {
			continue
		}
		ask, cancel := context.WithTimeout(ctx, helloTimeout)
		answer, err := s.peers.hello(ask, string(member.ID))
		cancel()
		if err != nil || answer.Unsound || answer.Standby || answer.Applied+promotionLag < applied {
			continue
		}
		s.promote(ctx, member)
	}
}

// promote makes a non-voter a voter, unless it has left or become a standby meanwhile.
func (s *Store) promote(ctx context.Context, node raft.Server) {
	s.membership.Lock()
	defer s.membership.Unlock()
	r, id := s.raft.Load(), string(node.ID)
	if member, _ := memberOf(r.GetConfiguration().Configuration(), id); !member || s.isStandby(id) {
		return
	}
	err := s.awaitConfigChange(r.AddVoter(node.ID, node.Address, 0, membershipTimeout))
	s.log.LogAttrs(ctx, slog.LevelInfo, "node promoted to voter", slog.String("node", id), slog.Any("error", err))
}

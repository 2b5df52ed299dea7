package store

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
)

// watchLeader makes elections sooner after the process of the leader has ended. A follower
// that only hears nothing has to be patient: the leader may be slow. But a leader whose
// address refuses connections leads no more, even if its process starts again.
//
// The election itself is as always: no voter that hears a leader takes part.
func (s *Store) watchLeader() {
	r, patience := s.raft.Load(), s.config.Timing.Heartbeat
	if voters, err := s.voters(r); err == nil && slices.Equal(voters, []string{s.config.Node}) {
		_ = s.setFastElection(true) // no other can lead: it begins at once
	}
	ticker := time.NewTicker(patience / 20)
	defer ticker.Stop()
	leader := ""
	var ended time.Time // when its address refused a connection
	for {
		hungUp := false
		select {
		case <-ticker.C:
		case <-s.hungUp:
			hungUp = true
		case <-s.life.Done():
			return
		}
		if id := s.LeaderID(); id != "" {
			leader = id
		}
		heard := r.LastContact()
		silence := time.Since(heard)
		// Leaders send something in a fifth of the time.
		suspect := (hungUp || silence > patience*3/10) && silence < 3*patience && leader != "" && leader != s.config.Node
		if suspect && !ended.After(heard) && s.hasEnded(leader) {
			ended = time.Now()
			s.log.LogAttrs(s.life, slog.LevelInfo, "the process of the leader has ended", slog.String("leader", leader))
		}
		// A cluster that has no leader for long may be too slow for short elections.
		sooner := ended.After(heard) && leader != s.config.Node &&
			silence >= patience/2+s.electionRank(r, leader)*patience/20 && silence < 3*patience
		if err := s.setFastElection(sooner); err != nil {
			s.log.LogAttrs(s.life, slog.LevelWarn, "the time until an election was not changed", slog.Any("error", err))
		}
	}
}

// hasEnded reports whether the system on which the node ran refuses connections to it.
func (s *Store) hasEnded(id string) bool {
	ctx, cancel := context.WithTimeout(s.life, s.config.Timing.Heartbeat)
	defer cancel()
	conn, err := s.dial(ctx, id)
	if err == nil {
		conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// electionRank returns this node's position in the order in which voters start elections.
// Simultaneous candidates split the vote. The first candidate gets no votes, because the others
// still trust the leader, and then votes for a later one. So a node that could serve immediately
// goes last.
func (s *Store) electionRank(r *raft.Raft, leader string) time.Duration {
	voters, err := s.voters(r)
	if err != nil {
		return 0
	}
	voters = slices.DeleteFunc(voters, func(id string) bool { return id == leader })
	slices.Sort(voters)
	turn := max(0, slices.Index(voters, s.config.Node))
	if s.clock.IsKnown() && s.machine.Position().Index+promotionLag >= r.LastIndex() {
		turn += len(voters)
	}
	return time.Duration(turn)
}

// setFastElection makes raft wait half as long before an election, which is as long as a
// leader may go without hearing its followers, or as long as always.
func (s *Store) setFastElection(sooner bool) error {
	heartbeat, election := s.config.Timing.Heartbeat, s.config.Timing.Election
	if sooner {
		heartbeat, election = heartbeat/2, heartbeat/2
	}
	return s.reloadRaftConfig(func(c *raft.ReloadableConfig) { c.HeartbeatTimeout, c.ElectionTimeout = heartbeat, election })
}

// reloadRaftConfig updates the settings that raft can change while running.
func (s *Store) reloadRaftConfig(change func(*raft.ReloadableConfig)) error {
	s.tuning.Lock()
	defer s.tuning.Unlock()
	r := s.raft.Load()
	before := r.ReloadableConfig()
	after := before
	change(&after)
	if after == before {
		return nil
	}
	return r.ReloadConfig(after)
}

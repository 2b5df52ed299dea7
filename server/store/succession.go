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

// watchForLeaderExit speeds up the election after the leader's process has exited. A silent leader may
// just be slow, so followers normally wait for the full heartbeat timeout. But if its address refuses
// connections, the process is gone, and would restart as a follower.
//
// Only the timeouts change, so a wrong guess is safe: voters that still hear from a leader reject the
// candidate.
func (s *Store) watchForLeaderExit() {
	r := s.raft.Load()
	timeout := s.config.Timing.Heartbeat
	if voters, err := s.voters(r); err == nil && slices.Equal(voters, []string{s.config.Node}) {
		_ = s.setFastElection(true) // a sole voter has nobody to wait for
	}
	ticker := time.NewTicker(timeout / 20)
	defer ticker.Stop()
	leader := ""
	var refusedAt time.Time // when the leader's address last refused a connection
	for {
		connClosed := false
		select {
		case <-ticker.C:
		case <-s.connClosed:
			connClosed = true
		case <-s.life.Done():
			return
		}
		if id := s.LeaderID(); id != "" {
			leader = id
			s.held.leaderSeen.Store(new(time.Now()))
		}
		lastContact := r.LastContact()
		silence := time.Since(lastContact)
		// If there is still no leader after three timeouts, the cluster may be too slow for fast elections.
		mayHurry := leader != "" && leader != s.config.Node && silence < 3*timeout
		// A healthy leader sends a heartbeat within a fifth of the timeout.
		suspect := connClosed || silence > timeout*3/10
		if mayHurry && suspect && !refusedAt.After(lastContact) && s.refusesConnections(leader) {
			refusedAt = time.Now()
			s.log.LogAttrs(s.life, slog.LevelInfo, "the process of the leader has ended", slog.String("leader", leader))
		}
		fast := false
		if mayHurry && refusedAt.After(lastContact) {
			// Voters switch to the short timeouts one after another, a twentieth of the timeout apart.
			stagger := time.Duration(s.electionRank(r, leader)) * timeout / 20
			fast = silence >= timeout/2+stagger
		}
		if err := s.setFastElection(fast); err != nil {
			s.log.LogAttrs(s.life, slog.LevelWarn, "the time until an election was not changed", slog.Any("error", err))
		}
	}
}

// refusesConnections reports whether the node's host is up but nothing listens on its port.
func (s *Store) refusesConnections(id string) bool {
	ctx, cancel := context.WithTimeout(s.life, s.config.Timing.Heartbeat)
	defer cancel()
	conn, err := s.dial(ctx, id)
	if err == nil {
		conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// electionRank returns this node's position in the order in which voters start elections. They take
// turns because simultaneous candidates split the vote.
//
// The first candidate usually loses, because the other voters still trust the old leader and reject it. But that
// candidate has given up on the old leader, so it will vote for a later one. A late position is therefore an
// advantage. It goes to the nodes that could serve immediately and at full speed: those that know the time, have a
// fast disk, and have applied nearly all of their log.
func (s *Store) electionRank(r *raft.Raft, leader string) int {
	voters, err := s.voters(r)
	if err != nil {
		return 0
	}
	voters = slices.DeleteFunc(voters, func(id string) bool { return id == leader })
	slices.Sort(voters)
	rank := max(0, slices.Index(voters, s.config.Node))
	if s.clock.IsKnown() && !s.speed.isSlow() && s.machine.Position().Index+caughtUpLag >= r.LastIndex() {
		rank += len(voters)
	}
	return rank
}

// setFastElection switches between the configured timeouts and half the heartbeat timeout. The shorter value
// equals the leader's lease, and is the lowest that Raft accepts.
func (s *Store) setFastElection(fast bool) error {
	heartbeat, election := s.config.Timing.Heartbeat, s.config.Timing.Election
	if fast {
		heartbeat, election = heartbeat/2, heartbeat/2
	}
	return s.reloadRaftConfig(func(c *raft.ReloadableConfig) { c.HeartbeatTimeout, c.ElectionTimeout = heartbeat, election })
}

// reloadRaftConfig updates the settings that raft can change while running.
func (s *Store) reloadRaftConfig(change func(*raft.ReloadableConfig)) error {
	s.raftConfigMu.Lock()
	defer s.raftConfigMu.Unlock()
	r := s.raft.Load()
	before := r.ReloadableConfig()
	after := before
	change(&after)
	if after == before {
		return nil
	}
	return r.ReloadConfig(after)
}

package store

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/store/clock"
	"acquired/server/transport/call"
)

// This file runs the leader's periodic duties, one round every leaderInterval. The state machine has no clock of
// its own: it uses the log time, which is the timestamp of the newest entry. A tick is a command that advances the
// log time, so that the state machine runs the background work that has become due.

const (
	// membershipTimeout limits one change of the Raft configuration.
	membershipTimeout = 10 * time.Second
	// leaderInterval is the time between two rounds of leaderLoop.
	leaderInterval = 500 * time.Millisecond
	// caughtUpLag is how many entries a node may be behind and still count as caught up: for promotion to
	// voter, for a leadership transfer, and for its rank in an election.
	caughtUpLag = 256
	// stepDownInterval is how often a leader with a wrong clock tries to hand over. Each attempt blocks
	// writes.
	stepDownInterval = 10 * time.Second
)

// IsLeader reports whether this node believes that it is the leader. It may have been replaced without
// knowing it yet.
func (s *Store) IsLeader() bool {
	r := s.raft.Load()
	return r != nil && r.State() == raft.Leader
}

// LeaderID returns the id of the leader, or "" when the node knows of none.
func (s *Store) LeaderID() string {
	r := s.raft.Load()
	if r == nil {
		return ""
	}
	_, id := r.LeaderWithID()
	return string(id)
}

// watchLeadership starts leaderLoop when the node becomes the leader, and stops it when the node steps
// down. Raft's channel keeps only the newest change, so leaderLoop checks the term itself.
func (s *Store) watchLeadership(notify <-chan bool) {
	stop := func() {}
	defer func() { stop() }()
	for {
		select {
		case leading := <-notify:
			s.reportHealth()
			stop()
			stop = func() {}
			term := s.raft.Load().CurrentTerm()
			s.log.LogAttrs(s.life, slog.LevelInfo, "leadership changed", slog.Bool("leader", leading), slog.Uint64("term", term))
			if !leading {
				continue
			}
			ctx, cancel := context.WithCancel(s.life)
			done := make(chan struct{})
			go func() { defer close(done); s.leaderLoop(ctx) }()
			stop = func() { cancel(); <-done }
		case <-s.life.Done():
			return
		}
	}
}

// leaderLoop runs the leader's periodic duties until ctx ends. It proposes a tick at the start of each
// term. Once an entry of the new term is applied, so are all those of earlier terms, and the leader can
// serve latest reads.
func (s *Store) leaderLoop(ctx context.Context) {
	select {
	case <-s.clock.Known:
	case <-ctx.Done():
		return
	}
	ticker := time.NewTicker(leaderInterval)
	defer ticker.Stop()
	leadingSince := time.Now()
	serviceTick := s.config.Hooks.Lead()
	if s.machine.Position().Index == 0 && s.config.History != nil {
		s.writeHistory(ctx)
	}
	for {
		if awaitsFirstFormat(s.machine.Position()) {
			s.chooseFirstFormat(ctx)
		}
		if !s.HasAppliedTerm() || s.isTickDue() {
			s.proposeTick(ctx)
			s.reportHealth() // the first tick of a term makes the leader ready
		}
		if s.HasServedFormat() {
			serviceTick(ctx)
		}
		if s.clock.IsWrong() && time.Since(s.lastStepDown) >= stepDownInterval {
			s.lastStepDown = time.Now()
			s.stepDownForClock(ctx)
		}
		s.stepDownIfDiskIsSlow(ctx, leadingSince)
		s.removeExpelledNodes(ctx)
		s.promoteNonvoters(ctx)
		if !s.awaitRound(ctx, ticker.C) {
			return
		}
	}
}

// stepPause is the pause between two steps of background work, which lets other writes through.
const stepPause = 50 * time.Millisecond

// awaitRound waits for the leader's next round, and meanwhile proposes ticks to work off any backlog. It
// returns false if ctx ends first.
func (s *Store) awaitRound(ctx context.Context, round <-chan time.Time) bool {
	isWritable := true
	for {
		var step <-chan time.Time
		if isWritable && s.hasBacklog() {
			step = time.After(stepPause)
		}
		select {
		case <-step:
			err := s.ProposeSystem(system.Tick.Name, &statev1.TickRequest{})
			isWritable = err == nil // after a failure, the next round retries and logs the error
		case <-round:
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// hasBacklog reports whether the last entry left background work unfinished.
func (s *Store) hasBacklog() bool {
	view := s.machine.View(command.Caller{})
	defer view.Close()
	at, ok := s.due.nextDue(view)
	return ok && at <= view.Time+1
}

// AdvanceBacklog does up to maxSteps steps of the background work that is due, without waiting for the
// leader's next round.
func (s *Store) AdvanceBacklog(ctx context.Context, maxSteps int) error {
	for range maxSteps {
		view := s.machine.View(command.Caller{})
		at, ok := fsm.Due(view)
		isDue := ok && at <= view.Time
		view.Close()
		if !isDue || ctx.Err() != nil {
			break
		}
		if err := s.ProposeSystem(system.Tick.Name, &statev1.TickRequest{}); err != nil {
			return err
		}
	}
	return nil
}

// proposeTick advances the log time, which lets the state machine do the work that is due, such as
// expiring holds.
func (s *Store) proposeTick(ctx context.Context) {
	if err := s.ProposeSystem(system.Tick.Name, &statev1.TickRequest{}); err != nil && ctx.Err() == nil {
		s.log.LogAttrs(ctx, slog.LevelWarn, "tick was not applied", slog.Any("error", err))
	}
}

// stepDownForClock transfers leadership to a node whose clock is right. If there is none, this node
// keeps leading, since the log time does not come from its own clock.
func (s *Store) stepDownForClock(ctx context.Context) {
	r := s.raft.Load()
	voters, err := s.voters(r)
	if err != nil {
		return
	}
	// Poll the clocks again first. A node whose clock has also just gone wrong would hand the leadership back.
	waitForClocks := s.pollClocks(voters)
	waitForClocks()
	for _, member := range r.GetConfiguration().Configuration().Servers {
		if member.Suffrage != raft.Voter || !s.hasCorrectClock(string(member.ID)) {
			continue
		}
		if s.serving.Err() != nil || !s.IsLeader() {
			return
		}
		err := s.transferLeadership(ctx, string(member.ID))
		to := slog.String("to", string(member.ID))
		if err == nil {
			s.log.LogAttrs(ctx, slog.LevelWarn, "leadership handed over, as the clock of this node is wrong", to)
			return
		}
		s.log.LogAttrs(ctx, slog.LevelWarn, "cannot hand over the leadership, although the clock of this node is wrong", to, slog.Any("error", err))
	}
}

// dueCache remembers fsm.Due for one log index. Finding the head of a queue skips all its deleted rows that
// have not been compacted, which an idle node should not repeat in every round.
type dueCache struct {
	index uint64
	at    int64
	ok    bool
}

func (c *dueCache) nextDue(view *command.ReadView) (at int64, ok bool) {
	if c.index != view.Index {
		c.index = view.Index
		c.at, c.ok = fsm.Due(view)
	}
	return c.at, c.ok
}

// isTickDue reports whether background work is due, or the log time has not advanced for clock.MaxIdle.
func (s *Store) isTickDue() bool {
	view := s.machine.View(command.Caller{})
	defer view.Close()
	now := s.clock.Now()
	at, ok := s.due.nextDue(view)
	isWorkDue := ok && at <= now.UnixNano()
	idleTime := now.Sub(time.Unix(0, view.Time))
	return isWorkDue || idleTime >= clock.MaxIdle
}

// watchMembership asks to rejoin the cluster whenever the node has no leader but its peers do, because
// it may have been dropped from the configuration. If it is denied, the node exits: normally if it has
// heard from a leader since it started, and otherwise with an error.
func (s *Store) watchMembership() {
	ticker := time.NewTicker(membershipInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-s.life.Done():
			return
		}
		if s.LeaderID() != "" || s.CheckCurrent() != nil {
			continue
		}
		for _, answer := range s.peers.helloAll(s.life, s.knownNodes()) {
			if answer.Leader == "" || answer.Leader == s.config.Node {
				continue
			}
			if err := s.join(s.life, answer.Leader, false); errors.Is(err, fault.Denied) {
				if r := s.raft.Load(); r != nil && !r.LastContact().IsZero() {
					s.reportRemoval(s.life, answer.Leader)
				} else {
					s.fatal(err)
				}
				return
			}
			break
		}
	}
}

const membershipInterval = 2 * time.Second

// HasAppliedTerm reports whether the state has an entry of the current term. On a leader, that means
// that it has applied everything committed in earlier terms.
func (s *Store) HasAppliedTerm() bool {
	r := s.raft.Load()
	return r != nil && s.machine.Position().Term == r.CurrentTerm()
}

// WaitForOwnTerm waits up to one heartbeat timeout for a new leader to apply the writes of earlier terms.
func (s *Store) WaitForOwnTerm(ctx context.Context) error {
	if s.HasAppliedTerm() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.config.Timing.Heartbeat)
	defer cancel()
	for {
		index := s.applied.index()
		if s.HasAppliedTerm() {
			return nil
		}
		if s.applied.wait(ctx, index+1) != nil {
			return call.LeaderChange(fault.Definite, "the leader has only just been elected")
		}
	}
}

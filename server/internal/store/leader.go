package store

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"acquired/fsm"
	"acquired/fsm/command"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/internal/clock"
)

const (
	// membershipTimeout bounds one change of the configuration.
	membershipTimeout = 10 * time.Second
	leaderInterval    = 500 * time.Millisecond
	// A non-voter is promoted when it is at most this many entries behind.
	promotionLag = 256
	// yieldInterval is how often a leader with a wrong clock tries to hand over: while
	// it tries nothing is written.
	yieldInterval = 10 * time.Second
)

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

// watchLeadership runs the leader's duties while the node leads. The channel keeps only the newest
// change, so lead checks the term itself.
func (s *Store) watchLeadership(notify <-chan bool) {
	stop := func() {}
	defer func() { stop() }()
	for {
		select {
		case leading := <-notify:
			stop()
			stop = func() {}
			term := s.raft.Load().CurrentTerm()
			s.log.LogAttrs(s.life, slog.LevelInfo, "leadership changed", slog.Bool("leader", leading), slog.Uint64("term", term))
			if !leading {
				continue
			}
			ctx, cancel := context.WithCancel(s.life)
			done := make(chan struct{})
			go func() { defer close(done); s.lead(ctx) }()
			stop = func() { cancel(); <-done }
		case <-s.life.Done():
			return
		}
	}
}

// lead runs on the leader. Its first entry shows that all entries of earlier
// terms are applied; until then latest reads are refused.
func (s *Store) lead(ctx context.Context) {
	select {
	case <-s.clock.Known:
	case <-ctx.Done():
		return
	}
	ticker := time.NewTicker(leaderInterval)
	defer ticker.Stop()
	serviceTick := s.config.Hooks.Lead()
	isNew := s.machine.Position().Index == 0
	if isNew && s.config.History != nil {
		s.writeHistory(ctx)
	}
	for {
		if isNew { // the format of a new cluster is the newest that all its nodes know
			_, err := s.raiseFormat(ctx)
			isNew = err != nil
		}
		if s.machine.Position().Term != s.raft.Load().CurrentTerm() || s.isTickDue() {
			s.tick(ctx)
		}
		serviceTick(ctx)
		if s.clock.IsWrong() && time.Since(s.yielded) >= yieldInterval {
			s.yielded = time.Now()
			s.stepDownForClock(ctx)
		}
		s.removeExpelledNodes(ctx)
		s.promoteNonvoters(ctx)
		if !s.awaitRound(ctx, ticker.C) {
			return
		}
	}
}

// stepPause leaves the log to other writes between two steps of background work.
const stepPause = 50 * time.Millisecond

// awaitRound continues background work until the leader's next round. It returns false if ctx ends first.
func (s *Store) awaitRound(ctx context.Context, round <-chan time.Time) bool {
	isWritable := true
	for {
		var step <-chan time.Time
		if isWritable && s.hasBacklog() {
			step = time.After(stepPause)
		}
		select {
		case <-step:
			isWritable = s.ProposeSystem(system.Tick.Name, &statev1.TickRequest{}) == nil // the next round logs a failure
		case <-round:
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// shortStepFormat makes the steps of billing so short that one in each round is too few.
const shortStepFormat = 5

// hasBacklog reports whether the last log entry has left background work to the next.
func (s *Store) hasBacklog() bool {
	view := s.machine.View(command.Caller{})
	defer view.Close()
	at, ok := s.due.of(view)
	return ok && at <= view.Time+1 && system.CurrentFormat(view) >= shortStepFormat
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

func (s *Store) tick(ctx context.Context) {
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
	s.pollClocks(voters)() // one that has just gone wrong as well would hand it back
	for _, member := range r.GetConfiguration().Configuration().Servers {
		offset, heard := s.clock.OffsetOf(string(member.ID))
		if member.Suffrage != raft.Voter || !heard || offset.Abs() > clock.Slack {
			continue
		}
		if s.serving.Err() != nil || !s.IsLeader() {
			return
		}
		err := s.transferLeadership(ctx, string(member.ID))
		s.log.LogAttrs(ctx, slog.LevelWarn, "leadership handed over, as the clock of this node is wrong",
			slog.String("to", string(member.ID)), slog.Any("error", err))
		if err == nil {
			return
		}
	}
}

// dueCache remembers fsm.Due for one log index. Finding the head of a queue skips all its deleted rows that
// have not been compacted, which an idle node should not repeat in every round.
type dueCache struct {
	index uint64
	at    int64
	ok    bool
}

func (c *dueCache) of(view *command.Reading) (at int64, ok bool) {
	if c.index != view.Index {
		c.index = view.Index
		c.at, c.ok = fsm.Due(view)
	}
	return c.at, c.ok
}

// isTickDue reports whether something waits for the log time to move on, or it is old.
func (s *Store) isTickDue() bool {
	view := s.machine.View(command.Caller{})
	defer view.Close()
	now := s.clock.Now()
	at, ok := s.due.of(view)
	return ok && at <= now.UnixNano() || now.Sub(time.Unix(0, view.Time)) >= clock.MaxIdle
}

// watchMembership looks for the cluster when no leader calls, because the node may have been
// removed or forgotten. If a leader has called since it started, the node then exits as if it had
// been dismissed.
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

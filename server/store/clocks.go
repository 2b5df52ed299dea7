package store

import (
	"context"
	"log/slog"
	"time"

	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store/clock"
)

// A node does not trust its own clock alone. It polls the voters' clocks and passes the readings to package
// clock, which derives the log time (the timestamp of new log entries) from the majority. This file does the
// polling, and reports clock problems.

// Clock reports this node's time to another node.
func (p *peerService) Clock(context.Context, *statev1.ClockRequest) (*statev1.ClockResponse, error) {
	s := p.store
	res := &statev1.ClockResponse{UnixNanos: s.clock.Read().Nanos}
	if s.IsLeader() && s.clock.IsKnown() {
		res.LogUnixNanos = s.clock.Now().UnixNano()
	}
	return res, nil
}

// watchClocks compares the clocks of the voters for as long as the node is a member.
func (s *Store) watchClocks() {
	var lastPoll time.Time
	var loggedState clockState
	for {
		var leaderLogTime int64
		voters, err := s.voters(s.raft.Load())
		if err == nil && (time.Since(lastPoll) >= clock.PollInterval || s.clock.InDoubt()) {
			lastPoll = time.Now()
			leaderLogTime = s.pollClocks(voters)()
		}
		now := time.Now()
		voterTimes := s.clock.VoterTimes(now, s.config.Node, voters)
		s.clock.Follow(now, voterTimes, len(voters), max(leaderLogTime, s.machine.Position().Time))
		loggedState = s.logClockChanges(loggedState, voterTimes, len(voters))
		wait := clock.Interval
		if !s.clock.IsKnown() {
			wait = clock.FirstRetry
		}
		select {
		case <-time.After(wait):
		case <-s.life.Done():
			return
		}
	}
}

// pollClocks asks the other nodes for their clocks. The returned function waits for the responses,
// and returns the leader's log time, or 0.
func (s *Store) pollClocks(nodes []string) (wait func() (leaderLogTime int64)) {
	ctx, cancel := context.WithTimeout(s.life, helloTimeout)
	logTimes := make(chan int64, len(nodes))
	for _, node := range nodes {
		go func() { logTimes <- s.pollClock(ctx, node) }()
	}
	return func() (leaderLogTime int64) {
		defer cancel()
		for range nodes {
			leaderLogTime = max(leaderLogTime, <-logTimes)
		}
		return leaderLogTime
	}
}

// pollClock records another node's clock reading. It returns that node's log time, which only a leader
// reports, or 0.
func (s *Store) pollClock(ctx context.Context, node string) (logTime int64) {
	if node == s.config.Node {
		return 0
	}
	client, err := s.peers.peer(node)
	if err != nil {
		return 0
	}
	sentAt := time.Now()
	res, err := client.Clock(ctx, &statev1.ClockRequest{})
	if err != nil {
		return 0
	}
	// Assume that the peer read its clock halfway through the round trip.
	s.clock.RecordPeer(node, clock.Reading{Nanos: res.GetUnixNanos(), Moment: sentAt.Add(time.Since(sentAt) / 2)})
	return res.GetLogUnixNanos()
}

// clockState lists the clock problems that a node currently sees.
type clockState struct {
	// uncertain: a majority of voters has reported, but this node still does not know the time.
	// wrong: this node's clock is off by more than clock.Slack.
	// split: a majority of voters has reported, but no majority agrees.
	// ahead: the log time is ahead of the clocks.
	uncertain, wrong, split, ahead bool
}

// logClockChanges logs each problem that has appeared or cleared since the previous state, and returns the
// current state.
func (s *Store) logClockChanges(previous clockState, voterTimes []int64, voterCount int) clockState {
	offset, known := s.clock.Offset()
	_, agreed := clock.Agreement(voterTimes, voterCount)
	ahead := s.clock.LogAhead(time.Now())
	current := clockState{
		uncertain: !known && len(voterTimes) > voterCount/2, wrong: known && offset.Abs() > clock.Slack,
		split: !agreed && len(voterTimes) > voterCount/2, ahead: ahead > 0,
	}
	logChange := func(hadProblem, hasProblem bool, warning, recoveryMessage string, attrs ...slog.Attr) {
		switch {
		case hasProblem && !hadProblem:
			s.log.LogAttrs(s.life, slog.LevelWarn, warning, attrs...)
		case hadProblem && !hasProblem:
			s.log.LogAttrs(s.life, slog.LevelInfo, recoveryMessage)
		}
	}
	logChange(previous.uncertain, current.uncertain, "the time is not certain: this node writes nothing until it is", "the time is certain")
	logChange(previous.wrong, current.wrong, "the clock of this node is wrong: it is not to lead", "the clock of this node is right again",
		slog.Duration("ahead", offset), slog.Duration("limit", clock.Slack))
	logChange(previous.split, current.split, "no majority of clocks agrees on the time", "a majority of clocks agrees on the time again",
		slog.Int("clocks", len(voterTimes)), slog.Int("voters", voterCount), slog.Duration("limit", clock.Slack))
	logChange(previous.ahead, current.ahead, "the time in the log is ahead of the clocks: it runs at half speed until they have caught up",
		"the clocks have caught up with the time in the log", slog.Duration("ahead", ahead))
	return current
}

// fillClockStatus adds a node's clock offset to its status, if the offset is known.
func (s *Store) fillClockStatus(node *pb.NodeStatus) {
	offset, ok := s.clock.OffsetOf(node.Id)
	if node.Id == s.config.Node {
		offset, ok = s.clock.Offset()
	}
	if ok {
		milliseconds := offset.Milliseconds()
		node.ClockOffsetMilliseconds, node.ClockWrong = &milliseconds, offset.Abs() > clock.Slack
	}
}

// hasCorrectClock reports whether another node's clock is known to agree with the majority.
func (s *Store) hasCorrectClock(id string) bool {
	offset, known := s.clock.OffsetOf(id)
	return known && offset.Abs() <= clock.Slack
}

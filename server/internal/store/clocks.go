package store

import (
	"context"
	"log/slog"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/internal/clock"
)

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
	var asked time.Time
	var said clockState
	for {
		var newest int64
		voters, err := s.voters(s.raft.Load())
		if err == nil && (time.Since(asked) >= clock.PollInterval || s.clock.InDoubt()) {
			asked = time.Now()
			newest = s.pollClocks(voters)()
		}
		moment := time.Now()
		told, count := s.clock.VoterTimes(moment, s.config.Node, voters)
		s.clock.Follow(moment, told, count, max(newest, s.machine.Position().Time))
		said = s.logClockChanges(said, told, count)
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
func (s *Store) pollClocks(nodes []string) (answered func() (newest int64)) {
	ctx, cancel := context.WithTimeout(s.life, helloTimeout)
	answers := make(chan int64, len(nodes))
	for _, node := range nodes {
		go func() { answers <- s.pollClock(ctx, node) }()
	}
	return func() (newest int64) {
		defer cancel()
		for range nodes {
			newest = max(newest, <-answers)
		}
		return newest
	}
}

func (s *Store) pollClock(ctx context.Context, node string) (logTime int64) {
	if node == s.config.Node {
		return 0
	}
	client, err := s.peers.peer(node)
	if err != nil {
		return 0
	}
	asked := time.Now()
	res, err := client.Clock(ctx, &statev1.ClockRequest{})
	if err != nil && status.Code(err) != codes.Unimplemented {
		return 0
	}
	s.clock.RecordPeer(node, clock.Reading{Nanos: res.GetUnixNanos(), Moment: asked.Add(time.Since(asked) / 2)})
	return res.GetLogUnixNanos()
}

// clockState is the status of the clocks, which is logged whenever it changes.
type clockState struct {
	uncertain, wrong, split, ahead bool
}

func (s *Store) logClockChanges(said clockState, told []int64, voters int) clockState {
	offset, known := s.clock.Offset()
	_, agreed := clock.Agreement(told, voters)
	ahead := s.clock.LogAhead(time.Now())
	now := clockState{
		uncertain: !known && len(told) > voters/2, wrong: known && offset.Abs() > clock.Slack,
		split: !agreed && len(told) > voters/2, ahead: ahead > 0,
	}
	say := func(before, after bool, message, over string, attrs ...slog.Attr) {
		switch {
		case after && !before:
			s.log.LogAttrs(s.life, slog.LevelWarn, message, attrs...)
		case before && !after:
			s.log.LogAttrs(s.life, slog.LevelInfo, over)
		}
	}
	say(said.uncertain, now.uncertain, "the time is not certain: this node writes nothing until it is", "the time is certain")
	say(said.wrong, now.wrong, "the clock of this node is wrong: it is not to lead", "the clock of this node is right again",
		slog.Duration("ahead", offset), slog.Duration("limit", clock.Slack))
	say(said.split, now.split, "no majority of clocks agrees on the time", "a majority of clocks agrees on the time again",
		slog.Int("clocks", len(told)), slog.Int("voters", voters), slog.Duration("limit", clock.Slack))
	say(said.ahead, now.ahead, "the time in the log is ahead of the clocks: it runs at half speed until they have caught up",
		"the clocks have caught up with the time in the log", slog.Duration("ahead", ahead))
	return now
}

// fillClockStatus puts into the status of a node how far its clock is off.
func (s *Store) fillClockStatus(of *pb.NodeStatus) {
	offset, ok := s.clock.OffsetOf(of.Id)
	if of.Id == s.config.Node {
		offset, ok = s.clock.Offset()
	}
	if ok {
		milliseconds := offset.Milliseconds()
		of.ClockOffsetMilliseconds, of.ClockWrong = &milliseconds, offset.Abs() > clock.Slack
	}
}

// hasCorrectClock reports whether another node's clock is known to agree with the majority.
func (s *Store) hasCorrectClock(id string) bool {
	offset, heard := s.clock.OffsetOf(id)
	return heard && offset.Abs() <= clock.Slack
}

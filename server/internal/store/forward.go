package store

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/command"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/internal/call"
)

// A follower sends the commands of all its callers to the leader in batches, which costs both nodes
// much less than a gRPC call for each. A second batcher gathers them, just as the leader's gathers
// commands into log entries.

// ErrAnswerLeftOut means that a forwarded command has an answer, which was too large for the
// batch. Sending the command again under its request id returns that answer.
var ErrAnswerLeftOut = fault.Unserved(fault.Unknown, "the answer was too large for a batch")

// Forward has the leader apply a caller's command, and returns the result. The cluster must be at
// format 3 or later.
func (s *Store) Forward(ctx context.Context, c *statev1.Command) fsm.Result {
	if leader := s.LeaderID(); leader == "" || leader == s.config.Node {
		return fsm.Result{Err: s.NotLeader()}
	}
	return s.forwarder.SubmitAll(ctx, []*statev1.Command{c})[0]
}

// forwardEntry is Propose for a follower.
func (s *Store) forwardEntry(entry *statev1.Entry) ([]fsm.Result, error) {
	leader := s.LeaderID()
	if leader == "" || leader == s.config.Node {
		return nil, s.NotLeader()
	}
	client, err := s.peers.peer(leader)
	if err != nil {
		return nil, fault.Unserved(fault.Definite, "%v", err)
	}
	var res *pb.BatchResponse
	err = s.CallLeader(s.life, leader, func(ctx context.Context) (err error) {
		res, err = client.Forward(ctx, &statev1.ForwardRequest{Commands: entry.Commands})
		return err
	})
	if errors.Is(err, fault.Unavailable) {
		return nil, err
	}
	if err != nil { // It is about the batch or this node, and must not pass for the refusal of a command.
		return nil, fault.Unserved(fault.Unknown, "forward to the leader %s: %v", leader, err)
	}
	results := make([]fsm.Result, len(res.Answers))
	for i, answer := range res.Answers {
		s.acknowledged.advance(answer.Index)
		results[i] = ResultOf(answer)
		if answer.Index == 0 && answer.Fault == nil {
			results[i].Err = ErrAnswerLeftOut
		}
	}
	return results, nil
}

// Forward applies the commands that a follower has gathered.
func (p *peerService) Forward(ctx context.Context, req *statev1.ForwardRequest) (*pb.BatchResponse, error) {
	if !p.store.IsLeader() {
		return nil, p.store.NotLeader()
	}
	for _, c := range req.Commands {
		if err := p.store.checkForwarded(c); err != nil {
			return nil, err
		}
		p.store.log.LogAttrs(ctx, slog.LevelDebug, "forwarded command", slog.String("command", c.Name), slog.String("caller", c.Caller.Principal),
			slog.String("request_id", c.RequestId), slog.String("node", call.Of(ctx).Node))
	}
	res := &pb.BatchResponse{Answers: make([]*pb.BatchAnswer, len(req.Commands))}
	// The response must fit into a message, and takes no more memory than the waiting commands may.
	room := min(call.MaxMessage/2, p.store.config.Limits.QueuedBytes)
	for i, result := range p.store.SubmitAll(ctx, req.Commands) {
		res.Answers[i] = AnswerOf(result)
		if room -= int64(proto.Size(res.Answers[i])); room < 0 {
			res.Answers[i].Reset()
		}
	}
	return res, nil
}

// checkForwarded keeps out of the log what would stop every node, and the cluster's own commands.
func (s *Store) checkForwarded(c *statev1.Command) error {
	d, ok := s.machine.Command(c.Name)
	if !ok {
		return fault.Invalid.New("no command %q", call.Truncate(c.Name))
	}
	if _, err := d.Decode(c.Body); err != nil {
		return fault.Invalid.New("%s: the request is malformed: %v", c.Name, err)
	}
	if who := c.Caller.GetPrincipal(); who == "" || who == string(command.System) {
		return fault.Denied.New("a node may forward %s only on behalf of a caller", c.Name)
	}
	return call.CheckRequestID(c.RequestId)
}

// leaderlessElections is how many election timeouts a call outlasts its leader if there is no other.
const leaderlessElections = 4

// CallLeader makes a gRPC call to the leader, and returns its error as a fault. It cancels the call
// soon after another node leads, or when none has for a few elections, since a leader that hangs would
// keep it until its deadline. One that hands over has a heartbeat to answer.
func (s *Store) CallLeader(ctx context.Context, leader string, do func(context.Context) error) error {
	calling, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	heartbeat := s.config.Timing.Heartbeat
	late := time.AfterFunc(heartbeat, func() {
		for led := time.Now(); ; {
			switch current := s.LeaderID(); {
			case current == leader:
				led = time.Now()
			case current != "":
				cancel(errors.New("another node leads now"))
			case time.Since(led) > leaderlessElections*s.config.Timing.Election:
				cancel(errors.New("the cluster has no leader now"))
			}
			select {
			case <-time.After(heartbeat / 10):
			case <-calling.Done():
				return
			}
		}
	})
	defer late.Stop()
	err := fault.FromGRPC(do(calling))
	if errors.Is(err, fault.Unavailable) && calling.Err() != nil && ctx.Err() == nil {
		return fault.Unserved(fault.Unknown, "the leader %s did not answer, and %v", leader, context.Cause(calling))
	}
	return err
}

// AnswerOf returns a result as part of a batch's response.
func AnswerOf(r fsm.Result) *pb.BatchAnswer {
	if r.Err == nil {
		return &pb.BatchAnswer{Index: r.Index, Body: r.Body}
	}
	f, ok := errors.AsType[*fault.Fault](r.Err)
	if !ok {
		f = fault.Internal.New("internal error")
	}
	return &pb.BatchAnswer{Index: r.Index, Fault: &pb.Fault{Kind: string(f.Kind), Message: f.Message, Details: f.Details}}
}

// ResultOf is the inverse of AnswerOf.
func ResultOf(a *pb.BatchAnswer) fsm.Result {
	if f := a.Fault; f != nil {
		return fsm.Result{Index: a.Index, Err: &fault.Fault{Kind: fault.Kind(f.Kind), Message: f.Message, Details: f.Details}}
	}
	return fsm.Result{Index: a.Index, Body: a.Body}
}

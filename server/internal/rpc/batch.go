package rpc

import (
	"context"
	"sync"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/command"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/internal/call"
	"acquired/server/internal/store"
)

type batchService struct {
	pb.UnimplementedBatchServer
	server *Server
}

// Execute puts all calls on their way at once, so that they share log entries,
// and answers when each has its answer.
func (s *batchService) Execute(ctx context.Context, req *pb.BatchRequest) (*pb.BatchResponse, error) {
	if err := checkCount(req); err != nil {
		return nil, err
	}
	defer call.TracePart(ctx, "commit")()
	res := &pb.BatchResponse{Answers: make([]*pb.BatchAnswer, len(req.Calls))}
	commands, places := make([]*statev1.Command, 0, len(req.Calls)), make([]int, 0, len(req.Calls))
	for i, c := range req.Calls {
		if command, err := s.check(ctx, c); err != nil {
			res.Answers[i] = store.AnswerOf(fsm.Result{Err: err})
		} else {
			commands, places = append(commands, command), append(places, i)
		}
	}
	var newest uint64
	for i, result := range s.server.store.SubmitAll(ctx, commands) {
		res.Answers[places[i]] = store.AnswerOf(result)
		newest = max(newest, result.Index)
	}
	call.SetIndex(ctx, newest)
	return res, nil
}

// check returns the command of a call, unless it is refused.
func (s *batchService) check(ctx context.Context, c *pb.BatchCall) (*statev1.Command, error) {
	if err := call.CheckRequestID(c.RequestId); err != nil {
		return nil, err
	}
	d, ok := s.server.store.Command(c.Command)
	switch {
	case !ok:
		return nil, fault.Invalid.New("no command %q", call.Truncate(c.Command))
	case s.server.alone[d.Name]:
		return nil, fault.Invalid.New("command %s cannot be in a batch", d.Name)
	}
	req, err := decode(d, c.Body)
	if err != nil {
		return nil, err
	}
	translated, err := s.server.translateRequest(req)
	if err != nil {
		return nil, err
	}
	body := c.Body
	if translated != req {
		if body, err = (proto.MarshalOptions{Deterministic: true}).Marshal(translated); err != nil {
			return nil, err
		}
		if translated, err = decode(d, body); err != nil { // as every node will
			return nil, err
		}
	}
	return s.server.prepareCommand(ctx, d, c.RequestId, translated, body)
}

// A briefQuery may be in a batch.
type briefQuery struct {
	definition *command.Definition
	// access is set for the accessReads.
	access bool
}

// Read answers each call from a state as new as the headers ask for all of them.
func (s *batchService) Read(ctx context.Context, req *pb.BatchRequest) (*pb.BatchResponse, error) {
	if err := checkCount(req); err != nil {
		return nil, err
	}
	if err := s.server.store.WaitFresh(ctx); err != nil {
		return nil, err
	}
	res := &pb.BatchResponse{Answers: make([]*pb.BatchAnswer, len(req.Calls))}
	var newest uint64
	checkMayVouch := sync.OnceValue(func() error { return s.server.checkMayVouch(ctx) })
	for i, c := range req.Calls {
		body, index, err := s.ask(ctx, c, checkMayVouch)
		if fault.KindOf(err) == fault.Unauthenticated {
			return nil, err // all calls have one caller
		}
		res.Answers[i] = store.AnswerOf(fsm.Result{Index: index, Body: body, Err: err})
		newest = max(newest, index)
	}
	call.SetIndex(ctx, newest)
	return res, nil
}

func (s *batchService) ask(ctx context.Context, c *pb.BatchCall, checkMayVouch func() error) (body []byte, index uint64, err error) {
	query, ok := s.server.brief[c.Command]
	if !ok {
		return nil, 0, fault.Invalid.New("no query %q that can be in a batch", call.Truncate(c.Command))
	}
	if query.access {
		if err := checkMayVouch(); err != nil {
			return nil, 0, err
		}
	}
	req, err := decode(query.definition, c.Body)
	if err != nil {
		return nil, 0, err
	}
	res, index, err := s.server.QueryLocal(ctx, query.definition, req)
	if err != nil {
		return nil, index, err
	}
	body, err = proto.Marshal(res)
	return body, index, err
}

func checkCount(req *pb.BatchRequest) error {
	if n := len(req.Calls); n < 1 || n > call.MaxBatchCalls {
		return fault.Invalid.New("%d calls: a batch holds 1 to %d", n, call.MaxBatchCalls)
	}
	return nil
}

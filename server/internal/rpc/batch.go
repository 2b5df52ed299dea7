package rpc

import (
	"context"
	"errors"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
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
	proposals := make([]*store.Proposal, len(req.Calls))
	res := &pb.BatchResponse{Answers: make([]*pb.BatchAnswer, len(req.Calls))}
	commands := make([]*statev1.Command, len(req.Calls))
	var err error
	for i, c := range req.Calls {
		if commands[i], err = s.check(ctx, c); err != nil {
			res.Answers[i] = faultAnswer(err)
		}
	}
	for i, c := range commands { // one right after the other, or the batcher would begin with the first alone
		if c == nil {
			continue
		}
		if proposals[i], err = s.server.store.Submit(c); err != nil {
			res.Answers[i] = faultAnswer(err)
		}
	}
	var newest uint64
	for i, p := range proposals {
		if p == nil {
			continue
		}
		result, err := p.Wait(ctx)
		if err != nil {
			res.Answers[i] = faultAnswer(err)
			continue
		}
		res.Answers[i] = resultAnswer(result)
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
	return s.server.prepareCommand(ctx, d, c.RequestId, c.Body)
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
	for i, c := range req.Calls {
		body, index, err := s.ask(ctx, c)
		if fault.KindOf(err) == fault.Unauthenticated {
			return nil, err // all calls have one caller
		}
		res.Answers[i] = resultAnswer(fsm.Result{Index: index, Body: body, Err: err})
		newest = max(newest, index)
	}
	call.SetIndex(ctx, newest)
	return res, nil
}

func (s *batchService) ask(ctx context.Context, c *pb.BatchCall) (body []byte, index uint64, err error) {
	d, ok := s.server.brief[c.Command]
	if !ok {
		return nil, 0, fault.Invalid.New("no query %q that can be in a batch", call.Truncate(c.Command))
	}
	req, err := decode(d, c.Body)
	if err != nil {
		return nil, 0, err
	}
	res, index, err := s.server.QueryLocal(ctx, d, req)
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

func resultAnswer(r fsm.Result) *pb.BatchAnswer {
	if r.Err != nil {
		a := faultAnswer(r.Err)
		a.Index = r.Index
		return a
	}
	return &pb.BatchAnswer{Index: r.Index, Body: r.Body}
}

func faultAnswer(err error) *pb.BatchAnswer {
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		f = fault.Internal.New("internal error")
	}
	return &pb.BatchAnswer{Fault: &pb.Fault{Kind: string(f.Kind), Message: f.Message, Details: f.Details}}
}

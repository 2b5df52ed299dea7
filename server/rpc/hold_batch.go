package rpc

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store"
	"acquired/server/transport/call"
)

// holdBatch runs a batch, and retries those of its calls that fail because the leader is changing. A call is
// "open" while it still needs another attempt.
func (s *Server) holdBatch(ctx context.Context, req *pb.BatchRequest, attempt writeAttempt) (proto.Message, error) {
	if err := checkBatchSize(req); err != nil {
		return nil, err
	}
	batch := heldBatch{calls: make([]heldBatchCall, len(req.Calls))}
	for i, c := range req.Calls {
		batch.calls[i].call = c
		batch.open = append(batch.open, &batch.calls[i])
	}
	var last *attemptStream
	_ = s.store.Hold(ctx, func() error {
		last = newAttemptStream(ctx)
		return batch.tryOpenCalls(last.ctx, attempt)
	})
	header := last.collected()
	header.Delete(call.HeaderIndex) // it covers only the last attempt
	_ = grpc.SetHeader(ctx, header)
	if !batch.wasAnswered {
		return nil, batch.whole.err
	}
	res := new(pb.BatchResponse)
	var newest uint64
	for _, c := range batch.calls {
		if c.outcome.inDoubt {
			c.result = fsm.Result{Err: c.outcome.err}
		}
		res.Answers = append(res.Answers, store.AnswerOf(c.result))
		newest = max(newest, c.result.Index)
	}
	call.SetIndex(ctx, newest)
	return res, nil
}

// heldBatch collects the answers to a batch over several attempts.
type heldBatch struct {
	calls []heldBatchCall
	// open are the calls of the next attempt.
	open []*heldBatchCall
	// whole is the outcome of the batch until an attempt returns answers for its calls.
	whole       writeOutcome
	wasAnswered bool
}

type heldBatchCall struct {
	call    *pb.BatchCall
	result  fsm.Result
	outcome writeOutcome
}

// tryOpenCalls makes one attempt, and returns the error of a call that stays open, if any.
func (b *heldBatch) tryOpenCalls(ctx context.Context, attempt writeAttempt) (stillOpen error) {
	req, res := new(pb.BatchRequest), new(pb.BatchResponse)
	for _, c := range b.open {
		req.Calls = append(req.Calls, c.call)
	}
	answer, err := attempt(ctx, req)
	if decoded, ok := answer.(*pb.BatchResponse); ok {
		res = decoded
	} else if err == nil {
		err = proto.Unmarshal(answer.ProtoReflect().GetUnknown(), res)
	}
	b.whole.record(err, false)
	b.wasAnswered = b.wasAnswered || err == nil
	tried := b.open
	b.open = nil
	for i, c := range tried {
		c.result = fsm.Result{Err: err}
		if err == nil {
			c.result = store.ResultOf(res.Answers[i])
		}
		c.outcome.record(c.result.Err, c.result.Index != 0)
		if call.IsLeaderChange(c.result.Err) {
			b.open = append(b.open, c)
			stillOpen = c.result.Err
		}
	}
	return stillOpen
}

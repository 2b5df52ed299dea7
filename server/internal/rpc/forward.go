package rpc

import (
	"context"
	"crypto/rand"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"acquired/fsm"
	"acquired/fsm/command"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/internal/call"
	"acquired/server/internal/store"
)

// forward has the leader serve a write: in a batch with those of other callers if it can be in one.
func (s *Server) forward(ctx context.Context, name string, req proto.Message) (any, error) {
	if c := s.batchable(ctx, name, req); c != nil {
		result := s.store.Forward(ctx, c)
		if result.Index != 0 {
			call.SetIndex(ctx, result.Index)
		}
		if result.Err == nil {
			s.setLeader(ctx)
			res := new(emptypb.Empty)
			res.ProtoReflect().SetUnknown(result.Body)
			return res, nil
		}
		if !errors.Is(result.Err, store.ErrAnswerLeftOut) {
			return nil, result.Err
		}
		res, err := s.forwardWhole(ctx, call.Of(ctx), name, req)
		// These two come before the stored answer is read, and say nothing about the first attempt.
		if errors.Is(err, fault.Unavailable) || errors.Is(err, fault.Unauthenticated) {
			return nil, result.Err
		}
		return res, err
	}
	return s.forwardWhole(ctx, call.Of(ctx), name, req)
}

// forwardBatchFormat is the cluster format from which every leader accepts forwarded commands in batches.
const forwardBatchFormat = 4

// batchable returns the command of a call, or nil if the leader must see the call itself: to run a
// handler or a guard, to reserve memory, to continue a trace, or to refuse it from its newer state.
// Below forwardBatchFormat, the leader may also be too old for batches.
func (s *Server) batchable(ctx context.Context, name string, req proto.Message) *statev1.Command {
	d := s.commands[name]
	if d == nil || s.guards[d.Name] != nil || call.Of(ctx).Forwarded || call.IsTraced(ctx) ||
		s.store.Position().Format < forwardBatchFormat || proto.Size(req) > SmallRequestBytes {
		return nil
	}
	c, _ := s.encodeCommand(ctx, d, req)
	return c
}

// forwardWhole hands the whole call to the leader, in the name of its caller.
func (s *Server) forwardWhole(ctx context.Context, c *call.Info, name string, req proto.Message) (any, error) {
	leader := s.store.LeaderID()
	if c.Forwarded || leader == "" || leader == s.config.Node {
		return nil, s.store.NotLeader()
	}
	conn, err := s.store.PeerConn(leader)
	if err != nil {
		return nil, fault.Unserved(fault.Definite, "%v", err)
	}
	encoded := fsm.EncodeCaller(&c.Caller)
	if err := s.store.CheckForwardFormat(ctx, name, encoded, req); err != nil {
		return nil, err
	}
	caller, err := proto.Marshal(encoded)
	if err != nil {
		return nil, err
	}
	out := metadata.NewOutgoingContext(ctx, metadata.Pairs(call.HeaderCaller, string(caller), call.HeaderRequestID, c.RequestID))
	if c.Fingerprint != "" {
		out = metadata.AppendToOutgoingContext(out, call.HeaderFingerprint, c.Fingerprint)
	}
	res := new(emptypb.Empty) // it keeps the fields that it does not know, and so hands on all
	var header, trailer metadata.MD
	invoke := func(ctx context.Context) error {
		return conn.Invoke(ctx, name, req, res, grpc.Header(&header), grpc.Trailer(&trailer))
	}
	if s.methods[name].unhurried {
		err = fault.FromGRPC(invoke(out))
	} else {
		err = s.store.CallLeader(out, leader, invoke)
	}
	if !s.methods[name].reads {
		s.store.AcknowledgeAnswer(ctx, metadata.Join(header, trailer), err)
	}
	if index := header.Get(call.HeaderIndex); len(index) > 0 {
		_ = grpc.SetHeader(ctx, metadata.Pairs(call.HeaderIndex, index[0]))
	}
	if err != nil {
		return nil, err
	}
	s.setLeader(ctx)
	return res, nil
}

// setLeader tells the caller where to send its next write.
func (s *Server) setLeader(ctx context.Context) {
	if address, ok := s.store.AddressOf(s.store.LeaderID()); ok {
		_ = grpc.SetHeader(ctx, metadata.Pairs(call.HeaderLeader, address))
	}
}

// SubmitAnywhere runs a command for the caller of ctx from a call that is not forwarded itself. A
// follower sends it to the leader as a batch of one. Each use has a new request id.
func (s *Server) SubmitAnywhere(ctx context.Context, d *command.Definition, req proto.Message) error {
	c := call.Of(ctx)
	c.RequestID = rand.Text()
	if s.store.IsLeader() {
		_, err := s.Do(ctx, d, req)
		return err
	}
	body, err := proto.Marshal(req)
	if err != nil {
		return err
	}
	batch := &pb.BatchRequest{Calls: []*pb.BatchCall{{Command: d.Name, RequestId: c.RequestID, Body: body}}}
	raw, err := s.forwardWhole(ctx, c, pb.Batch_Execute_FullMethodName, batch)
	if err != nil {
		return err
	}
	var res pb.BatchResponse
	if err := proto.Unmarshal(raw.(proto.Message).ProtoReflect().GetUnknown(), &res); err != nil {
		return err
	}
	return store.ResultOf(res.Answers[0]).Err
}

// AskLeader has the leader answer a read that needs its memory, in the name of the caller. It returns
// false if this node is the leader, or the call was already forwarded to it.
func (s *Server) AskLeader(ctx context.Context, name string, req, res proto.Message) (asked bool, err error) {
	c := call.Of(ctx)
	if c.Forwarded || s.store.IsLeader() {
		return false, nil
	}
	c.RequestID = rand.Text() // every forwarded call has one
	raw, err := s.forwardWhole(ctx, c, name, req)
	if err != nil {
		return true, err
	}
	return true, proto.Unmarshal(raw.(proto.Message).ProtoReflect().GetUnknown(), res)
}

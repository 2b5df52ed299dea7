package rpc

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"acquired/fsm"
	"acquired/fsm/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/internal/call"
)

// forward hands the whole call to the leader, in the name of its caller.
func (s *Server) forward(ctx context.Context, c *call.Info, name string, req proto.Message) (any, error) {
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
	if !s.methods[name].unhurried {
		var end func()
		out, end = s.cancelOnLeaderChange(out, leader)
		defer end()
	}
	res := new(emptypb.Empty) // it keeps the fields that it does not know, and so hands on all
	var header metadata.MD
	err = fault.FromGRPC(conn.Invoke(out, name, req, res, grpc.Header(&header)))
	if index := header.Get(call.HeaderIndex); len(index) > 0 {
		_ = grpc.SetHeader(ctx, metadata.Pairs(call.HeaderIndex, index[0]))
	}
	if errors.Is(err, fault.Unavailable) && out.Err() != nil && ctx.Err() == nil {
		return nil, fault.Unserved(fault.Unknown, "the leader %s did not answer, and another node leads now", leader)
	}
	if err != nil {
		return nil, err
	}
	if address, ok := s.store.AddressOf(leader); ok {
		_ = grpc.SetHeader(ctx, metadata.Pairs(call.HeaderLeader, address))
	}
	return res, nil
}

// cancelOnLeaderChange returns a context that ends soon after another node leads: a leader that hangs would
// keep a forwarded call until its deadline. One that hands over has a heartbeat to answer.
func (s *Server) cancelOnLeaderChange(ctx context.Context, leader string) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancel(ctx)
	heartbeat := s.config.Timing.Heartbeat
	late := time.AfterFunc(heartbeat, func() {
		defer cancel()
		for current := s.store.LeaderID(); current == leader || current == ""; current = s.store.LeaderID() {
			select {
			case <-time.After(heartbeat / 10):
			case <-ctx.Done():
				return
			}
		}
	})
	return ctx, func() { late.Stop(); cancel() }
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
	raw, err := s.forward(ctx, c, pb.Batch_Execute_FullMethodName, batch)
	if err != nil {
		return err
	}
	var res pb.BatchResponse
	if err := proto.Unmarshal(raw.(proto.Message).ProtoReflect().GetUnknown(), &res); err != nil {
		return err
	}
	if f := res.Answers[0].Fault; f != nil {
		return &fault.Fault{Kind: fault.Kind(f.Kind), Message: f.Message, Details: f.Details}
	}
	return nil
}

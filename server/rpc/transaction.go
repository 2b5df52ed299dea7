package rpc

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/core/command"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Transact proposes the steps as one command.
func (s *batchService) Transact(ctx context.Context, req *pb.TransactRequest) (*pb.TransactResponse, error) {
	if err := s.server.checkStateless(fsm.Transact.Definition, req); err != nil {
		return nil, err
	}
	for i, step := range req.Steps {
		if err := s.server.prepareStep(ctx, step); err != nil {
			return nil, fsm.StepFault(i, step, err)
		}
	}
	return Propose(ctx, s.server, fsm.Transact, req)
}

// prepareStep checks a step like a single command. It runs before anything is proposed,
// so a step with a secret never reaches the log.
func (s *Server) prepareStep(ctx context.Context, step *anypb.Any) error {
	d, err := fsm.CommandOfStep(step)
	if err != nil {
		return err
	}
	// A Guard is a check that runs on the node before a command is proposed. It could not see the effects of
	// earlier steps, and its own effects could not be undone if the transaction failed.
	isGuarded := slices.Contains(s.stepGuards, d.Name)
	if s.guards[d.Name] != nil && !isGuarded && !slices.Contains(s.optionalGuards, d.Name) {
		return fault.Invalid.New("%s cannot be in a transaction, because it requires checks outside the replicated log: send it on its own", d.Name)
	}
	req, err := decodeRequest(d, step.Value)
	if err != nil {
		return err
	}
	if err := s.checkStateless(d, req); err != nil {
		return err
	}
	if isGuarded {
		if err := s.runGuard(ctx, d, req); err != nil {
			return err
		}
	}
	step.Value, err = proto.MarshalOptions{Deterministic: true}.Marshal(req)
	return err
}

// checkStateless refuses a request that is newer than the cluster's format, or invalid in any state.
func (s *Server) checkStateless(d *command.Definition, req proto.Message) error {
	view := s.View(command.Caller{})
	defer view.Close()
	if err := s.store.CheckCommandFormat(view, &statev1.Command{Name: d.Name}, req); err != nil {
		return err
	}
	return s.checkValid(view, d, req)
}

// StepResults expands each committed transaction among the results into one result per step. It skips dry runs and
// other commands.
func StepResults(results []fsm.Result) (steps []fsm.Result) {
	for _, result := range results {
		transaction, ok := result.Response.(*pb.TransactResponse)
		if !ok || transaction.DryRun {
			continue
		}
		for _, packed := range transaction.Responses {
			response, err := packed.UnmarshalNew()
			steps = append(steps, fsm.Result{Command: result.Command, Index: result.Index, Response: response, Body: packed.Value, Err: err})
		}
	}
	return steps
}

package store

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/command"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/internal/call"
)

// ForwardSystem is ProposeSystem on any node: a follower forwards the command. The leader accepts only
// commands that Hooks.MayForward allows.
func (s *Store) ForwardSystem(ctx context.Context, name string, req proto.Message) error {
	if s.IsLeader() {
		return s.ProposeSystem(name, req)
	}
	leader := s.LeaderID()
	if leader == "" || leader == s.config.Node {
		return s.NotLeader()
	}
	if err := s.CheckForwardFormat(ctx, name, req); err != nil {
		return err
	}
	client, err := s.peers.peer(leader)
	if err != nil {
		return fault.Unserved(fault.Definite, "%v", err)
	}
	body, err := proto.MarshalOptions{Deterministic: true}.Marshal(req)
	if err != nil {
		return err
	}
	var trailer metadata.MD
	_, err = client.Record(ctx, &statev1.RecordRequest{Command: name, Body: body}, grpc.Trailer(&trailer))
	err = fault.FromGRPC(err)
	s.AcknowledgeAnswer(ctx, trailer, err)
	return err
}

// Record proposes a node's observation about a login or about workers.
func (p *peerService) Record(ctx context.Context, req *statev1.RecordRequest) (*statev1.RecordResponse, error) {
	if !p.store.config.Hooks.MayForward(req.Command) {
		return nil, fault.Denied.New("a node does not give the command %.40q on its own", req.Command)
	}
	results, err := p.store.Propose(&statev1.Entry{Commands: []*statev1.Command{
		{Name: req.Command, Caller: &statev1.Caller{Principal: string(command.System)}, Body: req.Body},
	}})
	if err != nil {
		return nil, err
	}
	call.SetApplied(ctx, p.store.applied.index())
	return &statev1.RecordResponse{}, results[0].Err
}

// Propose puts an entry into the log, with the time, waits until it is applied here,
// and returns the results of its commands.
func (s *Store) Propose(entry *statev1.Entry) ([]fsm.Result, error) {
	if err := s.CheckCurrent(); err != nil {
		return nil, err
	}
	r := s.raft.Load()
	if r == nil || r.State() != raft.Leader {
		return nil, s.NotLeader()
	}
	if !s.clock.IsKnown() {
		return nil, fault.Unserved(fault.Definite, "the leader does not know the time yet")
	}
	if err := s.writes.enter(); err != nil {
		return nil, err
	}
	defer s.writes.leave()
	entry.UnixNanos = s.clock.Now().UnixNano()
	if err := s.checkEntryFormat(entry); err != nil {
		return nil, err
	}
	if refusal := s.lowDiskRefusal(entry); refusal != nil {
		return s.proposeEssential(r, entry, refusal)
	}
	return s.appendEntry(r, entry)
}

const entropyBytes = 16

// appendEntry is Propose for an entry that has passed all checks.
func (s *Store) appendEntry(r *raft.Raft, entry *statev1.Entry) ([]fsm.Result, error) {
	// Entries have entropy at every format, because one in flight may raise it. Older nodes ignore the field.
	entropy := make([]byte, entropyBytes)
	rand.Read(entropy)
	data, err := fsm.EncodeEntry(&statev1.Entry{UnixNanos: entry.UnixNanos, Commands: entry.Commands, Entropy: entropy})
	if err != nil {
		return nil, err
	}
	s.metrics.proposed(entry, len(data))
	future := r.Apply(data, enqueueTimeout)
	if err := future.Error(); err != nil {
		return nil, s.applyError(err)
	}
	if err := s.CheckCurrent(); err != nil { // the caller must repeat the write at the successor
		return nil, fault.Unserved(fault.Unknown, "the write is not acknowledged: %v", err)
	}
	results, _ := future.Response().([]fsm.Result)
	return results, nil
}

// enqueueTimeout bounds the wait for raft's own queue.
const enqueueTimeout = 5 * time.Second

// applyError separates the raft errors after which the entry is definitely not in the log from
// those with an unknown outcome.
func (s *Store) applyError(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		return s.NotLeader()
	case errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return fault.Unserved(fault.Definite, "%v", err)
	}
	return fault.Unserved(fault.Unknown, "%v", err)
}

// NotLeader refuses a call that needs the leader. It names the leader if the node knows it.
func (s *Store) NotLeader() error {
	leader := s.LeaderID()
	if leader == "" || leader == s.config.Node {
		return fault.Unserved(fault.Definite, "the cluster has no leader now")
	}
	f := fault.Unserved(fault.Definite, "this node is not the leader; it is %s", leader).With("leader", leader)
	if address, ok := s.AddressOf(leader); ok {
		f = f.With("leader_address", address)
	}
	return f
}

// ProposeSystem makes the cluster apply a command of its own.
func (s *Store) ProposeSystem(name string, req proto.Message) error {
	results, err := s.Propose(&statev1.Entry{Commands: []*statev1.Command{SystemCommand(name, req)}})
	if err != nil {
		return err
	}
	if len(results) == 0 {
		return fault.Unserved(fault.Unknown, "the entry was applied before")
	}
	return results[0].Err
}

// SystemCommand is a command of the cluster itself.
func SystemCommand(name string, req proto.Message) *statev1.Command {
	body, err := proto.MarshalOptions{Deterministic: true}.Marshal(req)
	if err != nil {
		panic(err) // it was made here
	}
	return &statev1.Command{Name: name, Caller: &statev1.Caller{Principal: string(command.System)}, Body: body}
}

// Command returns the definition of the command with the name.
func (s *Store) Command(name string) (*command.Definition, bool) { return s.machine.Command(name) }

// SubmitAll puts callers' commands into the log, and returns their results. It works on the leader
// only. A command that was not served has the index 0.
func (s *Store) SubmitAll(ctx context.Context, commands []*statev1.Command) []fsm.Result {
	return s.batcher.SubmitAll(ctx, commands)
}

// HasAnswer reports whether this node stores an answer for the caller's request id.
func (s *Store) HasAnswer(caller command.Caller, requestID string) bool {
	return s.machine.HasAnswer(caller, requestID)
}

package store

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// setLagHeader tells the caller of an "any" read how stale the state may be.
func (s *Store) setLagHeader(ctx context.Context) {
	lag := "unknown"
	if age, ok := s.age(); ok {
		lag = strconv.FormatInt(age.Milliseconds(), 10)
	}
	_ = grpc.SetHeader(ctx, metadata.Pairs(call.HeaderLag, lag))
}

// LatestView returns a view that includes every acknowledged write, whatever read level the call asked
// for. Use it where stale permissions are unsafe, as when issuing a credential. Close it after use.
func (s *Store) LatestView(ctx context.Context, caller command.Caller) (*command.ReadView, error) {
	if err := s.waitForConsistency(ctx, &call.Info{Consistency: call.ReadLatest}); err != nil {
		return nil, err
	}
	return s.machine.View(caller), nil
}

// waitForConsistency waits until the state satisfies the call's read level. An "any" read waits for no
// index. A "seen" read waits for the newest index that the client has seen. A "latest" read also waits
// for an index that the leader confirms: see readindex.go.
func (s *Store) waitForConsistency(ctx context.Context, c *call.Info) error {
	defer call.TracePart(ctx, "wait for state")()
	if err := s.canServe(ctx, c); err != nil {
		return err
	}
	switch c.Consistency {
	case call.ReadAny:
		s.setLagHeader(ctx)
		return nil
	case call.ReadLatest:
		index, err := s.latestIndex(ctx)
		if err != nil {
			return err
		}
		if err := s.applied.wait(ctx, index); err != nil {
			return err
		}
		if err := s.canServe(ctx, c); err != nil { // a snapshot may have replaced the state meanwhile
			return err
		}
	}
	return s.waitSeen(ctx, c.Seen)
}

// latestIndex returns the index for a latest read, and holds the read while the leader changes.
func (s *Store) latestIndex(ctx context.Context) (index uint64, err error) {
	err = s.Hold(ctx, func() (err error) {
		index, err = s.reads.index(ctx)
		return err
	})
	return index, err
}

// seenTimeout is how long a read waits for an index that is not in this node's log yet.
const seenTimeout = 3 * time.Second

// waitSeen waits until the state reaches an index that the client has seen. If that is beyond this
// node's log, the index may be bogus or the node may be cut off. The wait is then short, so that the
// client can try another node.
func (s *Store) waitSeen(ctx context.Context, index uint64) error {
	if s.applied.index() >= index {
		return nil
	}
	s.askForCommit(index)
	if r := s.raft.Load(); r == nil || r.LastIndex() < index {
		return s.waitBriefly(ctx, index)
	}
	return s.applied.wait(ctx, index)
}

// waitBriefly waits up to seenTimeout for the index. If the leader is then changing, it holds the read,
// and waits once more.
func (s *Store) waitBriefly(ctx context.Context, index uint64) error {
	wait := func() error {
		limited, cancel := context.WithTimeout(ctx, seenTimeout)
		defer cancel()
		return s.applied.wait(limited, index)
	}
	err := wait()
	if err == nil {
		return nil
	}
	isLeaderChanging := s.LeaderID() == "" || !s.HasAppliedTerm()
	if !isLeaderChanging || !call.MayHold(ctx) {
		return err
	}
	if _, noLeader := s.latestIndex(ctx); noLeader != nil {
		return call.UnservedBecause(noLeader, fault.Definite, "%v: %v", err, noLeader)
	}
	return wait()
}

// indexWaiter lets goroutines wait until the state reaches an index.
type indexWaiter struct {
	index func() uint64

	mu       sync.Mutex
	advanced chan struct{} // closed by notify; nil if nobody is waiting
}

// wait blocks until the state has reached the index. It returns fault.Unavailable if ctx ends first.
func (p *indexWaiter) wait(ctx context.Context, index uint64) error {
	for {
		p.mu.Lock()
		if p.index() >= index {
			p.mu.Unlock()
			return nil
		}
		if p.advanced == nil {
			p.advanced = make(chan struct{})
		}
		next := p.advanced
		p.mu.Unlock()
		select {
		case <-next:
		case <-ctx.Done():
			return fault.Unserved(fault.Definite, "this node did not catch up in time: it is at index %d, and the call requires index %d", p.index(), index)
		}
	}
}

// notify wakes the goroutines that are waiting for the state to advance.
func (p *indexWaiter) notify() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.advanced != nil {
		close(p.advanced)
		p.advanced = nil
	}
}

// WaitFresh waits until the state satisfies the read level of the call in ctx.
func (s *Store) WaitFresh(ctx context.Context) error {
	c := call.Of(ctx)
	err := s.waitForConsistency(ctx, c)
	if c.Consistency != call.ReadLatest || !call.IsLeaderChange(err) {
		return err
	}
	refusal, _ := errors.AsType[*fault.Fault](err)
	return refusal.WithMessage("%s; to read a state that may be out of date, use --read seen or --read any (in a program, that read level)", refusal)
}

// View returns an immutable view of this node's state for the given caller. Close it after use.
func (s *Store) View(caller command.Caller) *command.ReadView { return s.machine.View(caller) }

// Watchers returns the registry of queries that wait for this node's state to change.
func (s *Store) Watchers() *kv.Watchers { return s.machine.Watchers() }

// Position returns the log position of this node's state.
func (s *Store) Position() fsm.Position { return s.machine.Position() }

// HasState reports whether the node has a state that it may serve.
func (s *Store) HasState() bool {
	_, ok := s.age()
	return ok
}

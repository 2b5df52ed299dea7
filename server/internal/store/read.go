package store

import (
	"context"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"acquired/fsm"
	"acquired/fsm/command"
	"acquired/proto/fault"
	"acquired/server/internal/call"
)

// setLag sends the maximum age of the state to the caller of an "any" read.
func (s *Store) setLag(ctx context.Context) {
	lag := "unknown"
	if age, ok := s.age(); ok {
		lag = strconv.FormatInt(age.Milliseconds(), 10)
	}
	_ = grpc.SetHeader(ctx, metadata.Pairs(call.HeaderLag, lag))
}

// LatestView returns the cluster's latest state for the caller of ctx, because a credential must
// never be issued from stale permissions. The caller must close the view.
func (s *Store) LatestView(ctx context.Context, caller command.Caller) (*command.Reading, error) {
	if err := s.freshen(ctx, &call.Info{Consistency: call.ReadLatest}); err != nil {
		return nil, err
	}
	return s.machine.View(caller), nil
}

// freshen waits until the state is as new as the call asks for.
func (s *Store) freshen(ctx context.Context, c *call.Info) error {
	defer call.TracePart(ctx, "wait for state")()
	if err := s.canServe(ctx, c); err != nil {
		return err
	}
	switch c.Consistency {
	case call.ReadAny:
		s.setLag(ctx)
		return nil
	case call.ReadLatest:
		index, err := s.reads.index(ctx)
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

// seenTimeout is how long a read waits for an index of which this node has not heard.
const seenTimeout = 3 * time.Second

// waitSeen waits until the state is at an index that the caller says it has seen. It
// may be of no log, and this node may be cut off: other nodes answer sooner than this
// one learns of it.
func (s *Store) waitSeen(ctx context.Context, index uint64) error {
	if r := s.raft.Load(); s.applied.index() < index && (r == nil || r.LastIndex() < index) {
		limited, cancel := context.WithTimeout(ctx, seenTimeout)
		defer cancel()
		ctx = limited
	}
	return s.applied.wait(ctx, index)
}

// progress lets calls wait until the state has come to an index.
type progress struct {
	index func() uint64

	mu      sync.Mutex
	waiting chan struct{} // closed at the next announcement; nil when nobody waits
}

// wait returns when the state is at the index or after it. When ctx ends first
// it returns an unavailable fault.
func (p *progress) wait(ctx context.Context, index uint64) error {
	for {
		p.mu.Lock()
		if p.index() >= index {
			p.mu.Unlock()
			return nil
		}
		if p.waiting == nil {
			p.waiting = make(chan struct{})
		}
		next := p.waiting
		p.mu.Unlock()
		select {
		case <-next:
		case <-ctx.Done():
			return fault.Unserved(fault.Definite, "this node is at index %d and did not reach %d in time", p.index(), index)
		}
	}
}

// announce wakes the goroutines that are waiting for the state to advance.
func (p *progress) announce() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiting != nil {
		close(p.waiting)
		p.waiting = nil
	}
}

// WaitFresh waits until the state is as new as the call of ctx asks for.
func (s *Store) WaitFresh(ctx context.Context) error { return s.freshen(ctx, call.Of(ctx)) }

// View returns the state of this node, for the caller to read. Close it after use.
func (s *Store) View(caller command.Caller) *command.Reading { return s.machine.View(caller) }

// Position returns where the state of this node is in the log.
func (s *Store) Position() fsm.Position { return s.machine.Position() }

// WaitApplied returns when the state has reached the index.
func (s *Store) WaitApplied(ctx context.Context, index uint64) error {
	return s.applied.wait(ctx, index)
}

// HasState reports whether the node has a state that it may serve.
func (s *Store) HasState() bool {
	_, ok := s.age()
	return ok
}

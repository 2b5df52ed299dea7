package store

import (
	"context"
	"sync"

	"acquired/proto/fault"
)

// writeGate lets a restore pause the leader's proposals. The zero value is open.
type writeGate struct {
	mu     sync.Mutex
	active int
	// drained is nil while the gate is open. It is closed when the last proposal has left.
	drained chan struct{}
}

// enter admits a proposal, or fails if the gate is shut. After a success, the caller must call leave.
func (g *writeGate) enter() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.drained != nil {
		return fault.Unserved(fault.Definite, "a backup is being restored")
	}
	g.active++
	return nil
}

func (g *writeGate) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.active--
	if g.active == 0 && g.drained != nil {
		close(g.drained)
	}
}

// shut refuses new proposals. The channel is closed once the earlier ones have left.
func (g *writeGate) shut() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.drained = make(chan struct{})
	if g.active == 0 {
		close(g.drained)
	}
	return g.drained
}

func (g *writeGate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.drained = nil
}

// checkTimeForRestore fails until the leader has confirmed the time with the other nodes. A restore needs the time
// to decide what has expired since the backup.
func (s *Store) checkTimeForRestore() error {
	if !s.clock.IsKnown() {
		return fault.Unserved(fault.Definite, "the leader has not yet confirmed the time with the other nodes")
	}
	return nil
}

// pauseWrites refuses proposals until resume is called. When it returns, this node's state has every
// acknowledged write. The caller holds the membership lock.
func (s *Store) pauseWrites(ctx context.Context) (resume func(), err error) {
	if err := s.checkTimeForRestore(); err != nil {
		return nil, err
	}
	select {
	case <-s.writes.shut():
	case <-ctx.Done():
		s.writes.open()
		return nil, ctx.Err()
	}
	// A new leader may not have applied the entries of earlier terms yet.
	if !s.HasAppliedTerm() {
		if err := awaitFuture(ctx, s.raft.Load().Barrier(enqueueTimeout)); err != nil {
			s.writes.open()
			return nil, s.restoreError(err, false)
		}
	}
	return s.writes.open, nil
}

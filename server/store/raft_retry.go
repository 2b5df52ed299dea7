package store

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Raft doubles its pause after each failed append, up to 10 seconds, and does not end the pause when the
// follower returns. Heartbeats are retried much sooner. The sender therefore reports a failure only once the
// follower has answered a heartbeat, so that Raft counts one failure and retries at once. See docs/adr/0025.

// heartbeatWaiters wakes the goroutines that wait for a follower to answer a heartbeat.
type heartbeatWaiters struct {
	mu       sync.Mutex
	answered map[raft.ServerID]chan struct{}
}

// nextAnswer returns a channel that is closed when the follower next answers.
func (w *heartbeatWaiters) nextAnswer(id raft.ServerID) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.answered == nil {
		w.answered = make(map[raft.ServerID]chan struct{})
	}
	if w.answered[id] == nil {
		w.answered[id] = make(chan struct{})
	}
	return w.answered[id]
}

func (w *heartbeatWaiters) noteAnswer(id raft.ServerID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if answered := w.answered[id]; answered != nil {
		close(answered)
		delete(w.answered, id)
	}
}

// awaitHeartbeat returns when the follower answers a heartbeat, or this node no longer replicates to it in the term.
func (s *Store) awaitHeartbeat(id raft.ServerID, term uint64) {
	answered := s.heartbeats.nextAnswer(id)
	ticker := time.NewTicker(s.config.Timing.Heartbeat / 10)
	defer ticker.Stop()
	for s.replicatesTo(id, term) {
		select {
		case <-answered:
			return
		case <-s.raftConns.life.Done():
			return
		case <-ticker.C:
		}
	}
}

// replicatesTo reports whether this node leads in the term, and the follower is a member.
func (s *Store) replicatesTo(id raft.ServerID, term uint64) bool {
	r := s.raft.Load()
	if r == nil || r.State() != raft.Leader || r.CurrentTerm() != term {
		return false
	}
	isMember, _ := memberOf(r.GetConfiguration().Configuration(), string(id))
	return isMember
}

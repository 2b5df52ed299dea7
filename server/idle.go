package server

import (
	"time"

	"github.com/hashicorp/raft"
)

// Raft tells each follower every few milliseconds what is committed, even when the follower knows
// it. These requests would be most of the work of an idle cluster, so they rest. Heartbeats do not.

// rest holds back a request that tells the follower nothing new, until the log grows. It waits at
// most half a heartbeat, because a follower that restarts forgets what is committed.
//
// If the follower took new entries meanwhile, rest gives the request that brought them. Its answer
// holds for this one too, so that a write does not wait for another round trip.
func (a *ahead) rest(id raft.ServerID, request *raft.AppendEntriesRequest) *early {
	grows := a.idleUntil(id, request)
	if grows == nil {
		return nil
	}
	select {
	case <-grows:
	case <-time.After(a.node.config.Timing.Heartbeat / 2):
	case <-a.node.serving.Done():
	}
	a.mu.Lock()
	e := a.followers[id].early
	a.mu.Unlock()
	if e == nil || !samePlace(&e.request, request) {
		return nil
	}
	if <-e.done; e.err != nil || !e.answer.Success {
		return nil
	}
	return e
}

// idleUntil gives a channel that is closed when the log grows. It gives nil unless the follower has
// the whole log, and knows that all of it is committed.
func (a *ahead) idleUntil(id raft.ServerID, request *raft.AppendEntriesRequest) <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	f := a.followers[id]
	if f == nil || f.next == nil || !samePlace(f.next, request) || request.PrevLogEntry != a.newest || f.next.LeaderCommitIndex != a.newest {
		return nil
	}
	if a.grows == nil {
		a.grows = make(chan struct{})
	}
	return a.grows
}

// wake ends the rest of all requests: raft writes entries up to the index.
func (a *ahead) wake(newest uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.newest = newest
	if a.grows != nil {
		close(a.grows)
		a.grows = nil
	}
}

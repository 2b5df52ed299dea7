package store

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// idleAppends spares an idle cluster most of its messages. Raft repeats the commit index to each
// follower every Timing.Commit, even if it has not changed. A repeated request without entries tells
// the follower nothing, and its answer commits nothing and confirms no read, so the leader may reuse the
// last answer for a while. Heartbeats never come here. See docs/adr/0025.
type idleAppends struct {
	mu       sync.Mutex
	accepted map[raft.ServerID]acceptedAppend
}

// emptyAppend is everything that a request without entries says.
type emptyAppend struct {
	term, commit uint64
	previous     entryID
}

func emptyAppendOf(req *raft.AppendEntriesRequest) emptyAppend {
	return emptyAppend{req.Term, req.LeaderCommitIndex, entryID{req.PrevLogEntry, req.PrevLogTerm}}
}

type acceptedAppend struct {
	request  emptyAppend
	response raft.AppendEntriesResponse
	expires  time.Time
}

// recall returns the follower's response, if it has just accepted the same request.
func (a *idleAppends) recall(id raft.ServerID, req *raft.AppendEntriesRequest) (raft.AppendEntriesResponse, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	last := a.accepted[id]
	return last.response, last.request == emptyAppendOf(req) && time.Now().Before(last.expires)
}

func (a *idleAppends) remember(id raft.ServerID, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, lifetime time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.accepted == nil {
		a.accepted = make(map[raft.ServerID]acceptedAppend)
	}
	a.accepted[id] = acceptedAppend{emptyAppendOf(req), *resp, time.Now().Add(lifetime)}
}

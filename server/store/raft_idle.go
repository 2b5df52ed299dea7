package store

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// idleAppends suppresses most of the messages of an idle cluster. Raft sends each follower an empty AppendEntries
// request with the commit index every Timing.Commit, even if the index has not changed. A repeated empty request
// tells the follower nothing new, and its response neither commits an entry nor confirms a read. The leader can
// therefore reuse the last response for a while instead of sending the request. Heartbeats are never suppressed.
// See docs/adr/0025.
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

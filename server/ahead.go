package server

import (
	"sync"

	"github.com/hashicorp/raft"

	"acquired/server/logstore"
)

// ahead is the log that raft writes to. Raft sends an entry to the followers only when the leader
// has it on disk, so a write would wait for two disks, one after the other. Instead, the leader
// sends it while it writes it. When raft then wants to send it, it gets the answer to that.
//
// The leader still counts itself only after its own write. A follower may so have an entry that
// the leader lost in a crash, as it may have one that was never committed: a vote decides.
type ahead struct {
	*logstore.Store
	node *Node

	mu        sync.Mutex
	followers map[raft.ServerID]*follower
	// newest is the index of the last entry that raft began to write. The next write closes grows,
	// which is nil while no request rests.
	newest uint64
	grows  chan struct{}
}

// follower is another node, as raft left it with its last request.
type follower struct {
	address raft.ServerAddress
	// next is the request with the entries that the follower needs next, without them. It is nil
	// while raft sends one, and after one that failed.
	next  *raft.AppendEntriesRequest
	early *early
}

// early is a request that was sent before raft wanted to.
type early struct {
	request raft.AppendEntriesRequest
	answer  raft.AppendEntriesResponse
	err     error
	done    chan struct{}
}

func newAhead(n *Node) *ahead {
	return &ahead{Store: n.logs, node: n, followers: make(map[raft.ServerID]*follower)}
}

// StoreLog implements raft.LogStore.
func (a *ahead) StoreLog(log *raft.Log) error { return a.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore. Raft calls it on its main loop, where the state of the node
// cannot change meanwhile.
func (a *ahead) StoreLogs(logs []*raft.Log) error {
	if r := a.node.raft.Load(); r != nil && r.State() == raft.Leader && areCommands(logs) {
		a.send(logs, r.CommitIndex())
	}
	a.wake(logs[len(logs)-1].Index)
	return a.Store.StoreLogs(logs)
}

// areCommands is false for changes of the configuration, which also change who gets entries.
func areCommands(logs []*raft.Log) bool {
	for _, log := range logs {
		if log.Type != raft.LogCommand {
			return false
		}
	}
	return len(logs) <= maxAppendEntries
}

// send sends new entries to the followers that have all before them and are not busy.
func (a *ahead) send(logs []*raft.Log, committed uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, f := range a.followers {
		if f.next == nil || f.early != nil || f.next.Term != logs[0].Term || f.next.PrevLogEntry != logs[0].Index-1 {
			continue
		}
		e := &early{request: *f.next, done: make(chan struct{})}
		e.request.Entries, e.request.LeaderCommitIndex = logs, committed
		f.early = e
		go func(address raft.ServerAddress) {
			defer close(e.done)
			e.err = a.node.transport.AppendEntries(id, address, &e.request, &e.answer)
		}(f.address)
	}
}

// begin notes that raft sends to the follower, and gives what was sent before it.
func (a *ahead) begin(id raft.ServerID, address raft.ServerAddress) *early {
	a.mu.Lock()
	defer a.mu.Unlock()
	f := a.followers[id]
	if f == nil {
		f = new(follower)
		a.followers[id] = f
	}
	e := f.early
	f.address, f.next, f.early = address, nil, nil
	return e
}

// end notes that the follower has what the request brings.
func (a *ahead) end(id raft.ServerID, request *raft.AppendEntriesRequest) {
	next := *request
	if n := len(request.Entries); n > 0 {
		next.PrevLogEntry, next.PrevLogTerm = request.Entries[n-1].Index, request.Entries[n-1].Term
	}
	next.Entries = nil
	a.mu.Lock()
	defer a.mu.Unlock()
	a.followers[id].next = &next
}

// is says whether the request has the same entries, in the same place.
func (e *early) is(request *raft.AppendEntriesRequest) bool {
	return e != nil && samePlace(&e.request, request) && len(e.request.Entries) == len(request.Entries)
}

// samePlace says whether two requests are of one leader, and begin after the same entry.
func samePlace(a, b *raft.AppendEntriesRequest) bool {
	return a.Term == b.Term && a.PrevLogEntry == b.PrevLogEntry && a.PrevLogTerm == b.PrevLogTerm
}

// AppendEntries implements raft.Transport.
func (s sender) AppendEntries(id raft.ServerID, address raft.ServerAddress, request *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) (err error) {
	if request.PrevLogEntry == 0 { // a heartbeat, or the first entries
		return s.NetworkTransport.AppendEntries(id, address, request, answer)
	}
	if e := s.ahead.rest(id, request); e != nil {
		*answer = e.answer
		return nil
	}
	e := s.ahead.begin(id, address)
	if e != nil {
		<-e.done
	}
	if e.is(request) {
		request, *answer, err = &e.request, e.answer, e.err
	} else {
		err = s.NetworkTransport.AppendEntries(id, address, request, answer)
	}
	if err == nil && answer.Success {
		s.ahead.end(id, request)
	}
	return err
}

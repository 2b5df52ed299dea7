package store

import (
	"time"

	"github.com/hashicorp/raft"

	"acquired/server/store/datadir"
)

// receiver is the transport that Raft uses. It passes every incoming request to Raft's main loop,
// and corrects those that the library would handle wrongly: see docs/adr/0025.
type receiver struct {
	sender
	requests chan raft.RPC // read by the main loop
	closed   <-chan struct{}
}

func newReceiver(s *Store) *receiver {
	var transport RaftTransport = s.transport
	if wrap := s.config.WrapTransport; wrap != nil {
		transport = wrap(transport)
	}
	return &receiver{sender: sender{transport, s}, requests: make(chan raft.RPC), closed: s.raftConns.life.Done()}
}

// Consumer implements raft.Transport.
func (r *receiver) Consumer() <-chan raft.RPC { return r.requests }

// SetHeartbeatHandler implements raft.Transport. It discards the library's handler, which changes
// the term concurrently with the main loop and so can elect two leaders (hashicorp/raft#695).
func (r *receiver) SetHeartbeatHandler(libraryHandler func(raft.RPC)) {
	r.RaftTransport.SetHeartbeatHandler(r.handleHeartbeat)
}

// handleHeartbeat passes a heartbeat to the main loop. If the loop is busy with a slow disk or a snapshot,
// it answers the current leader directly, so that the leader does not step down for lack of a quorum. This
// is safe: the response changes no state on this node, and the leader uses it neither to commit entries nor
// to confirm reads.
func (r *receiver) handleHeartbeat(rpc raft.RPC) {
	busy := time.NewTimer(r.store.config.Timing.Heartbeat / 20)
	defer busy.Stop()
	select {
	case r.requests <- rpc:
		return
	case <-r.closed:
		return
	case <-busy.C:
	}
	term := rpc.Command.(*raft.AppendEntriesRequest).Term
	if rf := r.store.raft.Load(); rf != nil && rf.CurrentTerm() == term {
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: term, Success: true}, nil)
		return
	}
	r.deliver(rpc)
}

// run passes on all other requests until the node closes its Raft connections.
func (r *receiver) run() {
	incoming := r.RaftTransport.Consumer()
	for {
		select {
		case rpc := <-incoming:
			r.store.stopIfContradicted(rpc)
			switch request := rpc.Command.(type) {
			case *raft.AppendEntriesRequest:
				if r.correctAppend(request) {
					r.commitBeforeAppending(request)
					r.store.asker.noteEntries(request.Entries)
					r.deliver(rpc)
				} else { // A last index of zero sends the leader back to the start of its log.
					header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
					rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: request.Term}, nil)
				}
			case *raft.InstallSnapshotRequest:
				r.deliverAndWait(rpc) // correctAppend must see the new snapshot
			default:
				r.deliver(rpc)
			}
		case <-r.store.hint.due:
			r.announceCommit(*r.store.hint.entry.Load())
		case <-r.closed:
			return
		}
	}
}

// commitBeforeAppending lets the node apply earlier entries while it syncs new ones. The library looks
// at a request's commit index only after the sync.
//
// It does nothing if the preceding entry is from an earlier term. The library must then store the leader's
// term first. Otherwise a late request from a deposed leader could conflict with an entry committed after
// its term, and stopIfContradicted would wrongly quarantine this node.
func (r *receiver) commitBeforeAppending(request *raft.AppendEntriesRequest) {
	if request.PrevLogTerm != request.Term {
		return
	}
	if len(request.Entries) > 0 && request.PrevLogEntry <= request.LeaderCommitIndex {
		r.announceCommit(entryID{request.PrevLogEntry, request.PrevLogTerm})
	}
}

// announceCommit tells the library that an entry is committed, through a locally built request.
func (r *receiver) announceCommit(committed entryID) {
	if request := r.store.commitRequest(committed); request != nil {
		r.deliver(raft.RPC{Command: request, RespChan: make(chan raft.RPCResponse, 1)})
	}
}

func (r *receiver) deliver(rpc raft.RPC) {
	select {
	case r.requests <- rpc:
	case <-r.closed:
	}
}

func (r *receiver) deliverAndWait(rpc raft.RPC) {
	responses := make(chan raft.RPCResponse, 1)
	r.deliver(raft.RPC{Command: rpc.Command, Reader: rpc.Reader, RespChan: responses})
	select {
	case response := <-responses:
		rpc.RespChan <- response
	case <-r.closed:
	}
}

// correctAppend adjusts a request in place. It returns false if the request contradicts this node's
// snapshot, and must be rejected without reaching the library.
func (r *receiver) correctAppend(request *raft.AppendEntriesRequest) bool {
	leaderCommit := request.LeaderCommitIndex
	// The library commits up to the end of its own log, but the entries after this request may still be those of a
	// deposed leader. So commit no further than the request's last entry.
	request.LeaderCommitIndex = min(leaderCommit, request.PrevLogEntry+uint64(len(request.Entries)))

	// The remaining corrections apply only if the request's previous entry is no longer in the log.
	if first, err := r.store.logs.FirstIndex(); err != nil || first != 0 && request.PrevLogEntry >= first {
		return true
	}
	if snapshot, ok, err := r.store.states.Record(); err == nil && ok {
		if r.store.contradictsSnapshot(request, snapshot) {
			return false
		}
		// Advance the commit mark to the snapshot now. Normally applying an entry advances it, but the next
		// entry might not arrive for minutes.
		previous := entryID{request.PrevLogEntry, request.PrevLogTerm}
		commitsSnapshot := previous == entryID{snapshot.Index, snapshot.Term} && previous.index <= leaderCommit
		if commitsSnapshot && request.Term <= r.store.term() { // stopIfContradicted needs the term to be stored first
			r.store.markCommitted(previous)
		}
		skipSnapshotted(request, leaderCommit, snapshot)
	}
	return true
}

// skipSnapshotted removes the part of a request that the snapshot covers. The library looks for the previous
// entry only in the log, and would reject the request on every retry. The trimmed request names no previous
// entry, so the library skips its consistency check, and this function makes the check instead.
func skipSnapshotted(request *raft.AppendEntriesRequest, leaderCommit uint64, snapshot datadir.SnapshotRecord) {
	if request.PrevLogEntry > snapshot.Index {
		return
	}
	// covered is the number of entries between the request's previous entry and the end of the snapshot. If the
	// request includes the snapshot's last entry, or directly follows it, the terms of that entry must match.
	covered, count := snapshot.Index-request.PrevLogEntry, uint64(len(request.Entries))
	var matches bool
	switch {
	case covered == 0:
		matches = request.PrevLogTerm == snapshot.Term
	case covered <= count:
		matches = request.Entries[covered-1].Term == snapshot.Term
	default:
		// The request ends before the snapshot does. It is safe to acknowledge if the leader has already
		// committed those entries.
		lastTerm := request.PrevLogTerm
		if count > 0 {
			lastTerm = request.Entries[count-1].Term
		}
		matches = leaderCommit >= snapshot.Index && lastTerm <= snapshot.Term
	}
	if matches {
		request.PrevLogEntry, request.PrevLogTerm, request.Entries = 0, 0, request.Entries[min(covered, count):]
	}
}

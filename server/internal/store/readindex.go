package store

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/internal/call"
)

// A latest read needs an index that holds every write acknowledged, and every
// state shown, before the read began. The leader has one: what is committed, once
// it has applied an entry of its own term. What it has applied would not do: a
// follower may be ahead of it there, and may have shown what it has.
//
// What the leader does not know by itself is whether it still is the leader:
// another may have been elected while it was stopped. So a quorum of voters must
// say that they are in its term still, and say it after the read began. A voter
// makes a higher term durable before it grants a vote in it, so no leader of a
// higher term can have been elected before they were asked.
//
// The follower that asks says its own term with the question: in a cluster of
// three, that and the leader itself are a quorum, and a read costs one round
// trip. No clock is involved, and no answer to an older question counts.

// readIndexTimeout bounds one round. The caller's own deadline holds besides.
const readIndexTimeout = 3 * time.Second

// readIndexer returns indexes for latest reads. Reads that arrive while a round
// is in progress share the next one: its question is asked after they arrived.
type readIndexer struct {
	store *Store
	mu    sync.Mutex
	next  *readRound // not begun yet
	// wanted has a token when there is a next round.
	wanted chan struct{}
	// quickest are the voters that confirmed the term of this node the last time.
	quickest atomic.Pointer[[]string]
}

func newReadIndexer(s *Store) *readIndexer {
	r := &readIndexer{store: s, wanted: make(chan struct{}, 1)}
	s.running.Go(r.run)
	return r
}

type readRound struct {
	done  chan struct{}
	index uint64
	err   error
}

// index returns an index that holds every write that was acknowledged, and every
// state that a latest read was answered from, anywhere, before the call.
func (r *readIndexer) index(ctx context.Context) (uint64, error) {
	r.mu.Lock()
	if r.next == nil {
		r.next = &readRound{done: make(chan struct{})}
		r.wanted <- struct{}{}
	}
	round := r.next
	r.mu.Unlock()
	select {
	case <-round.done:
		return round.index, round.err
	case <-r.store.life.Done():
		return 0, call.ErrStopping()
	case <-ctx.Done():
		return 0, fault.Unserved(fault.Definite, "no quorum confirmed the leader in time")
	}
}

// run does the rounds. A new goroutine for each would first have to grow its stack.
func (r *readIndexer) run() {
	for {
		select {
		case <-r.wanted:
		case <-r.store.life.Done():
			return
		}
		r.mu.Lock()
		round := r.next
		r.next = nil
		r.mu.Unlock()
		ctx, cancel := context.WithTimeout(r.store.life, readIndexTimeout)
		round.index, round.err = r.store.readIndex(ctx)
		cancel()
		close(round.done)
		runtime.Gosched() // Reads that have arrived but not run yet join the next round.
	}
}

// readIndex asks the leader, which may be this node.
func (s *Store) readIndex(ctx context.Context) (uint64, error) {
	rf := s.raft.Load()
	if rf == nil {
		return 0, call.NotFormed()
	}
	term := rf.CurrentTerm()
	if s.IsLeader() {
		res, err := s.confirm(ctx, "", 0)
		return res.GetIndex(), err
	}
	leader := s.LeaderID()
	if leader == "" || leader == s.config.Node {
		return 0, s.NotLeader()
	}
	client, err := s.peers.peer(leader)
	if err != nil {
		return 0, fault.Unserved(fault.Definite, "%v", err)
	}
	res, err := client.ReadIndex(ctx, &statev1.ReadIndexRequest{Term: term}, grpc.WaitForReady(true))
	if err != nil {
		return 0, fault.Unserved(fault.Definite, "the leader did not confirm the read: %v", fault.FromGRPC(err))
	}
	// The entry at the index has the leader's term. A state that is past the index in an older term
	// is not part of the leader's history: see lostrestore.go.
	if at := s.machine.Position(); at.Index >= res.Index && at.Term < cmp.Or(res.Term, rf.CurrentTerm()) {
		return 0, fault.Unserved(fault.Definite, "the state of this node comes from a restore that did not complete")
	}
	return res.Index, nil
}

// confirm returns the index of the newest committed command on this node, as the
// leader, once a quorum confirmed its term. The node that asks counts with the
// term it was in.
func (s *Store) confirm(ctx context.Context, asker string, askerTerm uint64) (*statev1.ReadIndexResponse, error) {
	rf := s.raft.Load()
	if rf == nil {
		return nil, call.NotFormed()
	}
	term := rf.CurrentTerm()
	at, committed := s.machine.Position(), rf.CommitIndex()
	if rf.State() != raft.Leader {
		return nil, s.NotLeader()
	}
	if at.Term != term {
		return nil, fault.Unserved(fault.Definite, "the leader has only just been elected")
	}
	if at.Index > committed { // Only a restore installs a state before it is committed.
		return nil, fault.Unserved(fault.Definite, "a restored snapshot has not reached a majority yet")
	}
	index, err := s.newestCommand(at.Index, committed)
	if err != nil {
		return nil, err
	}
	voters, err := s.voters(rf)
	if err != nil {
		return nil, err
	}
	if err := s.confirmTerm(ctx, voters, term, asker, askerTerm); err != nil {
		return nil, err
	}
	return &statev1.ReadIndexResponse{Index: index, Term: term}, nil
}

// newestCommand returns the index of the newest command at or before the committed
// one. The state comes to that index, and not to those of entries that are only
// for raft. All commands up to the applied index are in the state.
func (s *Store) newestCommand(applied, committed uint64) (uint64, error) {
	for index := committed; index > applied; index-- {
		var entry raft.Log
		if err := s.logs.GetLog(index, &entry); err != nil {
			return 0, fault.Unserved(fault.Definite, "log entry %d: %v", index, err)
		}
		if entry.Type == raft.LogCommand {
			return index, nil
		}
	}
	return applied, nil
}

// askOthersAfter is how long the leader waits for just enough voters, before it asks all.
const askOthersAfter = 2 * time.Millisecond

// quickestFirst moves the voters that confirmed the last time to the front.
func (r *readIndexer) quickestFirst(voters []string) {
	quickest, front := r.quickest.Load(), 0
	for i, voter := range voters {
		if quickest != nil && slices.Contains(*quickest, voter) {
			voters[front], voters[i] = voter, voters[front]
			front++
		}
	}
}

// confirmTerm returns nil once more than half of the voters are in the term.
func (s *Store) confirmTerm(ctx context.Context, voters []string, term uint64, asker string, askerTerm uint64) error {
	need := len(voters)/2 + 1
	var ask []string
	for _, voter := range voters {
		switch {
		case voter == s.config.Node, voter == asker && askerTerm == term:
			need--
		default:
			ask = append(ask, voter)
		}
	}
	if need <= 0 {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.reads.quickestFirst(ask)
	confirmed := make(chan string, len(ask)) // the voter, or "" if it is not in the term
	asked := 0
	askUpTo := func(count int) {
		for ; asked < min(count, len(ask)); asked++ {
			go func(voter string) {
				if s.termOf(ctx, voter) != term {
					voter = ""
				}
				confirmed <- voter
			}(ask[asked])
		}
	}
	askUpTo(need)
	late := time.After(askOthersAfter)
	var quorum []string
	for answers := 0; answers < len(ask); {
		select {
		case voter := <-confirmed:
			answers++
			if voter == "" {
				askUpTo(len(ask))
			} else if quorum = append(quorum, voter); len(quorum) == need {
				s.reads.quickest.Store(&quorum)
				return nil
			}
		case <-late:
			askUpTo(len(ask))
		case <-ctx.Done():
			return fault.Unserved(fault.Definite, "no quorum confirmed the leader in time")
		}
	}
	return fault.Unserved(fault.Definite, "no quorum confirmed the leader: it may have been replaced")
}

// termOf returns the term that a node is in, or 0.
func (s *Store) termOf(ctx context.Context, node string) uint64 {
	client, err := s.peers.peer(node)
	if err != nil {
		return 0
	}
	res, err := client.ConfirmTerm(ctx, &statev1.ConfirmTermRequest{}, grpc.WaitForReady(true))
	if err != nil {
		return 0
	}
	return res.Term
}

// voters returns the ids of the voters of the newest configuration.
func (s *Store) voters(rf *raft.Raft) ([]string, error) {
	future := rf.GetConfiguration()
	if err := future.Error(); err != nil {
		return nil, fault.Unserved(fault.Definite, "%v", err)
	}
	var voters []string
	for _, s := range future.Configuration().Servers {
		if s.Suffrage == raft.Voter {
			voters = append(voters, string(s.ID))
		}
	}
	return voters, nil
}

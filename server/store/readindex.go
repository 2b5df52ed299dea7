package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// A latest read must see every write that was acknowledged, and every state that was returned, before
// the read began. The leader's commit index covers both, once the leader has applied an entry of its own
// term. Its applied index would not do, because a follower may have applied more and served it.
//
// The leader cannot know by itself that it still leads: another node may have been elected while it was
// paused. So a quorum of voters must confirm, after the read began, that they are still in its term. A
// voter persists a higher term before it votes in that term, so no newer leader can have been elected
// before they were asked.
//
// A follower sends its own term with the request. In a cluster of three, it and the leader are a quorum,
// so a read costs one round trip. No clock is involved, and earlier confirmations are never reused.

// readIndex gets a confirmed index from the leader, which may be this node.
func (s *Store) readIndex(ctx context.Context) (uint64, error) {
	rf := s.raft.Load()
	if rf == nil {
		return 0, call.NotFormed()
	}
	term := rf.CurrentTerm()
	if s.IsLeader() {
		res, err := s.leaderReadIndex(ctx, "", 0)
		return res.GetIndex(), err
	}
	leader := s.LeaderID()
	if leader == "" || leader == s.config.Node {
		return 0, s.NotLeader()
	}
	var res *statev1.ReadIndexResponse
	err := s.CallLeader(ctx, leader, func(ctx context.Context, _ grpc.CallOption) (err error) {
		res, err = s.peers.askReadIndex(ctx, leader, &statev1.ReadIndexRequest{Term: term})
		return err
	})
	switch {
	case err != nil && ctx.Err() != nil:
		return 0, call.LeaderChange(fault.Definite, "the leader did not confirm the read: %v", err)
	case err != nil:
		return 0, call.UnservedBecause(err, fault.Definite, "the leader did not confirm the read: %v", err)
	}
	// The entry at the index has the leader's term. A state that is past the index in an older term
	// is not part of the leader's history: see lostrestore.go.
	if at := s.machine.Position(); at.Index >= res.Index && at.Term < cmp.Or(res.Term, rf.CurrentTerm()) {
		return 0, fault.Unserved(fault.Definite, "the state of this node comes from a restore that did not complete")
	}
	if res.Index > s.commitIndex() {
		s.hint.set(entryID{res.Index, res.Term})
	}
	return res.Index, nil
}

// leaderReadIndex runs on the leader. It returns the index of the newest committed command, once a
// quorum has confirmed the leader's term. The asking follower counts towards the quorum if askerTerm
// matches.
func (s *Store) leaderReadIndex(ctx context.Context, asker string, askerTerm uint64) (*statev1.ReadIndexResponse, error) {
	rf := s.raft.Load()
	if rf == nil {
		return nil, call.NotFormed()
	}
	term := rf.CurrentTerm()
	at, committed := s.machine.Position(), s.commitIndex()
	if rf.State() != raft.Leader {
		return nil, s.NotLeader()
	}
	if at.Term != term {
		return nil, call.LeaderChange(fault.Definite, "the leader has only just been elected")
	}
	if err := checkCommitted(at.Index, committed); err != nil {
		return nil, err
	}
	index, err := s.newestCommand(at.Index, committed, term)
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

// newestCommand returns the index of the newest committed entry that holds commands. Raft's own entries
// never advance the state's index, so a read must not wait for one of those.
func (s *Store) newestCommand(applied, committed, term uint64) (uint64, error) {
	for index := committed; index > applied; index-- {
		var entry raft.Log
		err := s.logs.GetLog(index, &entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			return s.indexAfterCompaction(term)
		}
		if err != nil {
			return 0, fault.Unserved(fault.Definite, "log entry %d: %v", index, err)
		}
		if entry.Type == raft.LogCommand {
			return index, nil
		}
	}
	return applied, nil
}

// indexAfterCompaction returns the read index once newestCommand has reached a compacted entry. The state
// has every command up to that entry. Its index is read again, because commands may have been applied
// and compacted since the read began.
func (s *Store) indexAfterCompaction(term uint64) (uint64, error) {
	at := s.machine.Position()
	if at.Term != term {
		return 0, call.LeaderChange(fault.Definite, "the leader has just been replaced")
	}
	if err := checkCommitted(at.Index, s.commitIndex()); err != nil { // a restore also removes entries
		return 0, err
	}
	return at.Index, nil
}

// checkCommitted refuses a state that is ahead of the commit index. Only a restore installs one.
func checkCommitted(applied, committed uint64) error {
	if applied > committed {
		return fault.Unserved(fault.Definite, "a restored snapshot has not reached a majority yet")
	}
	return nil
}

// askOthersAfter is how long the leader waits for a minimal quorum before it asks all voters.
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
	s.reads.quickestFirst(ask)
	confirmed := make(chan string, len(ask)) // the voter, or "" if it is not in the term
	asked, answers, began := 0, 0, time.Now()
	asking, cancel := context.WithTimeout(s.life, readIndexTimeout)
	defer func() {
		if answers == asked {
			cancel()
			return
		}
		// Cancelling a request discards its stream, so the slower voters get as long again to respond.
		time.AfterFunc(time.Since(began), cancel)
	}()
	askUpTo := func(count int) {
		for ; asked < min(count, len(ask)); asked++ {
			go func(voter string) {
				if s.termOf(asking, voter) != term {
					voter = ""
				}
				confirmed <- voter
			}(ask[asked])
		}
	}
	askUpTo(need)
	late := time.After(askOthersAfter)
	var quorum []string
	for answers < len(ask) {
		select {
		case voter := <-confirmed:
			answers++
			if voter == "" {
				askUpTo(len(ask))
				continue
			}
			quorum = append(quorum, voter)
			if len(quorum) == need {
				s.reads.quickest.Store(&quorum)
				return nil
			}
		case <-late:
			askUpTo(len(ask))
		case <-ctx.Done():
			return call.LeaderChange(fault.Definite, "timed out waiting for a quorum to confirm the leader")
		}
	}
	return call.LeaderChange(fault.Definite, "no quorum confirmed the leader: it may have been replaced")
}

// termOf asks a node for its current term. It returns 0 if the node does not respond.
func (s *Store) termOf(ctx context.Context, node string) uint64 {
	res, err := s.peers.askTerm(ctx, node)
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

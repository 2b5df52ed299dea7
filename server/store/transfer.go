package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// transferAttempts records the nodes to which a leadership transfer has failed in the current term.
//
// Raft never finishes a second transfer to a follower that hangs. From then on it refuses every write on this
// node, even in later terms (hashicorp/raft#696). The leadership is therefore offered only to a node that answers,
// and never again in the same term after an attempt has failed.
type transferAttempts struct {
	turn   chan struct{} // a lock, held during a transfer
	term   uint64
	missed map[string]bool
}

// transferLeadership transfers the leadership to the named node. If to is empty, successor chooses the node.
func (s *Store) transferLeadership(ctx context.Context, to string) error {
	if to == "" {
		return s.offerLeadership(ctx, func() string { return s.successor(ctx, s.otherMembers()) })
	}
	return s.offerLeadership(ctx, func() string { return to })
}

// offerLeadership calls choose once no other offer is in progress, and hands over to that node.
func (s *Store) offerLeadership(ctx context.Context, choose func() string) error {
	select {
	case s.transfers.turn <- struct{}{}:
		defer func() { <-s.transfers.turn }()
	case <-ctx.Done():
		return fmt.Errorf("another leadership transfer is in progress: %w", ctx.Err())
	}
	r := s.raft.Load()
	if term := r.CurrentTerm(); s.transfers.term != term {
		s.transfers.term, s.transfers.missed = term, make(map[string]bool)
	}
	to := choose()
	switch {
	case to == "":
		return fault.Conflict.New("no other voter is reachable and caught up")
	case s.transfers.missed[to]:
		return fault.Conflict.New("an earlier attempt to transfer leadership to node %s failed", to)
	}
	err := awaitFuture(ctx, r.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)))
	s.transfers.missed[to] = err != nil
	return err
}

// successor picks the next leader among the candidates. It considers only voters that respond, whose disk is not
// stalled (Unsound), and that have nearly caught up. It prefers a disk that is not slow, and then the highest
// applied index. It returns "" if no candidate qualifies.
func (s *Store) successor(ctx context.Context, candidates []string) string {
	voters := votersAmong(candidates, s.raft.Load().GetConfiguration().Configuration())
	voters = slices.DeleteFunc(voters, func(id string) bool { return s.transfers.missed[id] || s.wasRemoved(id) })
	answers := s.peers.helloAll(ctx, voters)
	applied := s.machine.Position().Index
	var best *statev1.HelloResponse
	for _, id := range voters {
		answer := answers[id]
		if answer == nil || answer.Unsound || answer.Applied+caughtUpLag < applied {
			continue
		}
		if best == nil || isBetterSuccessor(answer, best) {
			best = answer
		}
	}
	return best.GetId()
}

func isBetterSuccessor(node, other *statev1.HelloResponse) bool {
	if node.DiskSlow != other.DiskSlow {
		return other.DiskSlow
	}
	return node.Applied >= other.Applied
}

// awaitFuture waits for raft's result or for ctx, because raft does not respond while its main loop
// is busy, and not always after shutdown.
func awaitFuture(ctx context.Context, future raft.Future) error {
	answer := make(chan error, 1)
	go func() { answer <- future.Error() }()
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return fmt.Errorf("raft did not respond: %w", ctx.Err())
	}
}

// stuckAfter is how long a leader may go without applying an entry of its own term before watchWrites suspects a
// stuck transfer. A transfer to a hung node normally fails within two timeouts: one to connect, and one for the
// response.
const stuckAfter = 2 * raftTimeout

// watchWrites exits the process if this node is the leader but cannot write, because Raft is waiting for a
// leadership transfer that will never finish. Only a restart clears that condition, and another node can lead in
// the meantime.
func (s *Store) watchWrites() {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	moved, index := time.Now(), uint64(0)
	for {
		select {
		case <-ticker.C:
		case <-s.life.Done():
			return
		}
		r, at := s.raft.Load(), s.machine.Position()
		if r.State() != raft.Leader || at.Term == r.CurrentTerm() || at.Index != index {
			moved, index = time.Now(), at.Index
			continue
		}
		if time.Since(moved) < stuckAfter {
			continue
		}
		moved = time.Now()
		// Request a transfer to a node that does not exist. Raft checks for a transfer in progress before it looks
		// up the target, so the error reveals a stuck transfer.
		if errors.Is(awaitFuture(s.life, r.LeadershipTransferToServer("", "")), raft.ErrLeadershipTransferInProgress) {
			s.fatal(errors.New("this node is the leader but cannot write: a leadership transfer is stuck"))
			return
		}
	}
}

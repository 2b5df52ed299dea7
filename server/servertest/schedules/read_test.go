package schedules

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
)

// A follower gets heartbeats but no entries, so it knows its leader and misses a write.
func TestLaggingFollowerAnswersNoLatestRead(t *testing.T) {
	simulate(t, nil, func(t *testing.T, s *simulation) {
		leader, follower, _ := s.roles()
		a := s.accounts[leader]
		before := a.acknowledged
		s.drop(func(m *message) bool { return replicatesTo(m, follower) })
		s.mustWrite(leader, 1)
		if got, err := s.balance(t.Context(), follower, a, client.Any); err != nil || got > before {
			t.Fatalf("the follower has a balance of %d (%v), want it to lag at %d", got, err, before)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // virtual
		defer cancel()
		if got, err := s.balance(ctx, follower, a, client.Latest); err == nil && got < a.acknowledged {
			t.Errorf("a latest read at the follower shows %d, but %d was acknowledged", got, a.acknowledged)
		}
	})
}

// Raft's entries about new members do not advance the state. An idle leader can compact them, and
// must still find the index for a read.
func TestIdleLeaderServesReadsAfterCompaction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const voters = 5
		r := newRoom(t, 1, true)
		paid, err := r.pay(r.leader(), electionTime)
		r.must(err)
		for i := 1; i < voters; i++ {
			r.start(r.newDisk(nodeName(i), nodeName(i)))
			time.Sleep(3 * discovery) // virtual, and enough to join and to compact
			for _, m := range r.running() {
				got, err := r.paymentsAt(m, client.Latest, time.Second)
				if err != nil || got != paid {
					t.Fatalf("with %d nodes, a latest read at %s got %s (%v), want %s", i+1, m, got, err, paid)
				}
			}
		}
	})
}

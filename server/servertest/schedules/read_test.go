package schedules

import (
	"context"
	"testing"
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

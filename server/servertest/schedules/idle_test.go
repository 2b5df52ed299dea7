package schedules

import (
	"sync/atomic"
	"testing"
	"time"

	"acquired/client"
	"acquired/server"
)

func TestIdleLeaderSendsLittleButCommitsAtOnce(t *testing.T) {
	const commit = 5 * time.Millisecond
	configure := func(c *server.Config) { c.Timing.Commit = commit }
	simulate(t, configure, func(t *testing.T, s *simulation) {
		leader, follower, _ := s.roles()
		time.Sleep(time.Second)
		var appends, heartbeats atomic.Int32
		s.setRouter(func(m *message) error {
			switch {
			case m.to == follower && m.kind == entries:
				appends.Add(1)
			case m.to == follower && m.kind == heartbeat:
				heartbeats.Add(1)
			}
			return m.deliver()
		})
		time.Sleep(time.Second)
		if appends.Load() > 15 || appends.Load() < 5 || heartbeats.Load() < 4 {
			t.Errorf("an idle second had %d appends and %d heartbeats, want about 10 and 7", appends.Load(), heartbeats.Load())
		}

		a := s.accounts[leader]
		for range 10 {
			s.mustWrite(leader, 1)
			time.Sleep(4 * commit)
			if got, err := s.balance(t.Context(), follower, a, client.Any); err != nil || got != a.acknowledged {
				t.Fatalf("the follower has a balance of %d (%v), want %d", got, err, a.acknowledged)
			}
		}
	})
}

package schedules

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"acquired/client"
	"acquired/server"
)

// These tests play the schedules behind docs/adr/0059.

// keepLog turns compaction off, which also syncs the log.
func keepLog(c *server.Config) { c.Limits.SnapshotEntries = 1 << 20 }

// within returns a context that ends after some virtual time.
func within(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

func (s *simulation) wantBalance(node string, a *account, read client.Read, want int) {
	s.t.Helper()
	if got, err := s.balance(within(s.t, 150*time.Millisecond), node, a, read); err != nil || got != want {
		s.t.Errorf("the %s balance at %s is %d (%v), want %d", read, node, got, err, want)
	}
}

// The leader loses power with an unsynced entry that one follower has, and that follower stays away.
// The library took the entry for committed, but nobody may have seen it.
func TestLeaderLosesAnUnsyncedEntry(t *testing.T) {
	simulate(t, keepLog, func(t *testing.T, s *simulation) {
		leader, witness, other := s.roles()
		a := s.accounts[leader]
		before := a.acknowledged
		var replicated atomic.Bool
		s.drop(func(m *message) bool {
			if m.to == witness && m.kind == entries && len(m.append.Entries) > 0 {
				replicated.Store(true)
			}
			return replicatesTo(m, other)
		})
		s.hardware[leader].stall()
		if s.write(within(t, time.Second), leader) == nil {
			t.Error("a write was acknowledged that only one disk has")
		}
		if !replicated.Load() {
			t.Error("the leader did not replicate during its sync")
		}
		for _, node := range []string{witness, leader} {
			s.wantBalance(node, a, client.Latest, before)
			s.wantBalance(node, a, client.Any, before)
		}
		if t.Failed() {
			return
		}

		s.drop(func(m *message) bool { return m.involves(witness) })
		if !s.cutPower(leader) {
			t.Fatal("the power cut lost nothing")
		}
		s.mustWrite(other, 1)
		s.wantBalance(other, a, client.Latest, before)
	})
}

func TestFollowersSyncBeforeTheyAcknowledge(t *testing.T) {
	simulate(t, keepLog, func(t *testing.T, s *simulation) {
		leader, first, second := s.roles()
		for _, follower := range []string{first, second} {
			s.hardware[follower].stall()
			defer s.hardware[follower].resume()
		}
		if s.write(within(t, time.Second), leader) == nil {
			t.Error("a write was acknowledged that only one disk has")
		}
	})
}

// A new leader's first entry is Raft's own. Once that is committed, the library may change the members.
func TestRaftsOwnEntriesAreSyncedFirst(t *testing.T) {
	simulate(t, keepLog, func(t *testing.T, s *simulation) {
		leader, next, _ := s.roles()
		s.hardware[next].stall()
		s.setRouter(func(m *message) error {
			if m.from == next && m.kind == entries && len(m.append.Entries) > 0 {
				s.fail("%s was sent before its sync", m)
			}
			return m.deliver()
		})
		_ = s.transfer(within(t, time.Second), leader, next) // it waits in vain for the first write
		if elected, _ := s.invariants.latest(); elected != next {
			t.Errorf("%s leads, want %s", elected, next)
		}
		s.setRouter(deliverAll)
		s.hardware[next].resume()
	})
}

package schedules

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
)

const (
	fastSync = 4 * time.Millisecond
	slowSync = 100 * time.Millisecond
)

// slowDown makes the disks of these nodes slow, and all others fast.
func (s *simulation) slowDown(nodes ...string) {
	for _, h := range s.hardware {
		h.setSyncTime(fastSync)
	}
	for _, node := range nodes {
		s.hardware[node].setSyncTime(slowSync)
	}
}

// writeFor writes about once a second, and returns the number of elections meanwhile.
func (s *simulation) writeFor(duration time.Duration) (elections int) {
	s.t.Helper()
	_, before := s.invariants.latest()
	for ctx := within(s.t, duration); sleep(ctx, time.Second); {
		s.mustWrite("node1", 1)
	}
	_, after := s.invariants.latest()
	return int(after - before)
}

// wantSlowDisk checks that Doctor names the disk of this node, and no other.
func (s *simulation) wantSlowDisk(slow string) {
	s.t.Helper()
	for _, node := range s.IDs() {
		res, err := s.clients[node].Cluster.Doctor(s.t.Context(), &pb.DoctorRequest{})
		if err != nil || strings.Contains(res.SlowDisk, s.DataDir(node)) != (node == slow) {
			s.t.Errorf("%s reports %q (%v), and the slow node is %q", node, res.GetSlowDisk(), err, slow)
		}
	}
}

func TestLeaderWithASlowDiskHandsOver(t *testing.T) {
	simulate(t, keepLog, func(t *testing.T, s *simulation) {
		slow, _, _ := s.roles()
		s.slowDown(slow)
		if elections := s.writeFor(time.Minute); elections != 1 {
			t.Fatalf("there were %d elections in a minute, want 1", elections)
		}
		s.wantSlowDisk(slow)
		for range 4 {
			leader, _, _ := s.roles()
			if leader == slow {
				t.Fatal("the node with the slow disk leads")
			}
			time.Sleep(time.Second) // virtual; all nodes are then equally far
			if err := s.transfer(t.Context(), leader, ""); err != nil {
				t.Fatal(err)
			}
		}
		leader, _, _ := s.roles()
		if err := s.transfer(t.Context(), leader, slow); err != nil {
			t.Fatal(err)
		}
		if elections := s.writeFor(40 * time.Second); elections != 1 {
			t.Errorf("there were %d elections after the slow node led again, want 1", elections)
		}
		s.slowDown()
		s.writeFor(15 * time.Second)
		s.wantSlowDisk("")
	})
}

func TestSlowLeaderTriesAnotherSuccessor(t *testing.T) {
	simulate(t, keepLog, func(t *testing.T, s *simulation) {
		slow, _, _ := s.roles()
		var offers atomic.Int32
		s.drop(func(m *message) bool { return m.kind == timeoutNow && offers.Add(1) == 1 })
		s.slowDown(slow)
		if elections := s.writeFor(90 * time.Second); elections != 1 || offers.Load() != 2 {
			t.Errorf("%d offers led to %d elections, want 2 and 1", offers.Load(), elections)
		}
	})
}

func TestLeaderStaysIfAHandoverWouldNotHelp(t *testing.T) {
	simulate(t, keepLog, func(t *testing.T, s *simulation) {
		leader, first, second := s.roles()
		for _, phase := range []struct {
			name     string
			slow     []string
			duration time.Duration
		}{
			{"all disks are slow", []string{leader, first, second}, 45 * time.Second},
			{"a majority is slow", []string{leader, first}, 45 * time.Second},
			{"a follower is slow", []string{first}, 45 * time.Second},
			{"a backup runs", []string{leader}, 25 * time.Second},
			{"the backup has ended", nil, 30 * time.Second},
		} {
			s.slowDown(phase.slow...)
			if elections := s.writeFor(phase.duration); elections != 0 {
				t.Fatalf("%s: there were %d elections", phase.name, elections)
			}
		}
	})
}

func TestHandoversAreRareIfTheLoadFollowsTheLeader(t *testing.T) {
	simulate(t, keepLog, func(t *testing.T, s *simulation) {
		elections := 0
		for range 40 {
			leader, _, _ := s.roles()
			s.slowDown(leader)
			elections += s.writeFor(5 * time.Second)
		}
		if elections < 1 || elections > len(s.IDs()) {
			t.Errorf("there were %d elections, want at most one for each node", elections)
		}
	})
}

package schedules

import (
	"context"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
)

var (
	firstSeed     = flag.Uint64("seed", 1, "the seed of the first schedule")
	leaderChanges = flag.Int("leader-changes", 40, "run schedules until the leader has changed this often")
)

// TestSchedules runs a cluster for each seed, and delays, loses, duplicates and reorders its Raft
// messages at random. The seed fixes the rounds and their fault rates, but not Raft's own timers or
// the order of goroutines, so repeating a seed gives a similar run and not the same one.
func TestSchedules(t *testing.T) {
	total := make(map[string]int)
	seed := *firstSeed
	// A run that lacks one of these would prove nothing about it.
	required := append([]string{"writes", "reads", "followed balances", "snapshots installed", "leader changes", "unsynced writes lost"}, messageFaults...)
	for ; !t.Failed(); seed++ {
		missing := slices.IndexFunc(required, func(what string) bool { return total[what] == 0 })
		if missing < 0 && total["leader changes"] >= *leaderChanges {
			break
		}
		if missing >= 0 && seed-*firstSeed == 20 {
			t.Fatalf("20 schedules had no %s", required[missing])
		}
		ran := false
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			ran = true
			synctest.Test(t, func(t *testing.T) { runSchedule(t, seed, total) })
		})
		if !ran {
			t.Fatal("choose a schedule with -seed, not with -run")
		}
	}
	t.Logf("%d schedules: %v", seed-*firstSeed, total)
}

// epochs is how often a schedule disturbs its cluster and checks that it recovers.
const epochs = 10

// schedule is one run of random faults.
type schedule struct {
	*simulation
	seed   uint64
	random *rand.Rand     // only for the test's own goroutine
	late   sync.WaitGroup // duplicates that are still on their way

	mu        sync.Mutex
	counts    map[string]int
	held      map[*heldMessage]struct{}
	calmAfter time.Time
}

func runSchedule(t *testing.T, seed uint64, counts map[string]int) {
	s := &schedule{seed: seed, random: rand.New(rand.NewPCG(seed, 0)), counts: counts, held: make(map[*heldMessage]struct{})}
	began := time.Now()
	s.simulation = newSimulation(t, pick(s.random, 3, 3, 3, 5), func(c *server.Config) {
		c.Timing.Election = pick(s.random, time.Second, 2*time.Second, 3*time.Second)
		c.Limits.TrailingEntries = pick[uint64](s.random, 1, 2, 8)
	})
	for epoch := 0; epoch < epochs && !t.Failed(); epoch++ {
		for _, node := range s.IDs() {
			s.hardware[node].setSyncTime(pick(s.random, 0, 0, 4*time.Millisecond, 30*time.Millisecond))
		}
		stopClients := s.startClients()
		victim := pick(s.random, s.IDs()...)
		for range 1 + s.random.IntN(4) {
			s.disturb(victim)
		}
		stopClients()
		// Lagging nodes now catch up, under faults that no later write or election will repair.
		s.startRound(victim)
		time.Sleep(between(s.random, time.Second, maxDelay))
		s.checkRecovery()
	}
	s.late.Wait()
	if !t.Failed() {
		s.checkRecovery()
		s.checkHashes()
	}
	s.invariants.mu.Lock()
	defer s.invariants.mu.Unlock()
	s.count("leader changes", s.invariants.leaderChanges)
	s.count("snapshots installed", s.trace.count("state replaced by a snapshot"))
	s.count("simulated seconds", int(time.Since(began).Seconds()))
}

func (s *schedule) count(what string, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[what] += n
}

// startClients writes and reads through every node. With an odd seed it also follows a balance there, which makes
// the followers ask for commits.
func (s *schedule) startClients() (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	repeat := func(what string, call func(context.Context, *rand.Rand) error) {
		random := rand.New(rand.NewPCG(s.seed, s.random.Uint64()))
		running.Go(func() {
			for sleep(ctx, between(random, 100*time.Millisecond, 2*time.Second)) {
				attempt, cancel := context.WithTimeout(ctx, time.Second)
				if call(attempt, random) == nil {
					s.count(what, 1)
				}
				cancel()
			}
		})
	}
	ids := s.IDs()
	for _, node := range ids {
		repeat("writes", func(ctx context.Context, _ *rand.Rand) error { return s.write(ctx, node) })
		repeat("reads", func(ctx context.Context, random *rand.Rand) error {
			return s.read(ctx, node, s.accounts[pick(random, ids...)])
		})
		if s.seed%2 == 1 {
			running.Go(func() { s.follow(ctx, node) })
		}
	}
	return func() { cancel(); running.Wait() }
}

// follow fails the test if the balance of the node's account, followed at that node, falls or has a write that was never sent.
func (s *schedule) follow(ctx context.Context, node string) {
	a, highest := s.accounts[node], 0
	for sleep(ctx, 100*time.Millisecond) {
		for res, err := range client.Follow(ctx, s.clients[node].Ledger.Balance, &pb.BalanceRequest{Path: a.path}) {
			if err != nil {
				break
			}
			got, _ := strconv.Atoi(res.CreditsPosted)
			a.mu.Lock()
			sent := a.sent
			a.mu.Unlock()
			if got < highest || got > sent {
				s.fail("%s sent its follower a balance of %d for %s, want %d to %d", node, got, a.path, highest, sent)
			}
			highest = got
			s.count("followed balances", 1)
		}
	}
}

// disturb causes an election or a snapshot, and runs a round of message faults around it.
func (s *schedule) disturb(victim string) {
	leader, _ := s.invariants.latest()
	duration := between(s.random, 1500*time.Millisecond, 4*time.Second)
	event := pick(s.random, "isolate leader", "isolate victim", "restart victim", "elect victim", "elect victim", "transfers", "transfers", "power cut")
	s.trace.printf("event: %s; victim %s, leader %s", event, victim, leader)
	switch event {
	case "isolate leader":
		s.drop(func(m *message) bool { return m.involves(leader) })
		time.Sleep(time.Second) // it has stepped down, and takes part in the election
	case "isolate victim":
		s.drop(func(m *message) bool { return m.involves(victim) })
		time.Sleep(duration)
		return
	case "restart victim":
		s.stop(victim)
		defer s.StartNode(victim)
		defer s.Heal(victim)
	case "power cut":
		s.cutLeadersPower(leader)
		time.Sleep(duration)
		return
	case "elect victim":
		s.startRound(victim)
		ctx, cancel := context.WithTimeout(s.t.Context(), duration)
		defer cancel()
		s.tryTransfer(ctx, leader, victim)
		<-ctx.Done()
		return
	case "transfers":
		s.startRound(victim)
		s.transferRepeatedly(duration / 2)
		return
	}
	s.startRound(victim)
	time.Sleep(duration)
}

// cutLeadersPower lets a bare majority get entries that the leader never syncs. The followers among it
// then stay away.
func (s *schedule) cutLeadersPower(leader string) {
	followers := slices.DeleteFunc(s.IDs(), func(id string) bool { return id == leader })
	s.random.Shuffle(len(followers), func(i, j int) { followers[i], followers[j] = followers[j], followers[i] })
	witnesses := followers[:len(followers)/2]
	s.drop(func(m *message) bool { return m.kind == entries && !slices.Contains(witnesses, m.to) })
	s.hardware[leader].stall()
	time.Sleep(between(s.random, 200*time.Millisecond, 2*time.Second))
	s.drop(func(m *message) bool { return slices.ContainsFunc(witnesses, m.involves) })
	if s.cutPower(leader) {
		s.count("unsynced writes lost", 1)
	}
}

func (s *schedule) tryTransfer(ctx context.Context, from, to string) {
	if from != to && s.transfer(ctx, from, to) == nil {
		s.count("leadership transfers", 1)
	}
}

// transferRepeatedly passes the leadership on so quickly that messages of many terms are in flight.
func (s *schedule) transferRepeatedly(duration time.Duration) {
	ctx, cancel := context.WithTimeout(s.t.Context(), duration)
	defer cancel()
	random := rand.New(rand.NewPCG(s.seed, s.random.Uint64()))
	for sleep(ctx, between(random, 5*time.Millisecond, 100*time.Millisecond)) {
		leader, _ := s.invariants.latest()
		s.tryTransfer(ctx, leader, pick(random, s.IDs()...))
	}
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// between draws a duration that is uniform on a logarithmic scale.
func between(random *rand.Rand, least, most time.Duration) time.Duration {
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), random.Float64()))
}

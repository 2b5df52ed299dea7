package store

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/command"
	"acquired/proto/fault"
	"acquired/server/durable"
	"acquired/server/internal/call"
	"acquired/server/internal/datadir"
)

// To bound the age of its state, a node sends a probe: like a latest read, it asks the leader for an
// index that covers every acknowledged write. Once the node has applied that index, its state is no
// older than the probe. Heartbeats are not enough: a follower receives them even when it is minutes
// behind, and Raft does not report that lag.

const (
	// ageUnknownInterval is how often a node asks how new its state is as long as it
	// does not know. After that it asks twice in the time of Timing.Heartbeat.
	ageUnknownInterval = 50 * time.Millisecond
	// maxReadyAge is the maximum age of a ready node's state. It only applies while there is a leader.
	maxReadyAge = 10 * time.Second
)

// incompleteFile is in the data directory from when a node starts empty, or installs a snapshot,
// until a leader has confirmed its state. Before that, the state may be an old one or come from a
// restore that never completes, and is not served.
const incompleteFile = "incomplete"

// freshness is how new the state of a node is.
type freshness struct {
	started time.Time

	mu sync.Mutex
	// asOf is the start time of the newest probe whose index has been applied. It is zero until the first
	// probe of this process succeeds.
	asOf time.Time
	// incomplete is set while the state must not be served. See incompleteFile.
	incomplete bool
	// epoch is odd while a snapshot replaces the state. A confirmation counts only in the epoch
	// in which it was requested.
	epoch uint64
	// replaced has a token after a snapshot replaced the state.
	replaced chan struct{}
	// confirmed is closed when such a state is confirmed. It is nil while none waits for that.
	confirmed chan struct{}
}

const incompleteText = "This state has not caught up with the cluster yet.\n"

// whileUnconfirmed runs replace, which installs a snapshot. The new state is not served until a
// leader has confirmed it.
func (s *Store) whileUnconfirmed(replace func() error) error {
	nextEpoch := func() {
		s.fresh.mu.Lock()
		defer s.fresh.mu.Unlock()
		s.fresh.incomplete = true
		s.fresh.epoch++
		if s.fresh.confirmed == nil {
			s.fresh.confirmed = make(chan struct{})
		}
	}
	nextEpoch()
	err := datadir.WriteFile(s.data.Join(incompleteFile), []byte(incompleteText))
	if err == nil {
		err = replace()
	}
	nextEpoch()
	select {
	case s.fresh.replaced <- struct{}{}:
	default:
	}
	return err
}

// initFreshness loads the incomplete marker at startup, or creates it if the state is empty.
func (s *Store) initFreshness() error {
	s.fresh.started = time.Now()
	s.fresh.replaced = make(chan struct{}, 1)
	if s.machine.Position().Index == 0 {
		s.fresh.incomplete = true
		return datadir.WriteFile(s.data.Join(incompleteFile), []byte(incompleteText))
	}
	_, err := os.Stat(s.data.Join(incompleteFile))
	s.fresh.incomplete = err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// watchAge tracks the age of the state, and updates the health status.
func (s *Store) watchAge() {
	interval := min(s.config.Timing.Heartbeat, maxReadyAge) / 2
	timer := time.NewTimer(0)
	defer timer.Stop()
	var open *freshnessProbe
	for {
		select {
		case <-timer.C:
		case <-s.fresh.replaced:
			open = nil
		case <-s.life.Done():
			return
		}
		next := ageUnknownInterval
		if open == nil {
			open = s.probeFreshness()
		}
		if open != nil && s.reachesIndex(open.index) {
			s.markFresh(open)
			open, next = nil, interval
		}
		s.reportHealth()
		timer.Reset(next)
	}
}

// A freshnessProbe was answered with an index that holds every write answered before it.
type freshnessProbe struct {
	asked time.Time
	epoch uint64
	index uint64
}

// probeFreshness returns nil when nobody confirms an index.
func (s *Store) probeFreshness() *freshnessProbe {
	s.fresh.mu.Lock()
	asked, epoch := time.Now(), s.fresh.epoch
	s.fresh.mu.Unlock()
	s.acknowledged.beginProbe()
	index, err := s.reads.index(s.life)
	if err != nil {
		return nil
	}
	s.acknowledged.endProbe(index)
	return &freshnessProbe{asked, epoch, index}
}

// reachesIndex reports whether the state is at the index, now or very soon.
func (s *Store) reachesIndex(index uint64) bool {
	ctx, cancel := context.WithTimeout(s.life, ageUnknownInterval)
	defer cancel()
	return s.applied.wait(ctx, index) == nil
}

// markFresh notes that the state holds every write that was answered before.
func (s *Store) markFresh(q *freshnessProbe) {
	s.fresh.mu.Lock()
	defer s.fresh.mu.Unlock()
	if q.epoch != s.fresh.epoch || q.epoch%2 == 1 {
		return
	}
	if s.fresh.incomplete {
		// A failed removal is only logged. After a restart, the leftover file makes the node wait for another
		// confirmation, which retries the removal.
		err := errors.Join(os.Remove(s.data.Join(incompleteFile)), durable.SyncFolder(s.data.Path))
		s.logOutcome(s.life, err, "the state has caught up with the cluster", "cannot record that the state is complete",
			slog.Uint64("index", s.machine.Position().Index))
	}
	s.fresh.asOf, s.fresh.incomplete = q.asked, false
	if s.fresh.confirmed != nil {
		close(s.fresh.confirmed)
		s.fresh.confirmed = nil
	}
}

// awaitConfirmation gives the leader a moment to confirm a snapshot that was just installed.
func (s *Store) awaitConfirmation(ctx context.Context) {
	s.fresh.mu.Lock()
	confirmed := s.fresh.confirmed
	s.fresh.mu.Unlock()
	if confirmed == nil {
		return
	}
	select {
	case <-confirmed:
	case <-time.After(s.config.Timing.Heartbeat):
	case <-ctx.Done():
	}
}

// age returns an upper bound on the state's age, or false if the state must not be served. Until the
// first probe succeeds, it uses the time of the newest applied entry.
func (s *Store) age() (age time.Duration, ok bool) {
	s.fresh.mu.Lock()
	asOf, incomplete := s.fresh.asOf, s.fresh.incomplete
	s.fresh.mu.Unlock()
	switch {
	case incomplete:
		return 0, false
	case !asOf.IsZero():
		return time.Since(asOf), true
	}
	v := s.machine.View(command.Caller{})
	defer v.Close()
	return max(0, time.Since(time.Unix(0, v.Time))), true
}

// ageMilliseconds is age for messages; nil without a state to serve.
func (s *Store) ageMilliseconds() *uint64 {
	age, ok := s.age()
	if !ok {
		return nil
	}
	return proto.Uint64(uint64(age.Milliseconds()))
}

// StaleReason returns why the state is stale even though the cluster could update it, or "".
func (s *Store) StaleReason() string {
	age, ok := s.age()
	switch {
	case !ok && s.LeaderID() == "":
		return "the node has no state yet, and knows no leader: do the other nodes run?"
	case !ok:
		return "the node has no state yet: it is copying the state of the cluster"
	case age > maxReadyAge && s.LeaderID() != "":
		return "the state is " + age.Round(time.Second).String() + " old: the node is catching up"
	}
	return ""
}

// canServe refuses a read that another node could answer sooner. A node with an incomplete state refuses
// reads of every level. A node that is far behind refuses those that would have to wait for it to catch
// up.
func (s *Store) canServe(ctx context.Context, c *call.Info) error {
	if err := s.CheckCurrentForRead(c); err != nil {
		return err
	}
	s.awaitConfirmation(ctx)
	if _, ok := s.age(); ok && (c.Consistency == call.ReadAny || c.Consistency == call.ReadSeen && c.Seen <= s.machine.Position().Index) {
		return nil
	}
	if reason := s.StaleReason(); reason != "" {
		return fault.Unserved(fault.Definite, "%s", reason)
	}
	return nil
}

// reportHealth sets the gRPC health status. Losing the leader does not make a node unhealthy: if its
// state is complete, it can still serve the reads that need no leader.
func (s *Store) reportHealth() {
	s.config.Hooks.Health(s.serving.Err() == nil && s.CheckCurrent() == nil && s.StaleReason() == "")
}

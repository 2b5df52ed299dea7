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

	"acquired/fsm/core/command"
	"acquired/proto/fault"
	"acquired/server/shared/durable"
	"acquired/server/store/datadir"
	"acquired/server/transport/call"
)

// To bound the age of its state, a node sends a probe: like a linearizable ("latest") read, it asks the leader for
// an index that covers every acknowledged write. Once the node has applied that index, the state is confirmed: it
// is no older than the probe. Heartbeats are not enough, because a follower receives them even when it is minutes
// behind, and Raft does not report that lag.

const (
	// probeRetryInterval is how soon a node tries again if a probe failed, or its index is not applied yet.
	probeRetryInterval = 50 * time.Millisecond
	// maxReadyAge is the maximum age of a ready node's state. It only applies while there is a leader.
	maxReadyAge = 10 * time.Second
)

// incompleteFile is a marker in the data directory. It is created when a node starts empty or installs a
// snapshot, and removed once a probe confirms the state. Until then the state is not served, because it
// may be outdated, or come from a restore that never completes.
const incompleteFile = "incomplete"

// freshness tracks the age of a node's state, and whether the state may be served.
type freshness struct {
	started time.Time

	mu sync.Mutex
	// asOf is the start time of the newest probe whose index has been applied. It is zero until the first
	// probe of this process succeeds.
	asOf time.Time
	// incomplete is set while the state must not be served. See incompleteFile.
	incomplete bool
	// epoch is incremented before and after a snapshot is installed, so it is odd during the installation.
	// A probe is valid only in the epoch in which it started.
	epoch uint64
	// replaced wakes watchAge after a snapshot has replaced the state.
	replaced chan struct{}
	// confirmed is closed when a probe confirms a newly installed snapshot. It is nil if none is pending.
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

// watchAge probes the age of the state and updates the health status, until the node stops.
func (s *Store) watchAge() {
	interval := min(s.config.Timing.Heartbeat, maxReadyAge) / 2
	timer := time.NewTimer(0)
	defer timer.Stop()
	var pending *freshnessProbe // answered by the leader, but its index is not applied yet
	for {
		select {
		case <-timer.C:
		case <-s.fresh.replaced:
			pending = nil
		case <-s.life.Done():
			return
		}
		delay := probeRetryInterval
		if pending == nil {
			pending = s.probeFreshness()
		}
		if pending != nil && s.reachesIndex(pending.index) {
			s.markFresh(pending)
			pending = nil
			delay = interval
		}
		s.reportHealth()
		timer.Reset(delay)
	}
}

// A freshnessProbe is the result of a probe. Its index covers every write that was acknowledged before
// the probe started.
type freshnessProbe struct {
	started time.Time
	epoch   uint64
	index   uint64
}

// probeFreshness asks the leader for a read index. It returns nil if that fails.
func (s *Store) probeFreshness() *freshnessProbe {
	s.fresh.mu.Lock()
	started := time.Now()
	epoch := s.fresh.epoch
	s.fresh.mu.Unlock()
	s.acknowledged.beginProbe()
	index, err := s.reads.index(s.life)
	if err != nil {
		return nil
	}
	s.acknowledged.endProbe(index)
	return &freshnessProbe{started: started, epoch: epoch, index: index}
}

// reachesIndex waits briefly for the index to be applied, and reports whether it was.
func (s *Store) reachesIndex(index uint64) bool {
	ctx, cancel := context.WithTimeout(s.life, probeRetryInterval)
	defer cancel()
	return s.applied.wait(ctx, index) == nil
}

// markFresh records that the probe's index has been applied, so the state is complete and no older than
// the probe. It ignores a probe that overlapped the installation of a snapshot.
func (s *Store) markFresh(probe *freshnessProbe) {
	s.fresh.mu.Lock()
	defer s.fresh.mu.Unlock()
	startedDuringInstall := probe.epoch%2 == 1
	if probe.epoch != s.fresh.epoch || startedDuringInstall {
		return
	}
	if s.fresh.incomplete {
		// A failed removal is only logged. After a restart, the leftover file makes the node wait for another
		// confirmation, which retries the removal.
		err := errors.Join(os.Remove(s.data.Join(incompleteFile)), durable.SyncFolder(s.data.Path))
		s.logOutcome(s.life, err, "the state has caught up with the cluster", "cannot record that the state is complete",
			slog.Uint64("index", s.machine.Position().Index))
	}
	s.fresh.asOf = probe.started
	s.fresh.incomplete = false
	if s.fresh.confirmed != nil {
		close(s.fresh.confirmed)
		s.fresh.confirmed = nil
	}
}

// awaitConfirmation waits up to one heartbeat for a probe to confirm a newly installed snapshot.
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

// ageMilliseconds returns the state's age as an optional protobuf field: nil if it must not be served.
func (s *Store) ageMilliseconds() *uint64 {
	age, ok := s.age()
	if !ok {
		return nil
	}
	return proto.Uint64(uint64(age.Milliseconds()))
}

// StaleReason explains why the state is incomplete or too old, or returns "" if it is neither. Age counts
// only while there is a leader to catch up with.
func (s *Store) StaleReason() string {
	age, ok := s.age()
	switch {
	case !ok && s.LeaderID() == "":
		return "the node has no state yet and knows of no leader: check that the other nodes are running"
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
	_, isComplete := s.age()
	if isComplete && s.needsNoWait(c) {
		return nil
	}
	if reason := s.StaleReason(); reason != "" {
		return fault.Unserved(fault.Definite, "%s", reason)
	}
	return nil
}

// needsNoWait reports whether the state already satisfies the call's read level.
func (s *Store) needsNoWait(c *call.Info) bool {
	if c.Consistency == call.ReadSeen {
		return c.Seen <= s.machine.Position().Index
	}
	return c.Consistency == call.ReadAny
}

// reportHealth sets the gRPC health status. Losing the leader does not make a node unhealthy: if its
// state is complete, it can still serve the reads that need no leader.
func (s *Store) reportHealth() {
	s.healthReport.Lock()
	defer s.healthReport.Unlock()
	isHealthy := s.serving.Err() == nil && s.CheckCurrent() == nil && s.StaleReason() == ""
	// Clients move to a new leader as soon as it says so, and expect to read there what they wrote at the old one.
	isLeading := s.IsLeader() && s.HasAppliedTerm()
	s.config.Hooks.Health(isHealthy, isLeading)
}

package scaler

import (
	"context"
	"errors"
	"syscall"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file moves one machine through its phases, a step in each round (one poll of the queue). The scaler controls
// machines only through the operator's start, stop and exists commands. A drained machine takes no new jobs.

// phase is where a machine is in its life. The values are stored.
type phase string

const (
	// starting lasts from before the start command until the worker joins.
	starting phase = "starting"
	// joined lasts until the machine is idle, or its worker is missing.
	joined phase = "joined"
	// stopping lasts until the start command has ended, a stop command has succeeded, and the worker has left the
	// queue. A stop command does not count if it began while the start command could still create the machine. The
	// machine is drained meanwhile.
	stopping phase = "stopping"
	// gone is for a machine that was stopped before it joined. A slow cloud may still deliver it, so it
	// is stopped again now and then. Other machines are forgotten at once.
	gone phase = "gone"
)

const (
	// commandTimeout is how long a stop command may take, and a start command after its machine was given up.
	commandTimeout = 10 * time.Minute
	// killAfter is the time between TERM and KILL.
	killAfter = 30 * time.Second
	// rejoinTime is how long a worker has to come back after a restart or an outage, and rebootTime
	// how long if it may have results to store.
	rejoinTime = 20 * time.Second
	rebootTime = 10 * time.Minute
	// leaveTime is how long a worker may stay in the queue after a stop, before the stop is repeated.
	leaveTime = 2 * time.Minute
	// lateTime is how long after it was given up a machine may still appear.
	lateTime = time.Hour
	// roundsPerCheck is how many intervals lie between two runs of the exists command.
	roundsPerCheck = 6
)

// record is the part of a machine that outlasts the scaler.
type record struct {
	Phase phase     `json:"phase"`
	Since time.Time `json:"since"`
	// Abandoned is when a machine of this name was last given up before it had joined.
	Abandoned time.Time `json:"abandoned,omitzero"`
	// Inherited is set if an earlier release started it, which kept no status of the start command.
	Inherited bool `json:"inherited,omitempty"`
}

type machine struct {
	name string
	record
	// seen is when the machine last had a worker, and busy when that worker last ran a job or joined.
	seen, busy time.Time
	// wasIdle is set if it ran no job when it was last seen.
	wasIdle bool
	// worked is set once the machine has proved useful by taking the jobs that waited.
	worked bool
	// declined is a backlog that it did not take, although it was idle and had the time.
	declined backlog
	// pending is set while the scaler waits for a stop or exists command. launched is when that command began, and next
	// is the earliest time to run another.
	pending        bool
	launched, next time.Time
	// wasJoined is set if it is stopping after it had joined.
	wasJoined bool
	// tooEarly is set if the latest stop command began while the start command could still create the machine. stopped
	// is set if that stop command has succeeded.
	tooEarly, stopped bool
	stopFailures      int
}

// enter moves a machine to a phase.
func (s *scaler) enter(m *machine, p phase, now time.Time) {
	*m = machine{name: m.name, record: m.record, worked: m.worked, seen: now, busy: now, launched: now}
	m.Phase, m.Since, s.unsaved = p, now, true
}

// tend moves a machine on to its next phase, if that is due.
func (s *scaler) tend(ctx context.Context, m *machine, v *view) error {
	h, present := v.hosts[m.name]
	if present && (m.Phase == starting || m.Phase == gone) {
		s.enter(m, joined, v.now)
	}
	switch m.Phase {
	case starting:
		if why := s.whyNotComing(m, v); why != "" {
			s.backOff(ctx, m, v.now, why)
			m.Abandoned = v.now
			return s.retire(ctx, m, v, why)
		}
	case joined:
		if present {
			return s.tendJoined(ctx, m, h, v)
		}
		if v.settled && v.now.Sub(m.seen) >= s.patience(m, v) {
			if !m.worked {
				s.backOff(ctx, m, v.now, "its worker left without taking a job")
			}
			if v.orphans && !m.wasIdle {
				s.Log.WarnContext(ctx, "a missing worker may have results that are not stored: see acquired job list --state running", "machine", m.name)
			}
			return s.retire(ctx, m, v, "its worker has left")
		}
	case stopping:
		return s.tendStopping(ctx, m, v)
	case gone:
		// Repeat the stop at growing intervals: each pause is at least the time from giving up to the last stop.
		if pause := max(min(s.Boot, commandTimeout), m.Since.Sub(m.Abandoned)); v.now.Sub(m.Since) >= pause {
			return s.retire(ctx, m, v, "it never joined, and may have appeared late")
		}
	}
	return nil
}

// patience returns how long the worker of a machine may be missing. One that may have the only copy of
// a job's results gets time to reboot.
func (s *scaler) patience(m *machine, v *view) time.Duration {
	if v.orphans && !m.wasIdle {
		return min(s.Boot, rebootTime)
	}
	return min(s.Boot, rejoinTime)
}

// whyNotComing returns why a starting machine is given up, or "".
func (s *scaler) whyNotComing(m *machine, v *view) string {
	start := s.site.status(m.name, startCommand)
	if m.Inherited && start == notRun {
		start = 0
	}
	switch {
	case start != running && start != 0:
		return "the start command failed: " + start.String()
	case v.settled && v.now.Sub(m.Since) >= s.Boot:
		return "its worker has not joined within --boot"
	case start == 0 && s.Exists != "" && s.hasVanished(m, v.now):
		return "it no longer exists"
	}
	return ""
}

// hasVanished runs the exists command periodically, and reports whether it has exited with 1, which means that the
// machine does not exist.
func (s *scaler) hasVanished(m *machine, now time.Time) bool {
	switch answer := s.site.status(m.name, existsCommand); {
	case answer == running:
		if m.pending && now.Sub(m.launched) >= commandTimeout {
			s.site.signal(m.name, existsCommand, syscall.SIGKILL)
		}
	case m.pending || m.next.IsZero():
		vanished := m.pending && answer == 1
		m.pending, m.next = false, now.Add(roundsPerCheck*s.Interval)
		return vanished
	case !now.Before(m.next):
		m.pending, m.launched = s.site.launch(m.name, existsCommand) == nil, now
	}
	return false
}

// tendJoined stops a machine that has been idle for too long.
func (s *scaler) tendJoined(ctx context.Context, m *machine, h host, v *view) error {
	m.seen, m.wasIdle = v.now, h.running == 0
	if h.running > 0 {
		m.busy = v.now
	}
	// Short jobs can start and end between two rounds, so a healthy machine also counts as having worked if no jobs
	// wait except the stuck ones.
	if !m.worked && (h.running > 0 || !h.faulty && v.ready.jobs <= s.stuck.jobs) {
		m.worked, s.failures = true, 0
	}
	if h.running > 0 || v.now.Sub(m.busy) < s.Idle {
		return nil
	}
	leftJobs := v.ready.jobs > 0 && !h.drained && !m.isSpent(h, v)
	if idle, err := s.drainIfIdle(ctx, m, v); err != nil || !idle {
		return err
	}
	if leftJobs {
		s.leftJobs(ctx, m, h, v.ready, v.now)
	}
	return s.retire(ctx, m, v, "it is idle")
}

// isSpent reports whether an idle machine has too little time left for a waiting job that a new machine could run. For
// example, a 2-hour job does not fit the last hour of an 8-hour machine.
func (m *machine) isSpent(h host, v *view) bool {
	if h.until.IsZero() || h.faulty || v.ready == m.declined {
		return false
	}
	left, lifetime := h.until.Sub(v.now), h.until.Sub(m.Since)
	for _, limit := range v.limits {
		if left < limit && limit <= lifetime {
			return true
		}
	}
	m.declined = v.ready
	return false
}

// drainIfIdle drains a machine, and reports whether it is idle. Draining first ensures that the machine cannot take a
// job between the check and the stop. If it has just taken a job, a drain that this call began is undone.
func (s *scaler) drainIfIdle(ctx context.Context, m *machine, v *view) (idle bool, err error) {
	wasDrained := v.hosts[m.name].drained
	if err := s.drain(ctx, m, v); err != nil || v.hosts[m.name].running == 0 {
		return err == nil, err
	}
	if m.busy = v.now; wasDrained {
		return false, nil
	}
	return false, s.resume(ctx, m)
}

// drain drains the workers of a machine, and updates the view.
func (s *scaler) drain(ctx context.Context, m *machine, v *view) error {
	res, err := s.client.Job.Drain(ctx, &pb.DrainHostRequest{Queue: s.Queue, Host: m.name})
	if err != nil && !errors.Is(err, fault.NotFound) { // it may just have left
		return err
	}
	h := v.hosts[m.name]
	h.running, h.drained = res.GetRunning(), true
	v.hosts[m.name], v.drained[m.name] = h, true
	return nil
}

func (s *scaler) resume(ctx context.Context, m *machine) error {
	_, err := s.client.Job.Drain(ctx, &pb.DrainHostRequest{Queue: s.Queue, Host: m.name, Resume: true})
	if errors.Is(err, fault.NotFound) {
		return nil
	}
	return err
}

// retire begins to stop a machine.
func (s *scaler) retire(ctx context.Context, m *machine, v *view, why string) error {
	s.Log.InfoContext(ctx, "stopping a machine", "machine", m.name, "reason", why)
	wasJoined := m.Phase == joined
	s.enter(m, stopping, v.now)
	m.wasJoined = wasJoined
	return s.tendStopping(ctx, m, v)
}

func (s *scaler) tendStopping(ctx context.Context, m *machine, v *view) error {
	if h, present := v.hosts[m.name]; present && !h.drained {
		if err := s.drain(ctx, m, v); err != nil {
			return err
		}
	}
	s.site.signal(m.name, existsCommand, syscall.SIGKILL)
	stop := s.site.status(m.name, stopCommand)
	if stop == running {
		if v.now.Sub(m.launched) >= commandTimeout {
			s.site.signal(m.name, stopCommand, syscall.SIGKILL)
		}
		return nil
	}
	if m.pending {
		s.stopEnded(ctx, m, stop, v.now)
	}
	h, present := v.hosts[m.name]
	if h.running > 0 { // it joined late and took a job, which may finish
		return nil
	}
	startEnded := s.site.status(m.name, startCommand) != running
	if !startEnded {
		s.endStart(m, v.now)
	}
	switch {
	case m.stopped && !m.tooEarly && startEnded && !present:
		return s.release(ctx, m, v)
	// Run the stop command when it is due, or at once if the last one came too early and the start command has ended.
	case !v.now.Before(m.next), m.stopped && m.tooEarly && startEnded:
		m.stopped, m.tooEarly, m.launched = false, !startEnded && !m.wasJoined, v.now
		if err := s.site.launch(m.name, stopCommand); err != nil {
			s.stopFailed(ctx, m, err.Error(), v.now)
		} else {
			m.pending = true
		}
	}
	return nil
}

func (s *scaler) stopEnded(ctx context.Context, m *machine, stop status, now time.Time) {
	if m.pending = false; stop != 0 {
		s.stopFailed(ctx, m, stop.String(), now)
		return
	}
	m.stopped, m.next = true, now.Add(leaveTime)
}

func (s *scaler) stopFailed(ctx context.Context, m *machine, why string, now time.Time) {
	m.stopFailures++
	m.next = now.Add(s.backoff(m.stopFailures))
	s.Log.ErrorContext(ctx, "the stop command failed, and is tried again", "machine", m.name, "error", why, "in", s.backoff(m.stopFailures))
}

// endStart ends a start command that keeps running although its machine is stopping.
func (s *scaler) endStart(m *machine, now time.Time) {
	switch overdue := now.Sub(m.Since) - min(s.Boot, commandTimeout); {
	case overdue >= killAfter:
		s.site.signal(m.name, startCommand, syscall.SIGKILL)
	case overdue >= 0:
		s.site.signal(m.name, startCommand, syscall.SIGTERM)
	}
}

// release frees the name of a stopped machine, and its place under --max. A machine that was given up before it joined
// stays in the phase gone, until a stop command has begun at least lateTime after it was given up.
func (s *scaler) release(ctx context.Context, m *machine, v *view) error {
	if v.drained[m.name] {
		if err := s.resume(ctx, m); err != nil {
			return err
		}
		delete(v.drained, m.name)
	}
	s.Log.InfoContext(ctx, "stopped a machine", "machine", m.name)
	s.site.forget(m.name)
	if m.launched.Sub(m.Abandoned) >= lateTime {
		delete(s.machines, m.name)
	}
	s.enter(m, gone, v.now)
	return nil
}

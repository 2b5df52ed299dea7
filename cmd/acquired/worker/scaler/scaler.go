// Package scaler starts machines for a queue while jobs wait, and stops those that are idle. The site's
// own commands do both, so it knows nothing of any cloud.
package scaler

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Config says what to scale. All fields but Exists are required.
type Config struct {
	Queue string
	// Start and Stop are shell commands, whose output goes to Output.
	Start, Stop string
	Output      *os.File
	// Exists is a shell command that exits with 1 if a starting machine no longer exists.
	Exists string
	// Name is the prefix of the machines' names, and State the file that lists them.
	Name, State         string
	Max, JobsPerMachine int
	// Idle is how long a machine may run no job, and Boot how long its worker may take to join.
	Idle, Boot, Interval time.Duration
	Log                  *slog.Logger
}

const (
	maxMachines = 10_000
	maxBackoff  = 30 * time.Minute
	// The scaler announces itself to the cluster's job broker every announceEvery. An announcement is valid for at
	// least three times as long.
	announceEvery = time.Minute
)

var namePattern = argtype.LazyRegexp(`^[A-Za-z0-9][A-Za-z0-9._-]{0,55}$`)

// Check refuses values that cannot work.
func (c *Config) Check() error {
	switch {
	case c.Max < 0 || c.Max > maxMachines:
		return fmt.Errorf("--max is %d: it must be 0 to %d", c.Max, maxMachines)
	case c.JobsPerMachine < 1 || c.Idle <= 0 || c.Boot <= 0 || c.Interval <= 0:
		return errors.New("--jobs-per-machine, --idle, --boot and --interval must be positive")
	case strings.TrimSpace(c.Start) == "" || strings.TrimSpace(c.Stop) == "":
		return errors.New("--start and --stop must be commands")
	case !namePattern().MatchString(c.Name):
		return fmt.Errorf("--name %q: use up to 56 letters, digits, dots, hyphens and underscores", c.Name)
	}
	return nil
}

type scaler struct {
	Config
	client *client.Client
	site   site
	// machines are those that this scaler, or an earlier one with its state file, has started. It
	// touches no others.
	machines map[string]*machine
	// unsaved is set while the state file is out of date.
	unsaved bool
	// failures counts consecutive machines that failed to do any work. After a failure, no machine starts before pause.
	failures int
	pause    time.Time
	// previous is the backlog of the last round.
	previous backlog
	stuck    stuckJobs
	// reachable is the time since which the cluster has answered every round, or zero if the last round got no answer.
	reachable time.Time
	announced time.Time
	// foreign are the names of other people's hosts that the scaler has warned of.
	foreign map[string]bool
}

// Run scales the queue until ctx ends. It leaves the machines running.
func Run(ctx context.Context, c *client.Client, config Config) error {
	lock, err := lockState(config.State)
	if err != nil {
		return err
	}
	defer lock.Close()
	commands := &shell{
		scripts: map[command]string{startCommand: config.Start, stopCommand: config.Stop, existsCommand: config.Exists},
		queue:   config.Queue, output: config.Output, dir: config.State + ".commands",
	}
	s, err := load(c, config, commands, time.Now())
	if err != nil {
		return err
	}
	if err := s.checkPermissions(ctx); err != nil {
		return err
	}
	defer s.withdraw(ctx)
	ticker := time.NewTicker(s.Interval)
	defer ticker.Stop()
	for {
		if err := s.round(ctx, time.Now()); err != nil && ctx.Err() == nil {
			s.Log.WarnContext(ctx, "the round failed, and is tried again", "error", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
	}
}

// checkPermissions makes sure that the scaler can stop machines before it starts any.
func (s *scaler) checkPermissions(ctx context.Context) error {
	_, err := s.client.Job.Workers(ctx, &pb.WorkersRequest{Queue: s.Queue, Limit: 1})
	if errors.Is(err, fault.Denied) || errors.Is(err, fault.NotFound) { // a queue is not found without View
		return fmt.Errorf("scaling requires Read and Admin on %s: %w", s.Queue, err)
	}
	if err != nil {
		return err
	}
	admin, err := s.client.Acl.Check(ctx, &pb.CheckRequest{Operation: "Admin", Path: s.Queue})
	if err == nil && !admin.Allowed {
		return fault.Denied.New("scaling requires Read and Admin on %s: Admin is missing", s.Queue)
	}
	return err
}

// announce tells the broker that the queue gets workers when it has jobs.
func (s *scaler) announce(ctx context.Context, now time.Time) {
	if s.Max == 0 || now.Sub(s.announced) < announceEvery {
		return
	}
	s.announced = now
	_, err := s.client.Job.AnnounceScaler(ctx, &pb.AnnounceScalerRequest{Queue: s.Queue, Name: s.Name, LeaseSeconds: uint64(3 * max(announceEvery, min(s.Interval, time.Hour)) / time.Second)})
	// Other errors need no warning: the round reports an outage.
	if errors.Is(err, fault.Exhausted) {
		s.Log.WarnContext(ctx, "cannot tell the broker of this scaler", "error", err)
	}
}

func (s *scaler) withdraw(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	_, _ = s.client.Job.AnnounceScaler(ctx, &pb.AnnounceScalerRequest{Queue: s.Queue, Name: s.Name}) // or it expires
}

// round looks at the queue once, and starts and stops machines.
func (s *scaler) round(ctx context.Context, now time.Time) error {
	v, err := s.look(ctx, now)
	if err != nil {
		s.reachable = time.Time{}
		return err
	}
	if s.reachable.IsZero() {
		s.reachable = now
	}
	v.settled = now.Sub(s.reachable) >= min(s.Boot, rejoinTime)
	s.announce(ctx, now)
	for _, name := range slices.Sorted(maps.Keys(s.machines)) {
		if err = s.tend(ctx, s.machines[name], v); err != nil {
			break
		}
	}
	if err == nil {
		err = s.grow(ctx, v)
	}
	s.previous = v.ready
	return errors.Join(err, s.save())
}

// census counts the machines that exist or may.
type census struct {
	all, starting, stopping int
	// idle is set if some machine could take a job. unproven is set if some machine has not done any work yet, so that
	// it is unknown whether starting machines succeeds.
	idle, unproven bool
	// spent lists the idle machines that have too little time left for the waiting jobs.
	spent []*machine
}

func (s *scaler) count(v *view) (c census) {
	for _, name := range slices.Sorted(maps.Keys(s.machines)) {
		m := s.machines[name]
		if m.Phase == gone {
			continue
		}
		c.all++
		c.unproven = c.unproven || !m.worked && m.stopFailures == 0
		switch h, present := v.hosts[name]; {
		case m.Phase == starting:
			c.starting++
		case m.Phase == stopping:
			c.stopping++
		case !present || h.running > 0 || h.faulty || h.drained:
		case m.isSpent(h, v):
			c.spent = append(c.spent, m)
		default:
			c.idle = true
		}
	}
	return c
}

// wanted returns how many more machines the waiting jobs justify.
func (s *scaler) wanted(c census, v *view) int {
	wanted := (s.stuck.demand(v.ready, v.now)+s.JobsPerMachine-1)/s.JobsPerMachine - c.starting
	switch {
	case c.idle: // another machine would not take those jobs either
		return 0
	case s.failures == 0:
		return max(wanted, 0)
	case c.unproven || v.now.Before(s.pause):
		return 0
	}
	return min(wanted, 1) // one machine at a time, until one has worked
}

// grow starts the wanted machines. At --max, it stops spent ones to make room.
func (s *scaler) grow(ctx context.Context, v *view) error {
	c := s.count(v)
	wanted, room := s.wanted(c, v), s.Max-c.all
	if err := s.start(ctx, s.freeNames(ctx, min(wanted, room), v), v.now); err != nil {
		return err
	}
	lacking := wanted - max(room, 0) - c.stopping
	for _, m := range c.spent[:min(max(lacking, 0), len(c.spent))] {
		idle, err := s.drainIfIdle(ctx, m, v)
		if idle {
			err = s.retire(ctx, m, v, "it ends too soon for the waiting jobs")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// freeNames returns the first n names that are neither in use nor somebody else's.
func (s *scaler) freeNames(ctx context.Context, n int, v *view) (names []string) {
	for number := 1; len(names) < n; number++ {
		name := s.Name + "-" + strconv.Itoa(number)
		_, present := v.hosts[name]
		switch m := s.machines[name]; {
		case m != nil && m.Phase != gone:
		case m != nil || !present && !v.drained[name] && !s.hasRunningCommand(name):
			names = append(names, name)
		case !s.foreign[name]:
			s.foreign[name] = true
			s.Log.WarnContext(ctx, "a host has the name of a machine but is not in the state file, so it is left alone", "host", name, "state", s.State)
		}
	}
	return names
}

func (s *scaler) hasRunningCommand(name string) bool {
	return slices.ContainsFunc(allCommands, func(c command) bool { return s.site.status(name, c) == running })
}

// start records the machines in the state file, and then runs their start commands.
func (s *scaler) start(ctx context.Context, names []string, now time.Time) error {
	before := maps.Clone(s.machines)
	for _, name := range names {
		m := &machine{name: name}
		if earlier := s.machines[name]; earlier != nil {
			m.Abandoned = earlier.Abandoned
		}
		s.site.forget(name)
		s.enter(m, starting, now)
		s.machines[name] = m
	}
	if err := s.save(); err != nil {
		s.machines = before
		return err
	}
	for _, name := range names {
		s.Log.InfoContext(ctx, "starting a machine", "machine", name)
		if err := s.site.launch(name, startCommand); err != nil {
			return err // the next round gives the machine up
		}
	}
	return nil
}

// leftJobs handles a machine that stayed idle although jobs were ready. If its worker is healthy and the backlog has
// not changed since the last round, the jobs are marked as stuck. Otherwise the machine counts as failed.
func (s *scaler) leftJobs(ctx context.Context, m *machine, h host, ready backlog, now time.Time) {
	switch {
	case h.faulty:
		s.backOff(ctx, m, now, "its worker is out of service: see acquired worker list")
	case ready != s.previous: // a job has come just now, or other workers are taking them
		s.backOff(ctx, m, now, "it did not take the waiting jobs: see acquired job why")
	default:
		m.worked, s.failures = true, 0
		pause := s.backoff(s.stuck.attempts + 1)
		s.stuck = stuckJobs{ready, s.stuck.attempts + 1, now.Add(pause)}
		s.Log.WarnContext(ctx, "an idle machine did not take the waiting jobs: see acquired job why", "machine", m.name, "jobs", ready.jobs, "newest", ready.newest, "next_try_in", pause)
	}
}

func (s *scaler) backoff(failures int) time.Duration {
	return min(s.Interval<<min(failures, 16), maxBackoff)
}

func (s *scaler) backOff(ctx context.Context, m *machine, now time.Time, why string) {
	s.failures++
	s.pause = now.Add(s.backoff(s.failures))
	s.Log.WarnContext(ctx, "a machine failed", "machine", m.name, "reason", why, "next_start_in", s.backoff(s.failures))
}

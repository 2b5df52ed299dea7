package scaler

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

var clouds = flag.Int("clouds", 3, "how many seeds TestScalerAgainstAModel tries")

const (
	step       = 30 * time.Second
	bootSteps  = 10
	neverSteps = 1 << 30
)

// vm is a machine of the model. Its times are in steps.
type vm struct {
	name string
	// It exists from appears, has a worker from joins, and ends by itself at ends.
	appears, joins, ends int
	worker               uint64
	job                  *pb.TakenJob
	// start is the command that made it. In the foreground, that lasts as long as the machine.
	start      *process
	foreground bool
}

// process is a run of a command, which has its status from the step ends.
type process struct {
	ends int
	exit status
	// deaf ignores TERM. effect happens at its end, unless it is signalled.
	deaf     bool
	effect   func()
	onSignal func()
}

type processKey struct {
	machine string
	command command
}

// cloud is a naive model of a site: lists of machines and processes, which change at random.
type cloud struct {
	*fixture
	random *rand.Rand
	step   int
	// calm ends all faults.
	calm      bool
	vms       []*vm
	processes map[processKey]*process
	// dead are the workers of machines that crashed, whose leases have not expired yet.
	dead []uint64
	// paid has the names that were started, and not stopped since.
	paid map[string]bool
	// seen are the names whose workers the scaler has seen, and missed counts its rounds since they left.
	seen    map[string]bool
	missed  map[string]int
	foreign []string
	crashed bool
	history []string
}

func (c *cloud) chance(percent int) bool { return !c.calm && c.random.IntN(100) < percent }

func (c *cloud) in(least, most int) int { return c.step + least + c.random.IntN(most-least+1) }

func (c *cloud) note(format string, args ...any) {
	c.history = append(c.history, fmt.Sprintf("%d: ", c.step)+fmt.Sprintf(format, args...))
}

func (c *cloud) fail(format string, args ...any) {
	c.t.Helper()
	c.t.Fatalf("%s, step %d: %s\n%s", c.Queue, c.step, fmt.Sprintf(format, args...), strings.Join(c.history[max(len(c.history)-60, 0):], "\n"))
}

func (c *cloud) status(machine string, of command) status {
	switch p := c.processes[processKey{machine, of}]; {
	case p == nil:
		return notRun
	case p.ends > c.step:
		return running
	default:
		return p.exit
	}
}

func (c *cloud) signal(machine string, of command, sig syscall.Signal) {
	p := c.processes[processKey{machine, of}]
	if c.status(machine, of) != running || p.deaf && sig == syscall.SIGTERM {
		return
	}
	c.note("%s of %s gets %v", of, machine, sig)
	if p.ends, p.exit, p.effect = c.step, killed, nil; p.onSignal != nil {
		p.onSignal()
	}
}

func (c *cloud) forget(machine string) {
	for _, of := range allCommands {
		if c.status(machine, of) == running {
			c.fail("the scaler forgets %s while its %s command runs", machine, of)
		}
		delete(c.processes, processKey{machine, of})
	}
}

func (c *cloud) launch(machine string, of command) error {
	if slices.Contains(c.foreign, machine) || c.status(machine, of) == running {
		c.fail("%s of %s, which is somebody else's, or is running that already", of, machine)
	}
	if c.chance(3) {
		c.crashed = true
		return errors.New("the scaler is killed before it runs the command")
	}
	p := &process{ends: c.in(1, 2)}
	c.processes[processKey{machine, of}] = p
	if of == startCommand {
		c.startVM(machine, p)
	} else {
		c.stopVM(machine, p)
	}
	return nil
}

func (c *cloud) startVM(name string, p *process) {
	if c.paid[name] = true; len(c.paid) > c.Max {
		c.fail("started %v, with --max %d", c.paid, c.Max)
	}
	m, kind := &vm{name: name, appears: c.step, ends: neverSteps, start: p}, "normally"
	switch {
	case c.chance(15):
		kind, p.ends = "slowly", c.in(bootSteps, 3*bootSteps)
		m.appears, p.deaf = p.ends, c.chance(30)
		if c.chance(50) { // otherwise the cloud goes on without the command
			p.onSignal = func() { c.destroy(m, false) }
		}
	case c.chance(10):
		kind, m.appears = "late", c.in(bootSteps, 6*bootSteps)
	case c.chance(10):
		kind, p.exit, m.appears = "with an error", 1, c.in(0, bootSteps)
	case c.chance(20):
		kind, p.ends, m.foreground = "in the foreground", neverSteps, true
		p.onSignal = func() { c.destroy(m, true) }
	}
	if m.joins = m.appears + c.random.IntN(4); c.chance(20) {
		m.joins = neverSteps
	}
	if c.chance(40) {
		m.ends = m.appears + 1 + c.random.IntN(15)
	}
	c.vms = append(c.vms, m)
	c.note("%s starts %s: %+v", name, kind, *m)
}

func (c *cloud) stopVM(name string, p *process) {
	if slices.ContainsFunc(c.vms, func(m *vm) bool { return m.name == name && m.job != nil }) {
		c.fail("%s is stopped while it runs a job", name)
	}
	delete(c.seen, name)
	switch {
	case c.chance(15):
		p.exit = 1
	case c.chance(3):
		p.ends = neverSteps
	default:
		p.effect = func() {
			delete(c.paid, name)
			for _, m := range slices.Clone(c.vms) {
				if m.name == name && m.appears <= c.step {
					c.destroy(m, c.chance(30))
				}
			}
		}
	}
	c.note("%s is stopped until %d, with %v", name, p.ends, p.exit)
}

// destroy ends a machine. After a crash, its worker stays in the queue for a while.
func (c *cloud) destroy(m *vm, crash bool) {
	if !slices.Contains(c.vms, m) {
		return
	}
	c.note("%s ends", m.name)
	c.vms = slices.DeleteFunc(c.vms, func(other *vm) bool { return other == m })
	if m.foreground {
		m.start.ends = min(m.start.ends, c.step)
	}
	switch {
	case m.worker != 0 && crash:
		c.dead = append(c.dead, m.worker)
	case m.worker != 0:
		c.leave(m.worker)
	}
}

// advance lets the processes, machines and workers take a step.
func (c *cloud) advance() {
	if len(c.dead) > 0 && !c.chance(50) {
		c.leave(c.dead[0])
		c.dead = c.dead[1:]
	}
	for _, name := range c.names() {
		if p := c.processes[processKey{name, stopCommand}]; p != nil && p.ends <= c.step && p.effect != nil {
			p.effect()
			p.effect = nil
		}
	}
	for _, m := range slices.Clone(c.vms) {
		switch {
		case m.ends <= c.step:
			c.destroy(m, c.chance(50))
		case m.worker == 0 && m.joins <= c.step:
			m.worker = c.join(m.name, 0)
			c.note("%s joins", m.name)
			fallthrough
		case m.worker != 0:
			c.work(m)
		}
	}
}

func (c *cloud) names() (all []string) {
	for key := range c.processes {
		all = append(all, key.machine)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (c *cloud) work(m *vm) {
	ctx := c.t.Context()
	if m.job != nil && !c.chance(70) {
		c.must(c.client.Job.Complete(ctx, &pb.CompleteJobRequest{Id: m.job.Id, Token: m.job.Token}))
		m.job = nil
	}
	if m.job != nil {
		return
	}
	res, err := c.client.Job.Take(ctx, &pb.TakeJobsRequest{Worker: m.worker, Free: oneCore})
	if c.must(res, err); len(res.Jobs) > 0 {
		m.job = res.Jobs[0]
	}
}

func (c *cloud) workers() *pb.WorkersResponse {
	res, err := c.client.Job.Workers(c.t.Context(), &pb.WorkersRequest{Queue: c.Queue})
	c.must(res, err)
	return res
}

// scale runs a round, unless the scaler is down or cut off.
func (c *cloud) scale() {
	ctx, cutOff := context.WithCancel(c.t.Context())
	defer cutOff()
	switch {
	case c.crashed && c.chance(60):
		return
	case c.crashed || c.chance(4):
		c.note("the scaler restarts")
		c.restart()
		c.crashed, c.missed = false, make(map[string]int)
	case c.chance(4):
		cutOff()
		if clear(c.missed); c.round(ctx, c.now) == nil {
			c.fail("a round succeeds without the cluster")
		}
		return
	}
	present := make(map[string]bool)
	for _, w := range c.workers().Workers {
		present[w.Host] = true
		if m := c.machines[w.Host]; m != nil && m.Phase != stopping {
			c.seen[w.Host], c.missed[w.Host] = true, 0
		}
	}
	if err := c.round(ctx, c.now); err != nil && !c.crashed {
		c.fail("%v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(c.seen)) {
		if present[name] || c.crashed {
			continue
		}
		if c.missed[name]++; c.missed[name] > 2 {
			c.fail("%s has lost its worker, and is not stopped", name)
		}
	}
}

// run takes a step, after which the state file must list every machine.
func (c *cloud) run() (saved state) {
	c.step++
	c.now = c.now.Add(step)
	c.advance()
	c.scale()
	saved, err := readState(c.State, c.Queue)
	c.must(saved, err)
	for _, m := range c.vms {
		if !slices.Contains(saved.Machines, m.name) {
			c.fail("%s is not in the state file", m.name)
		}
	}
	return saved
}

// TestScalerAgainstAModel has a real queue served by an unreliable cloud, while the scaler is restarted
// and cut off. Once the faults end, every job must run, and every machine must be stopped.
func TestScalerAgainstAModel(t *testing.T) {
	for seed := range uint64(*clouds) {
		synctest.Test(t, func(t *testing.T) {
			c := &cloud{
				random: rand.New(rand.NewPCG(seed, 0)), processes: make(map[processKey]*process),
				paid: make(map[string]bool), seen: make(map[string]bool), missed: make(map[string]int),
			}
			c.fixture = newFixture(t, servertest.Start(t, servertest.Options{Nodes: 1}).Dial(), fmt.Sprint("/queue/seed-", seed), c)
			c.Max, c.JobsPerMachine, c.Boot, c.Interval = 1+c.random.IntN(4), 1+c.random.IntN(2), bootSteps*step, step
			drained := c.addForeignHosts()
			for range 120 {
				for c.chance(25) {
					c.submit(1, time.Hour)
				}
				c.run()
			}
			c.calm = true
			c.expectEnd()
			if left := c.workers(); len(left.Workers) != len(c.foreign) || !slices.Equal(left.DrainedHosts, drained) {
				c.fail("the queue has %v, want only the hosts %v, of which %v are drained", left, c.foreign, drained)
			}
		})
	}
}

// addForeignHosts joins idle workers that are named like machines, and returns those that are drained.
func (c *cloud) addForeignHosts() (drained []string) {
	for number := range 4 {
		if name := "m-" + strconv.Itoa(number); c.chance(30) {
			c.foreign = append(c.foreign, name)
			if c.join(name, 0); c.chance(50) {
				c.must(c.client.Job.Drain(c.t.Context(), &pb.DrainHostRequest{Queue: c.Queue, Host: name}))
				drained = append(drained, name)
			}
		}
	}
	return drained
}

func (c *cloud) expectEnd() {
	for deadline := c.now.Add(12 * time.Hour); c.now.Before(deadline); {
		saved := c.run()
		res, err := c.client.Job.Queues(c.t.Context(), &pb.QueuesRequest{Under: c.Queue})
		c.must(res, err)
		if len(c.vms)+len(c.dead) > 0 || res.Queues[0].Ready+res.Queues[0].Running > 0 {
			continue
		}
		if len(saved.Machines)+len(c.processes) == 0 {
			return
		}
		c.now = c.now.Add(10 * time.Minute) // only timers are left
	}
	c.fail("jobs or machines are left: %d machines, and the scaler knows %v", len(c.vms), slices.Collect(maps.Keys(c.machines)))
}

// Package workload generates the operations of each domain, and has the models that check them.
//
// To add a domain, write a Workload in a new file and list it in All.
package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"acquired/client"
	"acquired/jepsen/internal/history"
	"acquired/jepsen/internal/testbed"
)

// Workload exercises one domain. It has its own accounts and names, so that its model needs to know
// nothing about the others.
type Workload struct {
	Name string
	// Model is the state after Setup.
	Model history.Model
	// Principals are created before Setup, and Process.As can call as them.
	Principals []string
	// Setup creates what the workload needs.
	Setup func(ctx context.Context, p *Process) error
	// Write and Read make one random call each, and are called concurrently. They can ignore the
	// answer, because the process records it.
	Write, Read func(ctx context.Context, p *Process)
	// Background, if set, runs in one process for each node, whose position it gets, until the audits are over.
	Background func(ctx context.Context, p *Process, node int)
	// Audit checks effects outside the cluster, after the load has stopped. Nil checks nothing.
	Audit func(ctx context.Context, p *Process) error
}

// All returns a new instance of every workload.
func All() []Workload {
	return []Workload{ledger(), access(), identity(), projects(), claims(), usage(), jobs(), requests(), notifications(), allocations(), drives(), sales(), transactions(), followers(), counter(), feed()}
}

// Each workload has this many processes. Readers are separate, so that reads continue while writers
// wait for a leader.
const writers, readers = 3, 2

// Load runs workloads against a cluster.
type Load struct {
	workloads []Workload
	cluster   *testbed.Cluster
	recorder  *history.Recorder
	seed      uint64
	// conns are by principal, with the keys operator and anonymous.
	conns map[string]testbed.Conns

	processes atomic.Uint64
	// newest is the highest index of any answer.
	newest atomic.Uint64
	// gate is held for reading by each write in progress.
	gate sync.RWMutex
	// backups has the index of each backup that was restored. gate guards it and restoreErr.
	backups    []uint64
	restoreErr error
	stop       chan struct{}
	running    sync.WaitGroup
}

const (
	operator  = ""
	anonymous = "anonymous"
)

// New connects to a cluster and sets the workloads up.
func New(ctx context.Context, c *testbed.Cluster, r *history.Recorder, workloads []Workload, seed uint64) (l *Load, err error) {
	l = &Load{workloads: workloads, cluster: c, recorder: r, seed: seed, conns: make(map[string]testbed.Conns), stop: make(chan struct{})}
	if l.conns[operator], err = c.DialOperator(); err != nil {
		return nil, err
	}
	if l.conns[anonymous], err = c.DialAnonymous(); err != nil {
		return nil, err
	}
	p := l.newProcess(setupName)
	if err := setupShared(ctx, p); err != nil {
		return nil, fmt.Errorf("set up the cluster: %w", err)
	}
	for _, w := range workloads {
		if err := l.setup(ctx, p, w); err != nil {
			return nil, fmt.Errorf("set up workload %s: %w", w.Name, err)
		}
	}
	r.Update(func(h *history.History) { h.Start = l.newest.Load() })
	return l, nil
}

// setupName is the workload of the operations that come before the models begin.
const setupName = "setup"

func (l *Load) setup(ctx context.Context, p *Process, w Workload) (err error) {
	for _, principal := range w.Principals {
		if err := changeTree(ctx, p, create(principal)); err != nil {
			return err
		}
		if l.conns[principal], err = l.cluster.DialPrincipal(ctx, principal); err != nil {
			return err
		}
	}
	return w.Setup(ctx, p)
}

// Start starts the processes, which together make at most about rate calls a second.
func (l *Load) Start(ctx context.Context, rate float64) {
	pause := float64(len(l.workloads)*(writers+readers)) / rate * float64(time.Second)
	for _, w := range l.workloads {
		for i := range writers + readers {
			p := l.newProcess(w.Name)
			l.running.Go(func() {
				for l.sleep(ctx, time.Duration(2*p.Float64()*pause)) {
					switch {
					case i >= writers:
						w.Read(ctx, p)
					case p.IntN(8) == 0:
						p.repeat(ctx)
					default:
						w.Write(ctx, p)
						p.sometimesReadBack(ctx, w)
					}
				}
			})
		}
	}
}

// StartBackground starts the workloads' background processes, which outlive Stop. Call stop after Audit.
func (l *Load) StartBackground(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, w := range l.workloads {
		if w.Background == nil {
			continue
		}
		for node := range l.cluster.Nodes {
			p := l.newProcess(w.Name)
			running.Go(func() { w.Background(ctx, p, node) })
		}
	}
	return func() {
		cancel()
		running.Wait()
	}
}

func (l *Load) sleep(ctx context.Context, d time.Duration) (awake bool) {
	select {
	case <-time.After(d):
		return true
	case <-l.stop:
	case <-ctx.Done():
	}
	return false
}

// Stop stops the processes. It waits until each write in progress is answered, or until the context
// of Start ends.
func (l *Load) Stop() {
	close(l.stop)
	l.running.Wait()
}

// Audit runs the audits of the workloads. Call it after Stop.
func (l *Load) Audit(ctx context.Context) error {
	for _, w := range l.workloads {
		if w.Audit == nil {
			continue
		}
		if err := w.Audit(ctx, l.newProcess(w.Name)); err != nil {
			return fmt.Errorf("workload %s: %w", w.Name, err)
		}
	}
	return nil
}

// Progress returns a function that reports whether every workload has had a write and a read
// accepted that were sent after this call.
func (l *Load) Progress() (made func() bool) {
	type kind struct {
		workload string
		write    bool
	}
	since, next, accepted := l.recorder.Now(), 0, make(map[kind]bool)
	return func() bool {
		l.recorder.Update(func(h *history.History) {
			for ; next < len(h.Ops); next++ {
				if op := h.Ops[next]; op.Call > since && op.Accepted() && !op.Repeat {
					accepted[kind{op.Workload, op.Write()}] = true
				}
			}
		})
		return len(accepted) == 2*len(l.workloads)
	}
}

// Newest returns the highest index of any answer.
func (l *Load) Newest() uint64 { return l.newest.Load() }

// ReadAt starts one latest read of each workload at a node. The function that it returns waits for
// them, and reports whether all were answered.
func (l *Load) ReadAt(ctx context.Context, n *testbed.Node) (wait func() bool) {
	var (
		reads  sync.WaitGroup
		failed atomic.Bool
	)
	for _, w := range l.workloads {
		p := l.newProcess(w.Name)
		p.node, p.pinned = n.Number-1, true
		reads.Go(func() {
			if w.Read(ctx, p); p.last != history.Answered {
				failed.Store(true)
			}
		})
	}
	return func() bool {
		reads.Wait()
		return !failed.Load()
	}
}

// Restore waits for the writes in progress, and holds new ones back while restore runs. The
// runbook requires that: a write that is retried across a restore could be applied twice. If
// restore fails, the state is unknown, and there are no more writes.
func (l *Load) Restore(backup uint64, restore func() error) error {
	l.gate.Lock()
	defer l.gate.Unlock()
	l.backups = append(l.backups, backup)
	l.restoreErr = restore()
	return l.restoreErr
}

func (l *Load) newProcess(workload string) *Process {
	id := l.processes.Add(1)
	return &Process{Rand: rand.New(rand.NewPCG(l.seed, id<<8)), load: l, workload: workload, id: id, node: int(id) % len(l.cluster.Nodes)}
}

func (l *Load) record(op *history.Op) {
	l.recorder.Update(func(h *history.History) {
		h.Ops = append(h.Ops, op)
		if op.Outcome == history.Answered && op.Index > l.newest.Load() {
			l.newest.Store(op.Index)
		}
	})
}

// noLevel leaves the level of a read to the node.
const noLevel client.Read = ""

var freshness = []client.Read{noLevel, noLevel, client.Latest, client.Seen, client.Any}

// pool holds names that the processes of a workload learn from answers and use in later calls.
type pool[T any] struct {
	mu    sync.Mutex
	items []T
}

// poolSize bounds a pool: it forgets the oldest items.
const poolSize = 16

func (p *pool[T]) add(item T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.items = append(p.items[max(0, len(p.items)-poolSize+1):], item)
}

// pick returns a random item. It removes the item with probability remove, so that items are
// sometimes used again.
func (p *pool[T]) pick(random *rand.Rand, remove float64) (item T, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.items) == 0 {
		return item, false
	}
	i := random.IntN(len(p.items))
	item = p.items[i]
	if random.Float64() < remove {
		p.items = slices.Delete(p.items, i, i+1)
	}
	return item, true
}

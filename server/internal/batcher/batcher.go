// Package batcher groups concurrent commands into batches, because a log entry or a gRPC call costs
// much more than a command in it. The leader uses a Batcher to fill log entries, and a follower uses one
// to forward commands to the leader.
//
// gather.go decides how long a batch waits for more commands, and callers.go keeps one caller from
// filling the queue.
package batcher

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/internal/call"
)

const (
	// An entry is filled up to these, unless a single command is larger.
	maxEntryCommands = 512
	maxEntryBytes    = 512 << 10
	// entriesInFlight lets the leader write one entry while its followers write
	// the one before.
	entriesInFlight = 2
)

// Batcher puts the commands that are waiting into one log entry, or on a follower into one call
// to the leader. A command that comes alone goes at once. Under load, commands wait for a place in
// flight, and briefly for other callers, which fills entries.
type Batcher struct {
	// send makes the cluster apply an entry.
	send     func(*statev1.Entry) ([]fsm.Result, error)
	queue    chan *proposal
	bytes    atomic.Int64 // queued
	maxBytes int64
	callers  queuedByCaller
	gatherer gatherer
	// turn is taken by the worker that fills the next entry. It holds the proposal that did not
	// fit into the previous one, or nil.
	turn    chan *proposal
	stop    chan struct{}
	running sync.WaitGroup
}

// proposal is a command on its way into the log.
type proposal struct {
	command *statev1.Command
	size    int64
	// endsCall marks the last command of a call.
	endsCall bool
	// state decides the race between the batcher, which takes the proposal, and
	// a caller that gives up.
	state atomic.Int32
	done  chan fsm.Result
}

const (
	waiting int32 = iota
	taken
	abandoned
)

// New starts a batcher that queues up to maxCommands and maxBytes, and passes each batch to send. Call
// Stop and then Wait to shut it down.
func New(maxCommands int, maxBytes int64, send func(*statev1.Entry) ([]fsm.Result, error)) *Batcher {
	b := &Batcher{
		send: send, queue: make(chan *proposal, maxCommands), maxBytes: maxBytes,
		turn: make(chan *proposal, 1), stop: make(chan struct{}),
	}
	b.turn <- nil
	for range entriesInFlight { // A new goroutine for each entry would first have to grow its stack.
		b.running.Go(b.run)
	}
	return b
}

// SubmitAll queues the commands together, so that they share entries, and waits for their results.
// A command that was not served has the index 0, and a fault that says whether it may be applied.
func (b *Batcher) SubmitAll(ctx context.Context, commands []*statev1.Command) []fsm.Result {
	proposals, results := make([]*proposal, len(commands)), make([]fsm.Result, len(commands))
	for i, c := range commands {
		proposals[i], results[i].Err = b.submit(c, i == len(commands)-1)
	}
	b.gatherer.arrived(b.holdsFullEntry())
	for i, p := range proposals {
		if p != nil {
			results[i] = p.wait(ctx)
		}
	}
	return results
}

// submit queues the command, or refuses it when too much is waiting.
func (b *Batcher) submit(c *statev1.Command, endsCall bool) (*proposal, error) {
	p := &proposal{command: c, size: int64(proto.Size(c)), endsCall: endsCall, done: make(chan fsm.Result, 1)}
	if err := b.enqueue(p); err != nil {
		return nil, err
	}
	return p, nil
}

// holdsFullEntry counts one command besides the queue, which the worker that waits has taken.
func (b *Batcher) holdsFullEntry() bool {
	return len(b.queue)+1 >= maxEntryCommands || b.bytes.Load() >= maxEntryBytes
}

func (b *Batcher) enqueue(p *proposal) error {
	if b.bytes.Add(p.size) > b.maxBytes {
		b.bytes.Add(-p.size)
		return call.Busy("%d bytes of commands are waiting", b.maxBytes)
	}
	if !b.callers.add(p, cap(b.queue), b.maxBytes) {
		b.bytes.Add(-p.size)
		return call.Busy("the commands of %s fill three quarters of the queue for the log", p.command.Caller.GetPrincipal())
	}
	select {
	case b.queue <- p:
		return nil
	default:
		b.callers.remove(p)
		b.bytes.Add(-p.size)
		return call.Busy("%d commands are waiting", cap(b.queue))
	}
}

func (p *proposal) wait(ctx context.Context) fsm.Result {
	select {
	case result := <-p.done:
		return result
	case <-ctx.Done():
		if p.state.Swap(abandoned) == waiting {
			return fsm.Result{Err: fault.Unserved(fault.Definite, "the deadline passed before the command was proposed")}
		}
		return fsm.Result{Err: fault.Unserved(fault.Unknown, "the deadline passed before the command was answered")}
	}
}

// run is a worker, which has one entry in flight at a time.
func (b *Batcher) run() {
	for {
		first := <-b.turn
		if first == nil {
			select {
			case first = <-b.queue:
			case <-b.stop:
			}
		}
		select {
		case <-b.stop:
			b.refuseAll(first)
			b.turn <- nil
			return
		default:
		}
		if !b.holdsFullEntry() {
			b.gatherer.wait()
		}
		batch, left := b.fill(first)
		b.turn <- left
		b.commit(batch)
	}
}

// fill returns the proposals of one entry, and the one that did not fit.
func (b *Batcher) fill(next *proposal) (batch []*proposal, left *proposal) {
	var size int64
	for {
		if len(batch) > 0 && size+next.size > maxEntryBytes {
			return batch, next
		}
		b.callers.remove(next)
		b.bytes.Add(-next.size)
		if next.state.CompareAndSwap(waiting, taken) {
			batch = append(batch, next)
			size += next.size
		}
		if len(batch) == maxEntryCommands {
			return batch, nil
		}
		select {
		case next = <-b.queue:
		default:
			return batch, nil
		}
	}
}

func (b *Batcher) refuseAll(first *proposal) {
	for p := first; ; {
		if p != nil && p.state.CompareAndSwap(waiting, taken) {
			p.done <- fsm.Result{Err: call.ErrStopping()}
		}
		select {
		case p = <-b.queue:
		default:
			return
		}
	}
}

// commit proposes a batch until each of its commands has a result or is back in the queue.
func (b *Batcher) commit(batch []*proposal) {
	for len(batch) > 0 {
		batch = b.propose(batch)
	}
}

// propose sends one entry. It returns the proposals that the entry deferred and that should be sent
// again at once. Those of the caller who used most of the entry's budget go to the end of the queue
// instead, so that one caller's expensive commands do not hold up the others.
func (b *Batcher) propose(batch []*proposal) (again []*proposal) {
	entry := new(statev1.Entry)
	for _, p := range batch {
		entry.Commands = append(entry.Commands, p.command)
	}
	start := time.Now()
	results, err := b.send(entry)
	if err == nil && len(results) != len(batch) {
		err = fault.Unserved(fault.Unknown, "the entry was applied before")
	}
	if err == nil {
		b.gatherer.answered(completedCalls(batch, results), time.Since(start))
	}
	var heaviest string
	for i, p := range batch {
		switch {
		case err != nil:
			p.done <- fsm.Result{Err: err}
		case !results[i].Deferred:
			p.done <- results[i]
		default:
			if heaviest == "" {
				heaviest = heaviestCaller(batch, results)
			}
			if p.command.Caller.GetPrincipal() == heaviest {
				b.requeue(p)
			} else {
				again = append(again, p)
			}
		}
	}
	return again
}

func completedCalls(batch []*proposal, results []fsm.Result) (calls int) {
	for i, p := range batch {
		if p.endsCall && !results[i].Deferred {
			calls++
		}
	}
	return calls
}

// heaviestCaller returns the principal whose commands used the most work.
func heaviestCaller(batch []*proposal, results []fsm.Result) (heaviest string) {
	work := make(map[string]int64)
	for i, p := range batch {
		principal := p.command.Caller.GetPrincipal()
		work[principal] += results[i].Work
		if work[principal] > work[heaviest] {
			heaviest = principal
		}
	}
	return heaviest
}

// requeue puts a deferred proposal at the end of the queue, unless its caller has given up.
func (b *Batcher) requeue(p *proposal) {
	if !p.state.CompareAndSwap(taken, waiting) {
		return
	}
	if err := b.enqueue(p); err != nil {
		p.done <- fsm.Result{Err: err}
	}
}

// Queued returns the number of commands in the queue.
func (b *Batcher) Queued() int { return len(b.queue) }

// Stop makes the batcher take nothing more.
func (b *Batcher) Stop() { close(b.stop) }

// Wait returns when everything that was taken is answered, which may need raft
// to be shut down.
func (b *Batcher) Wait() { b.running.Wait() }

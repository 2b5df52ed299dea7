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
	"acquired/server/transport/call"
)

const (
	// These limit the size of an entry. A single larger command gets an entry to itself.
	maxEntryCommands = 512
	maxEntryBytes    = 512 << 10
	// An entry up to this size is small: it costs mostly its syncs and messages, and not its commands.
	smallEntryCommands = 64
	smallEntryBytes    = 32 << 10
)

// Pace says how eagerly a batcher sends. See docs/adr/0046.
type Pace struct {
	inFlight int
	// maxGatherTime limits the wait for more commands when batches are slow, as they are during an election.
	maxGatherTime time.Duration
	// prefersOneInFlight lets a batch wait for the one in flight, as long as callers return promptly.
	prefersOneInFlight bool
}

var (
	// ForLog fills log entries. Each costs a sync on every node, so it is worth waiting for more commands.
	ForLog = Pace{inFlight: 2, maxGatherTime: 10 * time.Millisecond, prefersOneInFlight: true}
	// ForLeader forwards commands promptly, because one that stays behind misses the leader's next entry.
	ForLeader = Pace{inFlight: 8, maxGatherTime: time.Millisecond}
)

// A Batcher puts waiting commands into one log entry or, on a follower, into one call to the leader. A
// lone command is sent at once. Under load, commands accumulate while earlier entries are in flight, and
// an entry waits briefly for more.
type Batcher struct {
	// send replicates an entry, and returns the result of each of its commands.
	send        func(*statev1.Entry) ([]fsm.Result, error)
	queue       chan *proposal
	queuedBytes atomic.Int64
	maxBytes    int64
	callers     queuedByCaller
	gatherer    gatherer
	// turn lets one worker at a time fill an entry. It carries the proposal that did not fit into the
	// previous entry, or nil.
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
func New(pace Pace, maxCommands int, maxBytes int64, send func(*statev1.Entry) ([]fsm.Result, error)) *Batcher {
	b := &Batcher{
		send:     send,
		gatherer: gatherer{pace: pace},
		queue:    make(chan *proposal, maxCommands),
		maxBytes: maxBytes,
		turn:     make(chan *proposal, 1),
		stop:     make(chan struct{}),
	}
	b.turn <- nil
	// Workers are long-lived, because a new goroutine for each entry would have to grow its stack.
	for range pace.inFlight {
		b.running.Go(b.runWorker)
	}
	return b
}

// SubmitAll queues the commands together, so that they share entries, and waits for their results. A
// result with index 0 did not come from the state machine, and its fault says whether the command may
// still be applied.
func (b *Batcher) SubmitAll(ctx context.Context, commands []*statev1.Command) []fsm.Result {
	proposals := make([]*proposal, len(commands))
	results := make([]fsm.Result, len(commands))
	for i, c := range commands {
		proposals[i], results[i].Err = b.submit(c, i == len(commands)-1)
	}
	b.gatherer.recordArrival(b.holdsFullEntry())
	for i, p := range proposals {
		if p != nil {
			results[i] = p.wait(ctx)
		}
	}
	return results
}

// submit queues the command, or returns an error if the queue is full.
func (b *Batcher) submit(c *statev1.Command, endsCall bool) (*proposal, error) {
	p := &proposal{command: c, size: int64(proto.Size(c)), endsCall: endsCall, done: make(chan fsm.Result, 1)}
	if err := b.enqueue(p); err != nil {
		return nil, err
	}
	return p, nil
}

// holdsFullEntry reports whether enough commands are waiting to fill an entry. It includes the one that
// a waiting worker has already taken from the queue.
func (b *Batcher) holdsFullEntry() bool {
	return len(b.queue)+1 >= maxEntryCommands || b.queuedBytes.Load() >= maxEntryBytes
}

func (b *Batcher) enqueue(p *proposal) error {
	if b.queuedBytes.Add(p.size) > b.maxBytes {
		b.queuedBytes.Add(-p.size)
		return call.Busy("the write queue is full (%d bytes)", b.maxBytes)
	}
	if !b.callers.add(p, cap(b.queue), b.maxBytes) {
		b.queuedBytes.Add(-p.size)
		return call.Busy("writes by %s already fill three quarters of the write queue", p.command.Caller.GetPrincipal())
	}
	select {
	case b.queue <- p:
		return nil
	default:
		b.callers.remove(p)
		b.queuedBytes.Add(-p.size)
		return call.Busy("the write queue is full (%d commands)", cap(b.queue))
	}
}

// wait returns the proposal's result. If ctx ends first, the outcome is definite only if no worker has
// taken the proposal.
func (p *proposal) wait(ctx context.Context) fsm.Result {
	select {
	case result := <-p.done:
		return result
	case <-ctx.Done():
		if p.state.Swap(abandoned) == waiting {
			return fsm.Result{Err: fault.Unserved(fault.Definite, "timed out before the write was submitted to the log")}
		}
		return fsm.Result{Err: fault.Unserved(fault.Unknown, "timed out waiting for the result of the write")}
	}
}

// runWorker fills and sends one entry at a time, until the batcher stops.
func (b *Batcher) runWorker() {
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
		batch, overflow := b.fillEntry(first)
		b.gatherer.recordSent()
		b.turn <- overflow
		b.commit(batch)
		b.gatherer.recordFinished()
	}
}

// fillEntry takes proposals from the queue, starting with next, until the entry is full or the queue is
// empty. It drops abandoned ones. overflow is the proposal that did not fit, if any.
func (b *Batcher) fillEntry(next *proposal) (batch []*proposal, overflow *proposal) {
	var size int64
	for {
		if len(batch) > 0 && size+next.size > maxEntryBytes {
			return batch, next
		}
		b.callers.remove(next)
		b.queuedBytes.Add(-next.size)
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

// propose sends one entry and delivers its results. The state machine defers the remaining commands once
// an entry has used up its work budget, and propose returns those to be resent at once. Those of the
// caller who used the most go to the end of the queue instead, so that one caller's expensive commands
// do not hold up the others.
func (b *Batcher) propose(batch []*proposal) (resend []*proposal) {
	entry := new(statev1.Entry)
	for _, p := range batch {
		entry.Commands = append(entry.Commands, p.command)
	}
	start := time.Now()
	results, err := b.send(entry)
	if err == nil && len(results) != len(batch) {
		err = fault.Unserved(fault.Unknown, "the result of the write is not available, because its log entry was already applied")
	}
	if err == nil {
		b.gatherer.recordResponses(completedCalls(batch, results), time.Since(start), isSmall(batch))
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
				resend = append(resend, p)
			}
		}
	}
	return resend
}

func isSmall(batch []*proposal) bool {
	var size int64
	for _, p := range batch {
		size += p.size
	}
	return len(batch) <= smallEntryCommands && size <= smallEntryBytes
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

// Stop tells the workers to refuse the queued commands and exit. Call it only once.
func (b *Batcher) Stop() { close(b.stop) }

// Wait blocks until the entries in flight have their results, which may require shutting down Raft.
func (b *Batcher) Wait() { b.running.Wait() }

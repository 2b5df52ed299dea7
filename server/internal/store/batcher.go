package store

import (
	"context"
	"sync"
	"sync/atomic"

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
	entriesInFlight = 3
)

// batcher puts the commands that are waiting into one log entry. It has no
// timer: a command that comes alone goes at once, and under load commands wait
// for a place in flight, which fills entries.
type batcher struct {
	store   *Store
	queue   chan *Proposal
	bytes   atomic.Int64 // queued
	places  chan struct{}
	stop    chan struct{}
	running sync.WaitGroup
}

// Proposal is a command on its way into the log.
type Proposal struct {
	command *statev1.Command
	size    int64
	// state decides the race between the batcher, which takes the proposal, and
	// a caller that gives up.
	state atomic.Int32
	done  chan outcome
}

const (
	waiting int32 = iota
	taken
	abandoned
)

type outcome struct {
	result fsm.Result
	// err says why there is no result.
	err error
}

func newBatcher(s *Store) *batcher {
	b := &batcher{
		store: s, queue: make(chan *Proposal, s.config.Limits.QueuedCommands),
		places: make(chan struct{}, entriesInFlight), stop: make(chan struct{}),
	}
	b.running.Go(b.run)
	return b
}

// submit queues the command, or refuses it when too much is waiting.
func (b *batcher) submit(c *statev1.Command) (*Proposal, error) {
	p := &Proposal{command: c, size: int64(proto.Size(c)), done: make(chan outcome, 1)}
	if b.bytes.Add(p.size) > b.store.config.Limits.QueuedBytes {
		b.bytes.Add(-p.size)
		return nil, call.Busy("%d bytes of commands are waiting", b.store.config.Limits.QueuedBytes)
	}
	select {
	case b.queue <- p:
		return p, nil
	default:
		b.bytes.Add(-p.size)
		return nil, call.Busy("%d commands are waiting", cap(b.queue))
	}
}

// Wait returns the command's result. An error is a fault that says whether the outcome is definite
// or unknown.
func (p *Proposal) Wait(ctx context.Context) (fsm.Result, error) {
	select {
	case o := <-p.done:
		return o.result, o.err
	case <-ctx.Done():
		if p.state.CompareAndSwap(waiting, abandoned) {
			return fsm.Result{}, fault.Unserved(fault.Definite, "the deadline passed before the command was proposed")
		}
		return fsm.Result{}, fault.Unserved(fault.Unknown, "the deadline passed before the command was answered")
	}
}

func (b *batcher) run() {
	var first *Proposal // taken from the queue and found too large for an entry
	for {
		select {
		case b.places <- struct{}{}:
		case <-b.stop:
			b.refuseAll(first)
			return
		}
		if first == nil {
			select {
			case first = <-b.queue:
			case <-b.stop:
				b.refuseAll(nil)
				return
			}
		}
		var batch []*Proposal
		batch, first = b.fill(first)
		b.running.Go(func() {
			b.commit(batch)
			<-b.places
		})
	}
}

// fill returns the proposals of one entry, and the one that did not fit.
func (b *batcher) fill(next *Proposal) (batch []*Proposal, left *Proposal) {
	var size int64
	for {
		if len(batch) > 0 && size+next.size > maxEntryBytes {
			return batch, next
		}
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

func (b *batcher) refuseAll(first *Proposal) {
	for p := first; ; {
		if p != nil && p.state.CompareAndSwap(waiting, taken) {
			p.done <- outcome{err: call.ErrStopping()}
		}
		select {
		case p = <-b.queue:
		default:
			return
		}
	}
}

func (b *batcher) commit(batch []*Proposal) {
	if len(batch) == 0 {
		return
	}
	entry := new(statev1.Entry)
	for _, p := range batch {
		entry.Commands = append(entry.Commands, p.command)
	}
	results, err := b.store.Propose(entry)
	if err == nil && len(results) != len(batch) {
		err = fault.Unserved(fault.Unknown, "the entry was applied before")
	}
	for i, p := range batch {
		o := outcome{err: err}
		if err == nil {
			o.result = results[i]
		}
		p.done <- o
	}
}

// refuse makes the batcher take nothing more.
func (b *batcher) refuse() { close(b.stop) }

// wait returns when everything that was taken is answered, which may need raft
// to be shut down.
func (b *batcher) wait() { b.running.Wait() }

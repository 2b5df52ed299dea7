package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"acquired/fsm"
	"acquired/server/engine"
)

// replica is the raft.FSM of a node: it hands committed entries to the machine.
// Whatever the machine cannot apply ends the node.
type replica struct {
	store *Store
}

var _ raft.BatchingFSM = replica{}

// A killed node replays the entries that were not flushed. The engine flushes by size, but some
// entries are slow and write little, so it also flushes after this much work.
const flushAfter = 2 * time.Second

// ApplyBatch applies entries in order. The response to an entry is its
// []fsm.Result.
func (r replica) ApplyBatch(logs []*raft.Log) []any {
	defer r.stopOnPanic()
	if len(logs) > 0 {
		last := logs[len(logs)-1]
		r.store.markCommitted(entryID{last.Index, last.Term})
	}
	responses := make([]any, len(logs))
	for i, log := range logs {
		if log.Type != raft.LogCommand {
			continue
		}
		begin := time.Now()
		results := r.store.machine.Apply(log.Index, log.Term, log.Data)
		took := time.Since(begin)
		r.store.metrics.applied(results, took)
		r.store.config.Hooks.Applied(results)
		responses[i] = results
		if r.store.unflushed += took; r.store.unflushed >= flushAfter {
			r.store.engine.use((*engine.Pebble).FlushSoon)
			r.store.unflushed = 0
		}
	}
	r.store.applied.announce()
	return responses
}

// Apply implements raft.FSM.
func (r replica) Apply(log *raft.Log) any { return r.ApplyBatch([]*raft.Log{log})[0] }

// stopOnPanic exits the process with a clear message. The machine panics on a broken invariant, and
// the store on a corrupt record.
func (r replica) stopOnPanic() {
	if reason := recover(); reason != nil {
		r.store.fatal(fmt.Errorf("this node cannot apply the log: %v", reason))
	}
}

// Snapshot implements raft.FSM. Every entry before this call is in the engine,
// so Persist has only to flush it.
func (r replica) Snapshot() (raft.FSMSnapshot, error) {
	return &flush{store: r.store, state: r.store.states.Current()}, nil
}

// flush is a snapshot of the node itself. Raft cuts the log after Persist and
// then calls Release. No other state takes the place of this one in between:
// with the record of an older one, and its log cut, the node could not start.
type flush struct {
	store *Store
	state string // that it is of
	holds bool   // node.replacing
}

func (f *flush) Persist(sink raft.SnapshotSink) error {
	f.store.replacing <- struct{}{}
	f.holds = true
	if f.state != f.store.states.Current() {
		return errors.New("the node has got another state meanwhile")
	}
	f.store.engine.use((*engine.Pebble).Flush)
	return sink.Close()
}

func (f *flush) Release() {
	if f.holds {
		<-f.store.replacing
	}
}

// Restore makes the state that a sink received the one that is served. Until
// CURRENT is replaced, a crash leaves the state before; after that, the new one
// with the record that belongs to it.
func (r replica) Restore(stream io.ReadCloser) error {
	defer stream.Close()
	defer r.stopOnPanic()
	received, ok := unwrap(stream).(*receivedState)
	if !ok {
		return fmt.Errorf("restore: the snapshot is none that this node received")
	}
	s := r.store
	defer s.received.Delete(received.name)
	if err := s.whileUnconfirmed(func() error { return s.adopt(received) }); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	at := s.machine.Position()
	s.log.LogAttrs(context.Background(), slog.LevelInfo, "state replaced by a snapshot",
		slog.Uint64("index", at.Index), slog.String("hash", at.Hash.String()), slog.String("from", received.manifest.Node))
	s.applied.announce()
	return nil
}

func unwrap(stream io.ReadCloser) io.ReadCloser {
	for {
		w, ok := stream.(raft.ReadCloserWrapper)
		if !ok {
			return stream
		}
		stream = w.WrappedReadCloser()
	}
}

func (s *Store) adopt(received *receivedState) error {
	next, err := s.openEngine(received.name)
	if err != nil {
		return err
	}
	if err := s.prepare(next, received); err != nil {
		next.Close()
		return err
	}
	s.replacing <- struct{}{}
	defer func() { <-s.replacing }()
	before := s.states.Current()
	if err := s.states.SetCurrent(received.name); err != nil {
		next.Close()
		return err
	}
	if err := s.engine.replace(next, func() { s.machine.Replace(next) }); err != nil {
		s.log.LogAttrs(context.Background(), slog.LevelWarn, "the state before did not close", slog.Any("error", err))
	}
	s.running.Go(s.readKeys)
	return s.states.Remove(before)
}

// prepare validates and completes a received state: it must match its archive's manifest and not be
// behind the index that raft expects. Its snapshot record is then written beside it.
func (s *Store) prepare(next *engine.Pebble, received *receivedState) error {
	if err := fsm.Check(next, received.manifest.Index, received.manifest.Hash); err != nil {
		return err
	}
	fsm.Advance(next, received.record.Index, received.record.Term)
	next.Flush()
	return s.states.SetRecord(received.name, received.record)
}

func (s *Store) openEngine(state string) (*engine.Pebble, error) {
	return engine.Open(engine.Config{
		Dir: s.states.EnginePath(state), CacheBytes: s.config.Limits.CacheBytes, Fatal: s.fatal, Log: s.log,
	})
}

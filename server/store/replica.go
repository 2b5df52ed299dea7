package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"acquired/fsm"
	"acquired/fsm/system"
	"acquired/server/store/engine"
)

// replica implements raft.FSM by passing committed entries to the state machine. If an entry cannot be
// applied, the process exits, because skipping it would make this node diverge.
type replica struct {
	store *Store
}

var _ raft.BatchingFSM = replica{}

// flushAfter is how much time may be spent applying entries between flushes. It bounds the replay after a
// crash. The engine also flushes by size, but some entries are slow and write little.
const flushAfter = 2 * time.Second

// ApplyBatch applies entries in order. The response to an entry is its
// []fsm.Result.
func (r replica) ApplyBatch(logs []*raft.Log) []any {
	defer r.stopOnPanic()
	if len(logs) > 0 {
		last := logs[len(logs)-1]
		r.store.logs.WaitSynced(last.Index) // see commitIndex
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
		if slices.ContainsFunc(results, isFormatRaise) {
			// An older release must find the new format in the state, and refuse to start. It would otherwise
			// serve and vote until it reached this entry in the log.
			r.store.engine.use((*engine.Pebble).Flush)
		}
		r.store.unflushed += took
		if r.store.unflushed >= flushAfter {
			r.store.engine.use((*engine.Pebble).FlushSoon)
			r.store.unflushed = 0
		}
	}
	r.store.applied.notify()
	return responses
}

func isFormatRaise(result fsm.Result) bool { return result.Command == system.RaiseFormat.Name }

// Apply implements raft.FSM.
func (r replica) Apply(log *raft.Log) any { return r.ApplyBatch([]*raft.Log{log})[0] }

// stopOnPanic exits the process with a clear message. The machine panics on a broken invariant, and
// the store on a corrupt record.
func (r replica) stopOnPanic() {
	if reason := recover(); reason != nil {
		r.store.fatal(fmt.Errorf("this node cannot apply the log: %v", reason))
	}
}

// Snapshot implements raft.FSM. It copies nothing: all applied entries are already in the storage
// engine, so Persist only has to flush it.
func (r replica) Snapshot() (raft.FSMSnapshot, error) {
	return &localSnapshot{store: r.store, state: r.store.states.Current()}, nil
}

// localSnapshot is a snapshot of the node's own state. Raft calls Persist, truncates the log, and then
// calls Release. Store.replacing is held throughout, so that no received state is installed in between.
// That state would end up with an older snapshot record and a truncated log, and the node could not
// restart.
type localSnapshot struct {
	store  *Store
	state  string // the name of the state when the snapshot began
	locked bool   // whether Persist has acquired Store.replacing
}

func (f *localSnapshot) Persist(sink raft.SnapshotSink) error {
	f.store.replacing <- struct{}{}
	f.locked = true
	if f.state != f.store.states.Current() {
		return errors.New("the node's state was replaced while the snapshot was being taken")
	}
	if err := f.store.tryFlush(); err != nil {
		return err // Raft keeps its log, and tries again later
	}
	return sink.Close()
}

// tryFlush makes the state durable. It fails only if the disk is full.
func (s *Store) tryFlush() (err error) {
	s.engine.use(func(e *engine.Pebble) { err = e.TryFlush() })
	return err
}

func (f *localSnapshot) Release() {
	if f.locked {
		<-f.store.replacing
	}
}

// Restore implements raft.FSM. It switches to a state that a snapshot sink has already written to disk.
// The switch is atomic: a crash leaves either the old state or the new one, with its own snapshot
// record.
func (r replica) Restore(stream io.ReadCloser) error {
	defer stream.Close()
	defer r.stopOnPanic()
	received, ok := unwrapSnapshot(stream).(*receivedState)
	if !ok {
		return fmt.Errorf("restore: this node did not receive that snapshot")
	}
	s := r.store
	defer s.received.Delete(received.name)
	if err := s.whileUnconfirmed(func() error { return s.installState(received) }); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	at := s.machine.Position()
	s.log.LogAttrs(context.Background(), slog.LevelInfo, "state replaced by a snapshot",
		slog.Uint64("index", at.Index), slog.String("hash", at.Hash.String()), slog.String("from", received.manifest.Node))
	s.applied.notify()
	return nil
}

func unwrapSnapshot(stream io.ReadCloser) io.ReadCloser {
	for {
		w, ok := stream.(raft.ReadCloserWrapper)
		if !ok {
			return stream
		}
		stream = w.WrappedReadCloser()
	}
}

// installState makes a received state the current one, and deletes the previous state.
func (s *Store) installState(received *receivedState) error {
	next, err := s.openEngine(received.name)
	if err != nil {
		return err
	}
	if err := s.prepareReceivedState(next, received); err != nil {
		next.Close()
		return err
	}
	s.replacing <- struct{}{}
	defer func() { <-s.replacing }()
	previous := s.states.Current()
	if err := s.states.SetCurrent(received.name); err != nil {
		next.Close()
		return err
	}
	if err := s.engine.replace(next, func() { s.machine.Replace(next) }); err != nil {
		s.log.LogAttrs(context.Background(), slog.LevelWarn, "the state before did not close", slog.Any("error", err))
	}
	s.running.Go(s.readKeys)
	return s.states.Remove(previous)
}

// prepareReceivedState checks a received state against its archive's manifest, advances it to the index
// that Raft expects, and writes its snapshot record.
func (s *Store) prepareReceivedState(next *engine.Pebble, received *receivedState) error {
	if err := fsm.Check(next, received.manifest.Index, received.manifest.Hash); err != nil {
		return err
	}
	fsm.Advance(next, received.record.Index, received.record.Term)
	next.Flush()
	return s.states.SetRecord(received.name, received.record)
}

func (s *Store) openEngine(state string) (*engine.Pebble, error) {
	return engine.Open(engine.Config{
		Dir: s.states.EnginePath(state), Key: s.config.DiskKey, CacheBytes: s.config.Limits.CacheBytes, Fatal: s.fatal, Log: s.log,
		DiskWait: &s.diskWait,
	})
}

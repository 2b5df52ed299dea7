package rpc

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/server/transport/call"
)

// A Subscription wakes a goroutine when something that it has last read is written, or the state is replaced. Whatever
// waits for the state on behalf of an idle client must use one, so that unrelated writes cost it nothing. Only Wake is
// safe for concurrent use.
type Subscription struct {
	server  *Server
	watcher *kv.Watcher
	woken   signal
	// stopAsking undoes Store.WantCommitsAtOnce.
	stopAsking func()
	// hasTimedOut is set if the last Wait ended without a wake-up, and nothing was read since.
	hasTimedOut bool
}

// Subscribe returns a subscription that has read nothing yet. Close it after use.
func (s *Server) Subscribe() *Subscription {
	woken := newSignal()
	return &Subscription{server: s, watcher: s.store.Watchers().Add(woken.raise), woken: woken, stopAsking: s.store.WantCommitsAtOnce()}
}

// Close ends the subscription.
func (s *Subscription) Close() {
	s.stopAsking()
	s.watcher.Close()
}

// IncludeAccessChanges also wakes the subscriber whenever command.ReadView.AccessChanged advances.
func (s *Subscription) IncludeAccessChanges() { s.watcher.Listen() }

// Read calls read with the node's state, and subscribes to what it reads instead of the previous reads.
func (s *Subscription) Read(read func(*command.ReadView)) {
	v := s.server.View(command.Caller{})
	defer v.Close()
	s.watcher.Record(v.View)
	read(v)
	s.endRun()
}

// ReadSubscribed runs a query without a guard for the caller in ctx, and returns the index of the state that it read.
// It subscribes to what the query reads, which includes the records that keep the caller's credential valid.
//
// After a Wait that timed out, it keeps the previous subscription, which is cheaper. So the query must not read other
// records merely because time has passed.
func ReadSubscribed[Req, Res proto.Message](ctx context.Context, s *Subscription, q command.Query[Req, Res], req Req) (Res, uint64, error) {
	answer, index, err := s.query(ctx, q.Definition, req)
	res, err := typedResponse[Res](answer, err)
	return res, index, err
}

func (s *Subscription) query(ctx context.Context, d *command.Definition, req proto.Message) (proto.Message, uint64, error) {
	turn := call.Of(ctx).Lanes.Start()
	defer turn.Leave()
	if err := s.server.enterForPage(ctx, &turn); err != nil {
		return nil, 0, err
	}
	if s.hasTimedOut {
		s.hasTimedOut = false
		s.server.followers.runs.Inc()
		return s.server.queryRecorded(ctx, &turn, d, req, nil)
	}
	defer s.endRun()
	return s.server.queryRecorded(ctx, &turn, d, req, s.watcher)
}

// endRun subscribes to the recorded reads, and returns their work.
func (s *Subscription) endRun() (work int64) {
	s.server.followers.runs.Inc()
	return s.watcher.Watch()
}

// Wait returns when the subscriber should read again, after atMost, or when ctx ends.
func (s *Subscription) Wait(ctx context.Context, atMost time.Duration) {
	s.hasTimedOut = !sleep(ctx, atMost, s.woken)
}

// Wake ends the current or the next Wait.
func (s *Subscription) Wake() { s.woken.raise() }

// wakeSubscribers wakes the subscribers of written keys, until the node stops.
func (s *Server) wakeSubscribers() {
	watchers := s.store.Watchers()
	pending := newSignal()
	watchers.OnPending(pending.raise)
	for {
		watchers.Dispatch()
		select {
		case <-pending:
		case <-s.life.Done():
			return
		}
	}
}

// A signal wakes one goroutine. Raising it never blocks, and repeats are merged.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// sleep returns after the duration, or sooner if the signal is raised or ctx ends.
func sleep(ctx context.Context, d time.Duration, interrupt signal) (wasRaised bool) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-interrupt:
		return true
	case <-ctx.Done():
	}
	return false
}

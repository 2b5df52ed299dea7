package store

import (
	"context"
	"errors"
	"time"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
)

// This file lets tests and sample data fill a new cluster with writes that are dated in the past. Every log entry
// has a timestamp, the log time, which the state machine uses as its clock and which never decreases.

// A Backdate applies commands as one log entry that has a time in the past. The times must not decrease.
type Backdate func(at time.Time, commands ...*statev1.Command) ([]fsm.Result, error)

// writeHistory lets Config.History fill the empty log of a single node. Other writes are refused
// meanwhile, because the first of them would move the log time to the present.
func (s *Store) writeHistory(ctx context.Context) {
	s.membership.Lock()
	defer s.membership.Unlock()
	<-s.writes.shut()
	defer s.writes.open()
	s.config.History(func(at time.Time, commands ...*statev1.Command) ([]fsm.Result, error) {
		if at.After(s.clock.Now()) || at.UnixNano() < s.machine.Position().Time {
			return nil, errors.New("a history entry must be dated between the previous entry and now")
		}
		if err := s.advanceTo(ctx, at); err != nil {
			return nil, err
		}
		return s.appendAt(at, commands...)
	})
}

// advanceTo proposes the entries that a leader would have proposed on its own up to the given time: the initial
// format, and the ticks that run background work when it is due.
func (s *Store) advanceTo(ctx context.Context, at time.Time) error {
	if s.machine.Position().Index == 0 {
		if _, err := s.appendAt(at, SystemCommand(system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: system.Format})); err != nil {
			return err
		}
	}
	for ctx.Err() == nil && s.isDueAt(at) {
		if _, err := s.appendAt(at, SystemCommand(system.Tick.Name, &statev1.TickRequest{})); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (s *Store) isDueAt(at time.Time) bool {
	view := s.machine.View(command.Caller{})
	defer view.Close()
	due, ok := fsm.Due(view)
	return ok && due <= at.UnixNano()
}

func (s *Store) appendAt(at time.Time, commands ...*statev1.Command) ([]fsm.Result, error) {
	return s.appendEntry(s.raft.Load(), &statev1.Entry{UnixNanos: at.UnixNano(), Commands: commands})
}

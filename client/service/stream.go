package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"

	"acquired/proto/fault"
)

// Add counts work that has been done, such as a part of a streamed answer, for Close to charge.
// It does not call the cluster, and does nothing once the sale is finished.
func (s *Sale) Add(used Measures) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.finishID != "" {
		return
	}
	if s.uncharged == nil {
		s.uncharged = make(Measures)
	}
	for name, quantity := range used {
		s.uncharged[name] += quantity
	}
}

// Close charges for what Add has counted, and releases the rest of the reservation. Defer it after
// Reserve, so that it also runs if the user hangs up or the handler panics. It charges nothing after a
// successful Finish or a Release.
//
// You can ignore its error. After an Unavailable fault it keeps trying in the background for 10 minutes,
// and it logs a final failure to the default logger of log/slog.
func (s *Sale) Close() error {
	err := s.end(s.detached)
	if errors.Is(err, fault.Unavailable) {
		cleanUp(s.detached, s.end)
	} else if err != nil {
		slog.Error("cannot close a sale", "error", err)
	}
	return err
}

func (s *Sale) end(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	used := maps.Clone(s.uncharged)
	if len(used) == 0 {
		return s.release(ctx)
	}
	_, err := s.finish(ctx, used)
	if err == nil {
		return nil
	}
	if isRefusal(err) {
		_ = s.release(ctx) // the reservation also expires
	}
	return fmt.Errorf("charge %s for %v: %w", s.ID, used, err)
}

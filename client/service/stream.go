package service

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"

	"acquired/proto/fault"
)

// Add counts work that has been done, such as a part of a streamed answer, for Close to charge.
// It does not call the cluster, and does nothing after Finish, Release or Close.
func (s *Sale) Add(used Measures) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.finishID != "" || s.isFree {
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
// and it logs a final failure to the default logger of log/slog. Further calls return the first one's result.
func (s *Sale) Close() error {
	s.closeOnce.Do(func() { s.closeErr = s.close() })
	return s.closeErr
}

func (s *Sale) close() error {
	s.mu.Lock()
	s.finishID = cmp.Or(s.finishID, rand.Text()) // this also stops Add
	finishID, used, hasEnded := s.finishID, s.uncharged, s.hasEnded
	s.mu.Unlock()
	if hasEnded {
		return nil
	}

	// A release does not undo or prevent a Finish whose outcome is unknown.
	background, end := releases, s.sendRelease
	if len(used) > 0 {
		background = charges
		end = func(ctx context.Context) error { return s.charge(ctx, finishID, used) }
	}
	log := slog.With("sale", s.ID, "used", used)
	err := end(s.detached)
	if errors.Is(err, fault.Unavailable) {
		background.start(s.detached, log, end)
	} else if err != nil {
		log.Error("cannot close a sale", "error", err)
	}
	return err
}

// charge finishes the sale, or releases it if that is refused.
func (s *Sale) charge(ctx context.Context, requestID string, used Measures) error {
	res, err := s.sendFinish(ctx, requestID, used)
	if err != nil && isRefusal(err) {
		_ = s.sendRelease(ctx) // the reservation also expires
	}
	if res.GetRepeated() {
		return alreadyEnded(res.Sale)
	}
	return err
}

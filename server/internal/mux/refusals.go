package mux

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"syscall"
	"time"
)

// refusalInterval is the least time between two lines about callers that were
// refused: strangers must not fill the log.
const refusalInterval = 10 * time.Second

// Refused reports a caller whose handshake failed, for example with a certificate from another CA.
func (s *Mux) Refused(from net.Addr, err error) {
	if errors.Is(err, io.EOF) || errors.Is(err, context.Canceled) || errors.Is(err, syscall.ECONNRESET) {
		return // it went away by itself
	}
	s.refusals.Do(func() {
		s.log.LogAttrs(s.ctx, slog.LevelWarn, "caller refused", slog.String("from", from.String()), slog.Any("error", err))
	})
}

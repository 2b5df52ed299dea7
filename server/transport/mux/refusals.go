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

// refusalInterval is the least time between two log lines about refused callers, so that strangers cannot fill the
// log.
const refusalInterval = 10 * time.Second

// Refused reports a caller whose handshake failed, for example with a certificate from another CA.
func (s *Mux) Refused(from net.Addr, err error) {
	if errors.Is(err, io.EOF) || errors.Is(err, context.Canceled) || errors.Is(err, syscall.ECONNRESET) {
		return // the client hung up, or the Mux is closing
	}
	s.refusals.Do(func() {
		s.log.LogAttrs(s.ctx, slog.LevelWarn, "caller refused", slog.String("from", from.String()), slog.Any("error", err))
	})
}

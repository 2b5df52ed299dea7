package server

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"

	"acquired/server/transport/call"
)

// maxRecentLog is the number of bytes of log output that a node keeps in memory.
const maxRecentLog = 1 << 20

// recentLog buffers the newest lines of the node's log output, for the support bundle that Debug sends.
type recentLog struct {
	mu    sync.Mutex
	lines [][]byte
	bytes int
}

// Write appends a line, and drops the oldest lines if the buffer is full. slog handlers call it once per line.
func (r *recentLog) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, append([]byte(nil), line...))
	r.bytes += len(line)
	for r.bytes > maxRecentLog {
		r.bytes -= len(r.lines[0])
		r.lines = r.lines[1:]
	}
	return len(line), nil
}

func (r *recentLog) writeTo(w io.Writer) error {
	r.mu.Lock()
	lines := append([][]byte(nil), r.lines...)
	r.mu.Unlock()
	for _, line := range lines {
		if _, err := w.Write(line); err != nil {
			return err
		}
	}
	return nil
}

// tee returns a logger that writes to the given logger, and also copies each logged record to r.
func (r *recentLog) tee(to *slog.Logger) *slog.Logger {
	return slog.New(teeHandler{to.Handler(), slog.NewTextHandler(r, &slog.HandlerOptions{Level: slog.LevelDebug})})
}

// teeHandler passes each record to two handlers, with the trace id of the call that logs it. The first handler alone
// decides which levels are enabled.
type teeHandler struct{ first, second slog.Handler }

func (h teeHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.first.Enabled(ctx, level)
}

func (h teeHandler) Handle(ctx context.Context, record slog.Record) error {
	if id := call.TraceID(ctx); id != "" {
		record = record.Clone()
		record.AddAttrs(slog.String("trace_id", id))
	}
	return errors.Join(h.first.Handle(ctx, record), h.second.Handle(ctx, record))
}

func (h teeHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return teeHandler{h.first.WithAttrs(attrs), h.second.WithAttrs(attrs)}
}

func (h teeHandler) WithGroup(name string) slog.Handler {
	return teeHandler{h.first.WithGroup(name), h.second.WithGroup(name)}
}

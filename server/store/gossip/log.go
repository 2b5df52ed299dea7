package gossip

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"
)

const (
	logWindow         = time.Minute
	maxLinesPerWindow = 100
	maxLineLength     = 1024
)

// logger passes memberlist's messages and ours to slog. It is rate-limited, because anyone who can send a
// packet can cause a message. In each minute it logs at most 100 lines, and each distinct line once. The next
// line that it logs reports how many were dropped.
type logger struct {
	mu          sync.Mutex
	to          *slog.Logger
	closed      bool
	windowStart time.Time
	logged      map[string]struct{}
	dropped     int
}

func newLogger(to *slog.Logger) *logger {
	if to == nil {
		to = slog.New(slog.DiscardHandler)
	}
	return &logger{to: to, logged: make(map[string]struct{})}
}

// Write logs a line from memberlist.
func (l *logger) Write(line []byte) (int, error) {
	level, text := parseLine(string(line))
	l.log(level, "memberlist", slog.String("line", text))
	return len(line), nil
}

// levels maps memberlist's line prefixes to log levels.
var levels = map[string]slog.Level{
	"[DEBUG]": slog.LevelDebug,
	"[INFO]":  slog.LevelInfo,
	"[WARN]":  slog.LevelWarn,
	"[ERR]":   slog.LevelError,
	"[ERROR]": slog.LevelError,
}

// parseLine splits a line such as "[WARN] memberlist: something".
func parseLine(line string) (slog.Level, string) {
	text := strings.TrimSpace(line)
	prefix, rest, _ := strings.Cut(text, " ")
	level, known := levels[prefix]
	if !known {
		// The few lines that have no prefix are all errors.
		level, rest = slog.LevelError, text
	}
	rest = strings.TrimPrefix(rest, "memberlist: ")
	if len(rest) > maxLineLength {
		rest = strings.ToValidUTF8(rest[:maxLineLength], "")
	}
	return level, rest
}

func (l *logger) log(level slog.Level, message string, attrs ...slog.Attr) {
	ctx := context.Background()
	if !l.to.Enabled(ctx, level) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.allow(fmt.Sprint(message, attrs)) {
		return
	}
	if l.dropped > 0 {
		attrs = append(attrs, slog.Int("dropped", l.dropped))
		l.dropped = 0
	}
	l.to.LogAttrs(ctx, level, message, attrs...)
}

// allow reports whether the line may be logged, and counts it as logged or dropped. The caller must hold mu.
func (l *logger) allow(line string) bool {
	if l.closed {
		return false
	}
	if now := time.Now(); now.Sub(l.windowStart) >= logWindow {
		l.windowStart = now
		clear(l.logged)
	}
	if _, known := l.logged[line]; known || len(l.logged) >= maxLinesPerWindow {
		l.dropped++
		return false
	}
	l.logged[line] = struct{}{}
	return true
}

// close discards all further lines. memberlist's goroutines may briefly outlive the member, and then only
// report their own shutdown.
func (l *logger) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
}

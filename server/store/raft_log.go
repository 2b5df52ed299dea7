package store

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// raftLog forwards Raft's messages to slog, one level lower. Raft logs every state change at info level, which is
// too detailed for a node's log.
func raftLog(to *slog.Logger) hclog.Logger {
	logger := hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: "raft", Level: hclog.Info, Output: io.Discard})
	logger.RegisterSink(&raftSink{to: to, said: make(map[string]time.Time)})
	return logger
}

// raftSink rate-limits each message, because raft reports a node that is down more than once a
// second.
type raftSink struct {
	to   *slog.Logger
	mu   sync.Mutex
	said map[string]time.Time // when each message was last logged; Raft's messages are constants
}

// absenceMessages are those that raft repeats while a member is unreachable, or catching up
// afterwards. watchMembers logs each such event once.
var absenceMessages = []string{
	"failed to appendEntries to", "failed to pipeline appendEntries", "failed to start pipeline replication to",
	"failed to heartbeat to", "failed to contact", "failed to make requestVote RPC", "failed to send snapshot to",
	"failed to get previous log", "appendEntries rejected, sending older logs", "rejecting pre-vote request since we have a leader",
}

// isDetail reports whether a warning or error from Raft is routine, and belongs at debug level. It is routine for
// a member to be unreachable, or to need a snapshot because the entries that it lacks have been compacted.
func isDetail(message string, args []any) bool {
	switch message {
	case "failed to get log":
		return slices.Contains(args, any(raft.ErrLogNotFound))
	// The sender and the receiver both log this message. Only the sender's names a peer, and is routine.
	case "failed to install snapshot":
		return slices.Contains(args, any("peer"))
	}
	return slices.Contains(absenceMessages, message)
}

// repeatInterval is the minimum time between two log lines with the same message. Repeats within that time are
// logged at debug level.
const repeatInterval = 10 * time.Second

func (s *raftSink) repeats(message string, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last, ok := s.said[message]; ok && now.Sub(last) < repeatInterval {
		return true
	}
	s.said[message] = now
	return false
}

// Accept implements hclog.SinkAdapter.
func (s *raftSink) Accept(_ string, level hclog.Level, message string, args ...any) {
	to := slog.LevelDebug
	switch {
	case isDetail(message, args):
	case level == hclog.Warn:
		to = slog.LevelInfo
	case level == hclog.Error:
		to = slog.LevelWarn
	}
	if to > slog.LevelDebug && s.repeats(message, time.Now()) {
		to = slog.LevelDebug
	}
	ctx := context.Background()
	if !s.to.Enabled(ctx, to) {
		return
	}
	attrs := []slog.Attr{slog.String("message", message)}
	for i := 0; i+1 < len(args); i += 2 {
		attrs = append(attrs, slog.String(fmt.Sprint(args[i]), fmt.Sprint(args[i+1])))
	}
	s.to.LogAttrs(ctx, to, "raft", attrs...)
}

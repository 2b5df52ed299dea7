package store

import (
	"context"
	"log/slog"
	"strconv"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	"acquired/proto/fault"
)

// HasServedFormat reports whether this node has applied system.OldestServedFormat or a later format.
func (s *Store) HasServedFormat() bool {
	if s.reachedServedFormat.Load() { // the format never decreases
		return true
	}
	isServed := s.appliedFormat() >= system.OldestServedFormat
	if isServed {
		s.reachedServedFormat.Store(true)
	}
	return isServed
}

// RequireServedFormat refuses a call while the cluster is below system.OldestServedFormat.
func (s *Store) RequireServedFormat(ctx context.Context) error {
	if s.HasServedFormat() {
		return nil
	}
	view, err := s.LatestView(ctx, command.Caller{}) // this node may only be behind
	if err != nil {
		return err
	}
	view.Close()
	at := s.machine.Position()
	switch {
	case at.Format >= system.OldestServedFormat:
		return nil
	case awaitsFirstFormat(at):
		return fault.Unserved(fault.Definite, "the cluster is still forming: it waits until every member has reported its release")
	}
	const message = "the cluster is at format %d, at which this release serves only cluster administration and backups: " +
		"upgrade every node, then run `acquired cluster upgrade`"
	return fault.Unserved(fault.Definite, message, at.Format).
		With("cluster_format", strconv.Itoa(int(at.Format))).
		With("needs_format", strconv.Itoa(system.OldestServedFormat))
}

// warnOfUnservedFormat logs why a node that starts on old data will refuse its users.
func (s *Store) warnOfUnservedFormat() {
	if at := s.machine.Position(); at.Format < system.OldestServedFormat && !awaitsFirstFormat(at) {
		const message = "this node serves only cluster administration and backups until you run acquired cluster upgrade"
		s.log.LogAttrs(s.life, slog.LevelWarn, message, slog.Uint64("format", uint64(at.Format)))
	}
}

// awaitsFirstFormat reports whether a state belongs to a new cluster. Every log begins at format 1, and the leader
// raises that before it serves a user.
func awaitsFirstFormat(at fsm.Position) bool {
	return at.Format == 1 && at.Hash == kv.Hash{}
}

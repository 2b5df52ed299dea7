package store

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"

	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// This file raises the cluster's format, the version number that says which commands and fields may appear in the
// log. system.Format is the newest format that this release supports.

// chooseFirstFormat raises a new cluster's format to the newest that all members support. After a failure, the
// leader's next round tries again.
func (s *Store) chooseFirstFormat(ctx context.Context) {
	// A new leader may not have applied its predecessor's entries yet, and they may hold data of format 1.
	if s.machine.Position().Index > 0 && !s.HasAppliedTerm() {
		return
	}
	newest, err := s.commonFormat(ctx)
	if err == nil {
		err = s.proposeFormat(newest)
	}
	if err != nil {
		s.log.LogAttrs(ctx, slog.LevelWarn, "the new cluster cannot choose its format yet", slog.Any("error", err))
	}
}

func (s *Store) proposeFormat(format uint32) error {
	if format <= s.machine.Position().Format {
		return nil
	}
	return s.ProposeSystem(system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: format})
}

// commonFormat returns the newest format that every member supports.
func (s *Store) commonFormat(ctx context.Context) (uint32, error) {
	members, err := s.memberFormats(ctx)
	if err != nil {
		return 0, err
	}
	newest := uint32(system.Format)
	for _, m := range members {
		newest = min(newest, m.format)
	}
	return newest, nil
}

type memberFormat struct {
	id     string
	format uint32
}

// memberFormats asks the other members for the newest format that they support. All must answer,
// because a member stops at a format that it does not support.
func (s *Store) memberFormats(ctx context.Context) ([]memberFormat, error) {
	r := s.raft.Load()
	if r == nil {
		return nil, call.NotFormed()
	}
	var members []memberFormat
	for _, member := range r.GetConfiguration().Configuration().Servers {
		id := string(member.ID)
		if id == s.config.Node {
			continue
		}
		client, err := s.peers.peer(id)
		if err != nil {
			return nil, err
		}
		answer, err := awaitHello(ctx, client)
		if err != nil {
			return nil, fault.Conflict.New("cannot raise the format: node %s is not responding, and every member must report its release", id)
		}
		members = append(members, memberFormat{id, answer.Format})
	}
	return members, nil
}

// Upgrade raises the format to that of this release, or names the members that prevent it.
func (s *Store) Upgrade(ctx context.Context) error {
	members, err := s.memberFormats(ctx)
	if err != nil {
		return err
	}
	var older []string
	for _, m := range members {
		if m.format < system.Format {
			older = append(older, fmt.Sprintf("%s (format %d)", m.id, m.format))
		}
	}
	if len(older) > 0 {
		return fault.Conflict.New("cannot upgrade to format %d while these nodes run an older release: %s", system.Format, strings.Join(older, ", "))
	}
	old := s.machine.Position().Format
	if old >= system.Format {
		return nil
	}
	line := &statev1.RecordUpgradeRequest{Principal: string(call.Of(ctx).Caller.Principal), OldFormat: old, NewFormat: system.Format}
	// RecordUpgrade writes the audit line. If the old format lacks that command, it can only be proposed after the
	// format has been raised.
	if old >= system.RecordUpgrade.Since {
		return s.upgradeInOneEntry(line)
	}
	if err := s.proposeFormat(system.Format); err != nil {
		return err
	}
	// The upgrade has happened, so a failure here is only logged.
	if err := s.ProposeSystem(system.RecordUpgrade.Name, line); err != nil {
		s.log.LogAttrs(ctx, slog.LevelWarn, "the upgrade has no audit line", slog.String("caller", line.Principal), slog.Any("error", err))
	}
	return nil
}

// upgradeInOneEntry raises the format and runs RecordUpgrade in a single log entry, so that a leader change cannot
// apply one without the other. That matters because RecordUpgrade also revokes the credentials of removed
// principals.
func (s *Store) upgradeInOneEntry(line *statev1.RecordUpgradeRequest) error {
	results, err := s.Propose(&statev1.Entry{Commands: []*statev1.Command{
		SystemCommand(system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: line.NewFormat}),
		SystemCommand(system.RecordUpgrade.Name, line),
	}})
	for _, result := range results {
		err = cmp.Or(err, result.Err)
	}
	return err
}

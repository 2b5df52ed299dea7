package ledger

import (
	"iter"
	"slices"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// This file gives package feed the journal, and the audit log's changes of settings.

// ArchivedIndex returns the last log index of which audit lines were archived, or 0.
func ArchivedIndex(r kv.Reader) uint64 { return loadArchived(r).index }

// FeedEntries iterates over the journal entries after an id that may involve a subtree. The change is nil for an entry
// that Journal would leave out.
func FeedEntries(v *command.ReadView, under path.Path, after command.ID) iter.Seq2[command.ID, *pb.FeedChange] {
	return func(yield func(command.ID, *pb.FeedChange) bool) {
		if under == path.Root {
			under = Accounts
		}
		if !Accounts.Covers(under) {
			return
		}
		filter, names := newAccountFilter(v, under), redactorFor(v)
		for e := range entriesUnder(v, under, after) {
			if !yield(e.id, entryAsChange(filter, names, &e, "added")) {
				return
			}
		}
	}
}

func entryAsChange(filter *accountFilter, names *redactor, e *entry, action string) *pb.FeedChange {
	debit, credit := accountOf(filter.v, e.debit), accountOf(filter.v, e.credit)
	if !filter.allowsEither(&debit, &credit) {
		return nil
	}
	return &pb.FeedChange{UnixNanos: e.time, Key: e.id.String(), Action: action, Journal: describeInJournal(filter, names, e, &debit, &credit)}
}

// ErasedFeedItems returns the journal entries whose description the current log entry has erased.
func ErasedFeedItems(tx *command.Tx) (items []command.FeedItem) {
	for before, after := range entries.ChangedSince(tx.Tx, 0) {
		if before != nil && after != nil {
			items = append(items, command.FeedItem{ID: after.id})
		}
	}
	return items
}

// ErasedFeedReader reads the items of ErasedFeedItems.
func ErasedFeedReader(v *command.ReadView, under path.Path) command.FeedReader {
	filter, names := newAccountFilter(v, under), redactorFor(v)
	return func(item *command.FeedItem) *pb.FeedChange {
		return entryAsChange(filter, names, entries.Ref(v, item.ID), "changed")
	}
}

// SettingFeedReader reads the items of audit.FeedItems, whose lines must not be archived.
func SettingFeedReader(v *command.ReadView, under path.Path) command.FeedReader {
	viewer := newAuditViewer(v, &pb.AuditRequest{All: true})
	isUnder := func(shown string) bool { return under.Covers(path.Path(shown)) }
	var line *audit.Line
	return func(item *command.FeedItem) *pb.FeedChange {
		if line == nil || line.ID != item.ID {
			line = audit.Lines.Ref(v, item.ID)
		}
		change := &line.Changes[item.Number]
		if !viewer.seesChange(change, line.ID.Index) {
			return nil
		}
		// The filter sees only redacted paths, so that it reveals no hidden one.
		shown := change.Message(viewer.redactor.In)
		if !isUnder(shown.Path) && !slices.ContainsFunc(shown.Related, isUnder) {
			return nil
		}
		return &pb.FeedChange{Key: shown.Path, Action: shown.Action, Setting: shown, By: viewer.redactor.Of(line.Principal)}
	}
}

package ledger

import (
	"iter"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// This file finds the audit records ("lines") that a query has to examine. The indexes are keyed by path,
// so a query about a renamed node scans once for each path that the node has had, and merges the results.

// lineSource iterates over the lines after a position, or before it in a newest-first query.
type lineSource func(position command.ID) iter.Seq[audit.Line]

// auditLines returns the candidate lines for a request, resuming from a position. It uses the account
// index if the request names an account, or else the principal index if it names a principal. Otherwise
// it scans the whole log. The caller must still apply the request's filters.
func auditLines(r kv.Reader, req *pb.AuditRequest, position command.ID) iter.Seq[audit.Line] {
	backward := req.NewestFirst
	var sources []lineSource
	addSources := func(index *kv.Index[path.Path, audit.Line], at path.Path) {
		for _, p := range allPathsOf(r, searchedNode(r, at)) {
			sources = append(sources, func(position command.ID) iter.Seq[audit.Line] { return index.Scan(r, p, position, backward) })
		}
	}
	switch at := auditedPath(req); {
	case req.Account != "":
		addSources(audit.ByAccount, at)
		if Accounts.Covers(at) {
			sources = append(sources, linesWithEntriesOf(r, at, backward))
		}
	case req.Principal != "":
		addSources(audit.ByPrincipal, auditedPrincipal(req))
	case backward:
		return audit.Lines.Before(r, position)
	default:
		return auditLinesAfter(r, position)
	}
	return mergeLines(sources, position, backward)
}

// mergeLines merges sorted sources into one sorted sequence without duplicates.
func mergeLines(sources []lineSource, position command.ID, backward bool) iter.Seq[audit.Line] {
	if len(sources) == 1 {
		return sources[0](position)
	}
	return func(yield func(audit.Line) bool) {
		heads := make([]*audit.Line, len(sources)) // each source's next line, or nil at its end
		advance := func(i int, position command.ID) {
			heads[i] = nil
			if l, ok := first(sources[i](position)); ok {
				heads[i] = &l
			}
		}
		for i := range sources {
			advance(i, position)
		}
		for {
			var nearest *audit.Line
			for _, l := range heads {
				if l != nil && (nearest == nil || l.ID.Before(nearest.ID) != backward) {
					nearest = l
				}
			}
			if nearest == nil || !yield(*nearest) {
				return
			}
			for i, l := range heads {
				if l != nil && l.ID == nearest.ID {
					advance(i, l.ID)
				}
			}
		}
	}
}

// auditLinesAfter iterates over the lines with a greater id than the given one, oldest first.
func auditLinesAfter(r kv.Reader, after command.ID) iter.Seq[audit.Line] {
	return func(yield func(audit.Line) bool) {
		for l := range audit.Lines.From(r, after) {
			if l.ID != after && !yield(l) {
				return
			}
		}
	}
}

// linesWithEntriesOf finds the lines of the commands that wrote journal entries for an account. Entries
// and lines share one sequence of ids, and an entry belongs to the first line that follows it.
func linesWithEntriesOf(r kv.Reader, at path.Path, backward bool) lineSource {
	dropped := loadArchived(r) // used to skip the entries whose lines were archived
	nextEntry := func(position command.ID) (entry, bool) {
		if !backward {
			if dropped.covers(position.Index) {
				position = endOf(dropped.index)
			}
			return firstEntryAt(r, at, position)
		}
		// Search back from the preceding line, because later entries belong to lines already passed.
		earlier, ok := first(audit.Lines.Before(r, position))
		if !ok {
			return entry{}, false
		}
		e, ok := lastEntryAt(r, at, earlier.ID)
		return e, ok && !dropped.covers(e.id.Index)
	}
	return func(position command.ID) iter.Seq[audit.Line] {
		return func(yield func(audit.Line) bool) {
			for e, ok := nextEntry(position); ok; e, ok = nextEntry(position) {
				l, found := first(auditLinesAfter(r, e.id))
				if !found || !yield(l) {
					return
				}
				position = l.ID
			}
		}
	}
}

// firstEntryAt returns the first entry after an id that involves a current or former account at the path.
// Those accounts never existed at the same time, so it can search them from oldest to newest.
func firstEntryAt(r kv.Reader, at path.Path, after command.ID) (entry, bool) {
	openedEarlier, found := first(goneByPath.Scan(r, at, after, true))
	if found {
		if e, ok := first(entriesByAccount.Scan(r, openedEarlier.id, after, false)); ok {
			return e, true
		}
	}
	for a := range goneByPath.Scan(r, at, after, false) {
		if e, ok := first(entriesByAccount.Scan(r, a.id, after, false)); ok {
			return e, true
		}
	}
	a, ok := accountsByPath.Find(r, at)
	if !ok {
		return entry{}, false
	}
	return first(entriesByAccount.Scan(r, a.id, after, false))
}

// lastEntryAt is like firstEntryAt, but returns the last entry before an id.
func lastEntryAt(r kv.Reader, at path.Path, before command.ID) (entry, bool) {
	if a, ok := accountsByPath.Find(r, at); ok {
		if e, ok := first(entriesByAccount.Scan(r, a.id, before, true)); ok {
			return e, true
		}
	}
	for a := range goneByPath.Scan(r, at, before, true) {
		if e, ok := first(entriesByAccount.Scan(r, a.id, before, true)); ok {
			return e, true
		}
	}
	return entry{}, false
}

package ledger

import (
	"slices"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// An audit record ("line") lists the settings that its command changed, with their old and new values.
// Each change belongs to a tree node and has its own audience, so a caller might see only some of a
// line's changes.

// show returns a line with only the changes that the caller is allowed to see. It returns nil if both the
// line and all its changes are hidden.
func (s *auditViewer) show(l *audit.Line) *pb.AuditLine {
	s.scanCost += len(l.Changes)
	var visible []*audit.Change
	for i := range l.Changes {
		if s.seesChange(&l.Changes[i], l.ID.Index) {
			visible = append(visible, &l.Changes[i])
		}
	}
	complete := len(visible) == len(l.Changes)

	var level visibility
	switch {
	case !hasOnlyChanges(l):
		level = s.visibilityOf(l)
	case complete:
		level = fullyVisible
	case s.isOwn(l):
		level = partlyVisible
	}
	if s.account != "" && hasOnlyChanges(l) { // a bulk load has many changes, so show only those of the queried node
		visible = slices.DeleteFunc(visible, func(c *audit.Change) bool { return !s.changeConcernsQuery(c, l) })
	}
	if level == notVisible && len(visible) == 0 {
		return nil
	}
	out := s.describe(l, level)
	if level == notVisible { // the summary could reveal the hidden changes
		out.What = ""
	}
	if intact := s.addChanges(out, visible); !intact || !complete {
		out.EntriesHash, out.Hash = "", "" // they would let the caller confirm a guess at the hidden parts
	}
	if level == fullyVisible && hasOnlyChanges(l) {
		out.Accounts = pathsOfChanges(out.Changes)
	}
	return out
}

// hasOnlyChanges reports whether a line has changes, but no accounts or journal entries.
func hasOnlyChanges(l *audit.Line) bool {
	return len(l.Changes) > 0 && len(l.Accounts) == 0 && l.Entries == 0
}

// addChanges adds redacted changes to a line, and a sentence for each to the line's details. intact is
// false if any name was redacted.
func (s *auditViewer) addChanges(out *pb.AuditLine, changes []*audit.Change) (intact bool) {
	intact = true
	hideNames := func(text string) string {
		shown := s.redactor.In(text)
		intact = intact && shown == text
		return shown
	}
	for _, c := range changes {
		out.Changes = append(out.Changes, c.Message(hideNames))
	}
	out.Details = detailsWithChanges(out.Details, out.Changes)
	return intact
}

func (s *auditViewer) seesChange(c *audit.Change, index uint64) bool {
	if s.auditor {
		return true
	}
	if s.hidesCap(c, index) {
		return false
	}
	if c.Audience == facts.Admins {
		return s.history.MayAsOf(c.Node, index, command.Admin, command.Audit)
	}
	canRead := func(ref tree.Ref) bool {
		return s.history.MayAsOf(ref, index, command.Read, command.Admin, command.Audit)
	}
	return canRead(c.Node) || c.Audience == facts.RelatedReaders && slices.ContainsFunc(c.Related, canRead)
}

// concernsQueriedNode reports whether a line concerns the node that the query names. The check is needed
// after a rename, because scanning the node's former paths also finds other nodes that used those paths.
func (s *auditViewer) concernsQueriedNode(l *audit.Line) bool {
	if !s.hasFormerPaths {
		return true
	}
	for ref := range l.Concerns() {
		if s.isQueriedNode(ref, l) {
			return true
		}
	}
	return false
}

func (s *auditViewer) changeConcernsQuery(c *audit.Change, l *audit.Line) bool {
	isQueried := func(ref tree.Ref) bool { return s.isQueriedNode(ref, l) }
	return isQueried(c.Node) || slices.ContainsFunc(c.Related, isQueried)
}

func (s *auditViewer) isQueriedNode(ref tree.Ref, l *audit.Line) bool {
	switch {
	case ref.Path == s.account:
		return true
	case ref.NodeID != 0:
		return ref.NodeID == s.node.NodeID
	}
	// Lines before format 4 have only paths.
	existed := tree.IndexOfBirth(s.node.NodeID) <= l.ID.Index && l.ID.Index <= s.lastRenamed
	return existed && slices.Contains(s.node.Paths(s.v), ref.Path)
}

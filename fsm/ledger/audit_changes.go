package ledger

import (
	"slices"

	"acquired/fsm/audit"
	"acquired/fsm/command"
	"acquired/fsm/internal/facts"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// show returns a line with the changes that the caller may see, or nil if it is shown nothing of it.
func (s *auditSeen) show(l *audit.Line) *pb.AuditLine {
	s.looks += len(l.Changes)
	var visible []*audit.Change
	for i := range l.Changes {
		if s.seesChange(&l.Changes[i], l.ID.Index) {
			visible = append(visible, &l.Changes[i])
		}
	}
	complete := len(visible) == len(l.Changes)

	var much sight
	switch {
	case !hasOnlyChanges(l):
		much = s.of(l)
	case complete:
		much = whole
	case s.isOwn(l):
		much = part
	}
	if s.account != "" && hasOnlyChanges(l) { // of a large load, show what was asked for
		visible = slices.DeleteFunc(visible, func(c *audit.Change) bool { return !s.changeIsAsked(c, l) })
	}
	if much == nothing && len(visible) == 0 {
		return nil
	}
	told := s.describe(l, much)
	if much == nothing { // the summary may describe the rest
		told.What = ""
	}
	if intact := s.addChanges(told, visible); !intact || !complete {
		told.EntriesHash, told.Hash = "", "" // they would tell the rest, by trial
	}
	if much == whole && hasOnlyChanges(l) {
		told.Accounts = pathsOfChanges(told.Changes)
	}
	return told
}

// hasOnlyChanges reports whether a line concerns nothing but the nodes of its changes.
func hasOnlyChanges(l *audit.Line) bool {
	return len(l.Changes) > 0 && len(l.Accounts) == 0 && l.Entries == 0
}

// addChanges adds changes to a line, and their sentences to its details. It reports whether no name
// had to be hidden.
func (s *auditSeen) addChanges(told *pb.AuditLine, changes []*audit.Change) (intact bool) {
	intact = true
	hideNames := func(text string) string {
		shown := s.told.In(text)
		intact = intact && shown == text
		return shown
	}
	for _, c := range changes {
		told.Changes = append(told.Changes, c.Message(hideNames))
	}
	told.Details = detailsWithChanges(told.Details, told.Changes)
	return intact
}

func (s *auditSeen) seesChange(c *audit.Change, index uint64) bool {
	if s.auditor {
		return true
	}
	if s.hidesCap(c, index) {
		return false
	}
	if c.Audience == facts.Admins {
		return s.history.MayAsOf(c.Node, index, command.Admin, command.Audit)
	}
	reads := func(ref tree.Ref) bool {
		return s.history.MayAsOf(ref, index, command.Read, command.Admin, command.Audit)
	}
	return reads(c.Node) || c.Audience == facts.RelatedReaders && slices.ContainsFunc(c.Related, reads)
}

// isAsked reports whether a line that a search has found concerns the node that it asks about. Under a
// former path of the node it also finds the lines of others that had this path.
func (s *auditSeen) isAsked(l *audit.Line) bool {
	if !s.hasFormerPaths {
		return true
	}
	for ref := range l.Concerns() {
		if s.refIsAsked(ref, l) {
			return true
		}
	}
	return false
}

func (s *auditSeen) changeIsAsked(c *audit.Change, l *audit.Line) bool {
	isAsked := func(ref tree.Ref) bool { return s.refIsAsked(ref, l) }
	return isAsked(c.Node) || slices.ContainsFunc(c.Related, isAsked)
}

func (s *auditSeen) refIsAsked(ref tree.Ref, l *audit.Line) bool {
	switch {
	case ref.Path == s.account:
		return true
	case ref.Born != 0:
		return ref.Born == s.node.Born
	}
	// Lines before format 4 have only paths.
	existed := tree.IndexOfBirth(s.node.Born) <= l.ID.Index && l.ID.Index <= s.lastRenamed
	return existed && slices.Contains(s.node.Paths(s.v), ref.Path)
}

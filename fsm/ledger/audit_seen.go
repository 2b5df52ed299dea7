package ledger

import (
	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/command"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// sight is how much of an audit line somebody is shown.
type sight uint8

const (
	nothing sight = iota
	// part is that there was such a command, and what it did if that was one thing.
	part
	whole
)

// auditSeen says how much the caller of a query is shown of audit lines that come in
// their order.
type auditSeen struct {
	*seen
	told    *names
	self    party
	history *acl.History
	// account is the path that each line is about; empty if the query names none.
	account path.Path
	// all says that the caller may Read all accounts but for those that are narrower.
	all bool
	// behind is before the entries of the line, looks how many entries and accounts were
	// looked at.
	behind command.ID
	looks  int
}

func auditSeenBy(v *command.Reading, req *pb.AuditRequest) *auditSeen {
	s := &auditSeen{
		seen: seenBy(v, Accounts), told: namesFor(v), self: partyOf(v, v.Caller.Principal), history: acl.HistoryFor(v),
		all: mayNow(v, command.Read, Accounts),
	}
	if req.Account != "" {
		s.account = auditedPath(req)
	}
	return s
}

// isOwn reports whether the caller did it, under any name, and not another who had its name before.
func (s *auditSeen) isOwn(l *audit.Line) bool {
	return by(l) == s.self || l.Born != 0 && l.Born == s.self.born
}

// isBy reports whether the line was written under the path of the principal, or by the principal
// that has this path now, and whether the caller may be told so.
func (s *auditSeen) isBy(l *audit.Line, principal tree.Ref) bool {
	if l.Principal != principal.Path && (l.Born == 0 || l.Born != principal.Born) {
		return false
	}
	return s.told.Known(principal.Path) && (s.told.Known(l.Principal) || s.isOwn(l))
}

// of gives the whole of a line to who may Read all accounts that it is about, and part
// of it to who may Read one, or whose own it is.
func (s *auditSeen) of(l *audit.Line) sight {
	if ofRights(l) {
		return s.ofRights(l)
	}
	read, about := 0, 0
	if s.all {
		read, about = s.readable(l)
	}
	switch {
	case s.all && read == about && (s.v.Caller.Operator || !isCut(l)):
		return whole
	case read > 0, s.isOwn(l), s.account != "" && s.history.ReadsAsOf(s.account, l.ID.Index):
		return part
	}
	return nothing
}

// ofRights gives the whole of a line about rights to who may Read all that it is about. Who
// was refused is told no more than that: the rest could tell what there is.
func (s *auditSeen) ofRights(l *audit.Line) sight {
	own := s.isOwn(l)
	if s.v.Caller.Operator {
		return whole
	}
	may := !isCut(l) && !(own && l.Kind != "")
	if len(l.Accounts) == 0 && !own { // such as a refused change of an invalid path
		may = may && s.history.ReadsAsOf(path.Root, l.ID.Index)
	}
	for _, p := range l.Accounts {
		s.looks++
		may = may && s.history.ReadsAsOf(p, l.ID.Index)
	}
	switch {
	case may:
		return whole
	case own:
		return part
	}
	return nothing
}

// readable gives how many accounts a line is about, and how many of those the caller may
// Read. One counts each time that it is named.
func (s *auditSeen) readable(l *audit.Line) (read, about int) {
	if s.v.Caller.Operator {
		return 0, 0
	}
	count := func(may bool) {
		about++
		if may {
			read++
		}
	}
	s.looks += len(l.Accounts)
	own := s.isOwn(l)
	for _, p := range l.Accounts {
		count(s.history.ReadsAsOf(p, l.ID.Index) && (!own || s.was(p)))
	}
	for _, e := range s.entriesOf(l) {
		debit, credit := accountOf(s.v, e.debit), accountOf(s.v, e.credit)
		count(s.may(&debit))
		count(s.may(&credit))
	}
	return read, about
}

// was says whether there is or was an account at the path. What the caller tried with one
// that it may not View is to look as if it had tried it where there is none.
func (s *auditSeen) was(p path.Path) bool {
	_, is := accountsByPath.Find(s.v, p)
	if !is {
		_, is = first(goneByPath.Scan(s.v, p, nil, true))
	}
	return is
}

// entriesOf gives the entries of a line, the last before it.
func (s *auditSeen) entriesOf(l *audit.Line) (found []entry) {
	if l.Entries == 0 {
		return nil
	}
	begin := command.ID{Index: l.ID.Index}
	if begin.Before(s.behind) {
		begin = s.behind
	}
	for e := range entries.From(s.v, begin) {
		if !e.id.Before(l.ID) {
			break
		}
		s.looks++
		found = append(found, e)
	}
	return found[max(0, len(found)-int(l.Entries)):]
}

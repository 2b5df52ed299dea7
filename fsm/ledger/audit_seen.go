package ledger

import (
	"slices"
	"strings"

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

// historyReadCommand records a question about past permissions. Its lines would tell the readers of a
// path that they are being audited.
const historyReadCommand = "history.record_read"

// auditSeen says how much the caller of a query is shown of audit lines.
type auditSeen struct {
	*seen
	told    *names
	self    party
	history *acl.History
	// account is the path that each line is about; empty if the query names none.
	account path.Path
	// all says that the caller may Read all accounts but for those that are narrower.
	all bool
	// auditor says that the caller is shown everything.
	auditor bool
	// node is the one at account, and lastRenamed the index at which it got that path, or 0.
	node           tree.Ref
	lastRenamed    uint64
	hasFormerPaths bool
	// looks is how many lines, entries, accounts and changes were looked at.
	looks int
	// entries are consecutive ones before the line entriesBefore, newest first. A search that goes back
	// through all lines reads readAhead more than it needs, because seeking costs more than reading.
	entries       []entry
	entriesBefore command.ID
	readAhead     int
}

func auditSeenBy(v *command.Reading, req *pb.AuditRequest) *auditSeen {
	s := &auditSeen{
		seen: seenBy(v, Accounts), told: namesFor(v), self: partyOf(v, v.Caller.Principal), history: acl.HistoryFor(v),
		all: mayNow(v, command.Read, Accounts), auditor: acl.IsAuditor(v),
	}
	if req.NewestFirst && req.Account == "" && req.Principal == "" {
		s.readAhead = entriesAhead
	}
	if req.Account != "" {
		s.account = auditedPath(req)
		s.node = searchedNode(v, s.account)
		s.hasFormerPaths = len(allPathsOf(v, s.node)) > 1
		s.lastRenamed = s.node.LastRenamed(v)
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
	switch {
	case s.auditor:
		return whole
	case l.ContinuesText() && s.isOwn(l):
		return part
	case l.ContinuesText(): // it does not say which accounts it names
		return nothing
	case l.Command == historyReadCommand && !s.isOwn(l) && !mayNow(s.v, command.Admin, path.Root):
		return nothing
	case !s.isOwn(l) && (!s.seesRequestOf(l) || s.hidesCapSummary(l)):
		return nothing
	case ofRights(l):
		return s.ofRights(l)
	}
	read, about := 0, 0
	if s.all {
		read, about = s.readable(l)
	}
	switch {
	case s.all && read == about && !isCut(l):
		return whole
	case read > 0, s.isOwn(l), s.isSubjectOf(l) && s.history.ReadsAsOf(s.account, l.ID.Index):
		return part
	}
	return nothing
}

// isSubjectOf reports whether the command itself named the path that is asked about. Readers of a node
// that only one of its changes names get no summary, which may describe what they cannot see.
func (s *auditSeen) isSubjectOf(l *audit.Line) bool {
	return s.account != "" && (len(l.Changes) == 0 || slices.Contains(l.Accounts, s.account) || l.Entries > 0 && Accounts.Covers(s.account))
}

// ofRights gives the whole of a line about rights to who may Read all that it is about. Who
// was refused is told no more than that: the rest could tell what there is.
func (s *auditSeen) ofRights(l *audit.Line) sight {
	own := s.isOwn(l)
	may := !isCut(l) && !(own && l.Kind != "")
	if len(l.Accounts) == 0 && !own { // such as a refused change of an invalid path
		may = may && s.history.ReadsAsOf(path.Root, l.ID.Index)
	}
	for i, p := range l.Accounts {
		s.looks++
		ref := tree.Ref{Path: p}
		if i < len(l.AccountIDs) {
			ref.Born = l.AccountIDs[i]
		}
		may = may && s.history.MayAsOf(ref, l.ID.Index, command.Read)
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
		count(s.readsAccount(e.debit))
		count(s.readsAccount(e.credit))
	}
	return read, about
}

func (s *auditSeen) readsAccount(id command.ID) bool {
	if may, ok := s.known[id]; ok {
		return may
	}
	a := accountOf(s.v, id)
	return s.may(&a)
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

const entriesAhead = 128

// entriesOf returns the entries of a line, newest first. They are the last before it.
func (s *auditSeen) entriesOf(l *audit.Line) []entry {
	wanted := int(l.Entries)
	if wanted == 0 {
		return nil
	}
	if s.entriesBefore != l.ID {
		s.looks += wanted
	}
	if s.entriesBefore.Before(l.ID) {
		s.entries = nil
	}
	s.entriesBefore = l.ID
	for len(s.entries) > 0 && l.ID.Before(s.entries[0].id) {
		s.entries = s.entries[1:]
	}
	if len(s.entries) < wanted {
		s.entries = make([]entry, 0, wanted+s.readAhead)
		for e := range entries.Before(s.v, l.ID) {
			if s.entries = append(s.entries, e); len(s.entries) == cap(s.entries) {
				break
			}
		}
	}
	return s.entries[:min(wanted, len(s.entries))]
}

// looksOfRequest is what it counts to find out who may see a request, which can take a trial of its command.
const looksOfRequest = 200

// seesRequestOf reports whether the caller may see the request for approval that a line describes, if
// any. Once a request is approved, its line is that of the command which it ran.
func (s *auditSeen) seesRequestOf(l *audit.Line) bool {
	approves, refused := l.Command == "request.approve", l.Kind != ""
	if !strings.HasPrefix(l.Command, "request.") || approves != refused { // other refusals name no more than an id
		return true
	}
	_, id, named := strings.Cut(l.What, "request ")
	if !named { // such as a change of the policy for requests
		return true
	}
	id, _, _ = strings.Cut(id, " ")
	s.looks += looksOfRequest
	return slices.ContainsFunc(s.v.Hooks, func(h command.Hooks) bool { return h.SeesRequest != nil && h.SeesRequest(s.v, id) })
}

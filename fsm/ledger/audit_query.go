package ledger

import (
	"encoding/hex"
	"iter"
	"math"
	"sort"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxAuditLooks is how many lines, and entries and accounts of them, are looked at for one
// answer.
const maxAuditLooks = 10_000

// goneByPath leads to the accounts that were at a path, in the order in which they
// were opened.
var goneByPath = kv.NewIndex(&Schema, gone, "ledger/account_gone_by_path",
	func(a account, add func(path.Path)) { add(a.path) })

// maySeeAudit: whoever may Read what is asked about. A principal may ask about
// itself, which the query looks at.
func maySeeAudit(_ kv.Reader, req *pb.AuditRequest) ([]command.Need, error) {
	if err := checkAudit(req); err != nil {
		return nil, err
	}
	if req.Principal != "" || req.All && req.Account == "" {
		return []command.Need{{Operation: command.Anyone, Path: path.Root}}, nil
	}
	return needs(command.Read, auditedPath(req)), nil
}

func checkAudit(req *pb.AuditRequest) error {
	if _, err := command.Lines(req.Limit); err != nil {
		return err
	}
	if _, err := path.Parse(req.Account); req.All && req.Account != "" && err != nil {
		return fault.In("account", err)
	}
	if !req.All && req.Account != "" {
		if _, err := accountPath(req.Account); err != nil {
			return fault.In("account", err)
		}
	}
	if req.Principal != string(command.System) {
		if err := checkPrincipal("principal", req.Principal); err != nil {
			return err
		}
	}
	if from, until := req.FromUnixNanos, req.UntilUnixNanos; from < 0 || until < 0 || until != 0 && until <= from {
		return fault.Invalid.New("from %d until %d: it is a time since 1970 and one after it", from, until)
	}
	_, err := parseAuditCursor(req.Cursor)
	return err
}

// auditedPath is what the caller must be allowed to Read.
func auditedPath(req *pb.AuditRequest) path.Path {
	if req.Account == "" {
		return Accounts
	}
	p, _ := path.Parse(req.Account)
	return p
}

// auditedPrincipal is whose commands are asked for.
func auditedPrincipal(req *pb.AuditRequest) path.Path {
	p, _ := path.Parse(req.Principal)
	return p
}

func parseAuditCursor(s string) (command.ID, error) {
	if s == "" {
		return command.ID{}, nil
	}
	return parseCursor(s)
}

// listAudit gives the lines after the cursor that are as is asked.
func listAudit(v *command.Reading, req *pb.AuditRequest) (*pb.AuditResponse, error) {
	// Whose account it was is in the lines of who asks for it, whatever was refused.
	principal := tree.RefTo(v, auditedPrincipal(req))
	if req.Principal != "" && (req.Account != "" || !req.All && principal.Path != v.Caller.Principal) {
		if err := acl.Allow(v, &v.Caller, v.Time, needs(command.Read, auditedPath(req))); err != nil {
			return nil, err
		}
	}
	limit, _ := command.Lines(req.Limit)
	after, _ := parseAuditCursor(req.Cursor)
	if from := beginOf(v, req.FromUnixNanos); after.Index < from.Index {
		after = from
	}
	res := &pb.AuditResponse{}
	if dropped := archivedOf(v); dropped.lines > 0 {
		if after.Index <= dropped.index && req.FromUnixNanos <= dropped.time {
			res.ArchivedUntilUnixNanos = dropped.time
		}
		if dropped.covers(after.Index) { // journal entries up to there have no lines
			after = endOf(dropped.index)
		}
	}
	shown := auditSeenBy(v, req)
	looks, size := 0, 0
	for l := range auditLines(v, req, after) {
		switch {
		case req.UntilUnixNanos != 0 && l.Time >= req.UntilUnixNanos:
			return res, nil
		case len(res.Lines) == limit, looks+shown.looks >= maxAuditLooks, size >= maxAnswerBytes:
			res.Cursor = after.String()
			return res, nil
		}
		looks++
		shown.behind, after = after, l.ID
		if req.Principal != "" && !shown.isBy(&l, principal) {
			continue
		}
		if ofRights(&l) && !req.All {
			continue
		}
		if much := shown.of(&l); much != nothing {
			described := shown.describe(&l, much)
			size += proto.Size(described)
			res.Lines = append(res.Lines, described)
		}
	}
	return res, nil
}

// describe describes a line to the caller, who is shown that much of it.
func (s *auditSeen) describe(l *audit.Line, much sight) *pb.AuditLine {
	told := &pb.AuditLine{
		Index: l.ID.Index, Counter: l.ID.Counter, UnixNanos: l.Time, Principal: s.told.Of(l.Principal),
		Command: l.Command, Refusal: l.Kind, Entries: l.Entries,
	}
	if s.told.Known(l.Principal) { // who chose it
		told.RequestId = l.Request
	}
	known := s.told.Known(l.Principal)
	for _, a := range l.Actors {
		told.Actors = append(told.Actors, s.told.Of(a))
		known = known && s.told.Known(a)
	}
	switch own := s.isOwn(l); {
	case own:
		told.What = l.What // in the words of the caller
	case much == whole || !ofSeveral(l):
		told.What = s.told.In(l.What)
		known = known && told.What == l.What
	}
	if much != whole { // the rest may name accounts of others
		return told
	}
	message := &fault.Fault{Kind: fault.Kind(l.Kind), Message: l.Message}
	told.Message, told.Details = s.told.In(l.Message), s.told.In(l.Details)
	if s.isOwn(l) {
		told.Message, told.Details = s.told.Refusal(message).Message, l.Details
	}
	for _, p := range l.Accounts {
		told.Accounts = append(told.Accounts, string(p))
	}
	if !known || told.Message != l.Message || told.Details != l.Details {
		told.Details = withoutTexts(told.Details)
		return told
	}
	// Hashes tell of what they are of, by trial.
	told.EntriesHash, told.Hash = hex.EncodeToString([]byte(l.Digest)), hex.EncodeToString([]byte(l.Hash))
	return told
}

// auditLines gives the lines after the id that the narrowest part of the request
// is about: its account, or else its principal. The rest of it is for the caller to
// look at.
func auditLines(r kv.Reader, req *pb.AuditRequest, after command.ID) iter.Seq[audit.Line] {
	switch {
	case req.Account != "":
		return auditOfAccount(r, auditedPath(req), after)
	case req.Principal != "":
		return auditOfPaths(r, tree.RefTo(r, auditedPrincipal(req)).Paths(r), after)
	}
	return auditsBehind(r, after)
}

// auditOfPaths returns the lines that were written under any of the paths, in order.
func auditOfPaths(r kv.Reader, principals []path.Path, after command.ID) iter.Seq[audit.Line] {
	if len(principals) == 1 {
		return audit.ByPrincipal.Scan(r, principals[0], after, false)
	}
	return func(yield func(audit.Line) bool) {
		for {
			var next *audit.Line
			for _, p := range principals {
				if l, ok := first(audit.ByPrincipal.Scan(r, p, after, false)); ok && (next == nil || l.ID.Before(next.ID)) {
					next = &l
				}
			}
			if next == nil || !yield(*next) {
				return
			}
			after = next.ID
		}
	}
}

func auditsBehind(r kv.Reader, after command.ID) iter.Seq[audit.Line] {
	return func(yield func(audit.Line) bool) {
		for l := range audit.Lines.From(r, after) {
			if l.ID != after && !yield(l) {
				return
			}
		}
	}
}

// auditOfAccount gives the lines that name the account, and those of the commands
// that made entries of it.
func auditOfAccount(r kv.Reader, at path.Path, after command.ID) iter.Seq[audit.Line] {
	return func(yield func(audit.Line) bool) {
		for {
			named, ok := first(audit.ByAccount.Scan(r, at, after, false))
			if e, moved := firstEntryAt(r, at, after); moved {
				line, found := first(auditsBehind(r, e.id)) // a command's line comes after its entries
				if found && (!ok || line.ID.Before(named.ID)) {
					named, ok = line, true
				}
			}
			if !ok || !yield(named) {
				return
			}
			after = named.ID
		}
	}
}

// firstEntryAt gives the first entry after the id of an account that is or was at
// the path. One came after the other, so the accounts are in the order of their
// entries.
func firstEntryAt(r kv.Reader, at path.Path, after command.ID) (entry, bool) {
	last, was := first(goneByPath.Scan(r, at, after, true))
	if was {
		if e, ok := first(entriesByAccount.Scan(r, last.id, after, false)); ok {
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

func first[V any](all iter.Seq[V]) (v V, ok bool) {
	for v := range all {
		return v, true
	}
	return v, false
}

// beginOf gives an id that is before all lines of the time and later, and after
// all that are earlier.
func beginOf(v *command.Reading, nanos int64) command.ID {
	if nanos <= 0 {
		return command.ID{}
	}
	// Log time is that of the entry of the log and never runs back.
	index := sort.Search(int(min(v.Index, math.MaxInt-1))+1, func(i int) bool {
		l, ok := first(audit.Lines.From(v, command.ID{Index: uint64(i)}))
		return !ok || l.Time >= nanos
	})
	if index == 0 {
		return command.ID{}
	}
	return endOf(uint64(index) - 1)
}

package ledger

import (
	"cmp"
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

// maySeeAudit: whoever may Read what is asked about. There are other ways, such as asking
// about oneself, which mayAuditPath checks.
func maySeeAudit(_ kv.Reader, req *pb.AuditRequest) ([]command.Need, error) {
	if err := checkAudit(req); err != nil {
		return nil, err
	}
	if req.Principal != "" || req.All {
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
	if len(req.Text) > maxSearchText {
		return fault.Invalid.New("the text to search for has %d bytes: at most %d are allowed", len(req.Text), maxSearchText)
	}
	if req.Follow && (req.NewestFirst || req.UntilUnixNanos != 0) {
		return fault.Invalid.New("follow cannot be combined with newest_first or an end time")
	}
	if req.Erasures && !proto.Equal(req, &pb.AuditRequest{Erasures: true, Cursor: req.Cursor, Limit: req.Limit}) {
		return fault.Invalid.New("erasures can only be combined with cursor and limit")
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

// mayAuditPath checks what the rule leaves open. Whose account it was is in the lines of who asks
// for it, whatever was refused.
func mayAuditPath(v *command.Reading, req *pb.AuditRequest) error {
	at := auditedPath(req)
	switch {
	case req.All && (req.Account == "" || acl.IsAuditor(v)): // an auditor may also ask about what was removed
		return nil
	case req.All && acl.MayOne(v, &v.Caller, v.Time, command.Admin, command.Audit)(at):
		return nil
	case req.Account == "" && (req.Principal == "" || auditedPrincipal(req) == v.Caller.Principal):
		return nil
	}
	return acl.Allow(v, &v.Caller, v.Time, needs(command.Read, at))
}

// auditStart returns the id after which a search begins, or before which if the newest line is first.
func auditStart(v *command.Reading, req *pb.AuditRequest) command.ID {
	start, _ := parseAuditCursor(req.Cursor)
	if !req.NewestFirst {
		if from := beginOf(v, req.FromUnixNanos); start.Index < from.Index {
			return from
		}
		return start
	}
	end := endOf(v.Index)
	if req.UntilUnixNanos != 0 {
		end = beginOf(v, req.UntilUnixNanos)
	}
	if req.Cursor == "" || end.Before(start) {
		return end
	}
	return start
}

// listAudit gives the lines after the cursor that are as is asked.
func listAudit(v *command.Reading, req *pb.AuditRequest) (*pb.AuditResponse, error) {
	if err := mayAuditPath(v, req); err != nil {
		return nil, err
	}
	start := auditStart(v, req)
	page := auditPage
	if getsProofs(v, req) {
		page = provenPage
	}
	res := page(v, req, start)
	dropped := archivedOf(v)
	reaches := start.Before(endOf(dropped.index))
	if req.NewestFirst {
		reaches = res.Cursor == ""
	}
	if dropped.lines > 0 && reaches && req.FromUnixNanos <= dropped.time {
		res.ArchivedUntilUnixNanos = dropped.time
	}
	res.DroppedFromUnixNanos, res.DroppedUntilUnixNanos = audit.DroppedDuring(v, req.FromUnixNanos, req.UntilUnixNanos)
	if req.Follow {
		end := endOf(v.Index)
		if end.Before(start) { // the cursor is from a node that is further ahead
			end = start
		}
		res.ResumeCursor = cmp.Or(res.Cursor, end.String())
	}
	return res, nil
}

func auditPage(v *command.Reading, req *pb.AuditRequest, position command.ID) *pb.AuditResponse {
	limit, _ := command.Lines(req.Limit)
	principal := searchedNode(v, auditedPrincipal(req))
	res, shown := &pb.AuditResponse{Searched: isSearch(req)}, auditSeenBy(v, req)
	search := newAuditSearch(req, shown)
	if req.WithChain {
		res.Chain = &pb.AuditChain{Auditor: shown.auditor}
	}
	size := 0
	for l := range auditLines(v, req, position) {
		switch {
		case req.UntilUnixNanos != 0 && l.Time >= req.UntilUnixNanos, req.NewestFirst && l.Time < req.FromUnixNanos:
			return res
		case len(res.Lines) == limit, search.isExhausted(shown.looks), size >= maxAnswerBytes:
			res.Cursor = position.String()
			return res
		}
		shown.looks++
		previous := position
		position = l.ID
		if !search.examine(&l) {
			continue
		}
		if req.Principal != "" && !shown.isBy(&l, principal) || ofRights(&l) && !req.All || !shown.isAsked(&l) {
			continue
		}
		if described := shown.show(&l); described != nil && search.matches(described) {
			if size += proto.Size(described); size > maxAnswerBytes && len(res.Lines) > 0 {
				res.Cursor = previous.String()
				return res
			}
			res.Lines = append(res.Lines, described)
		}
	}
	return res
}

// describe describes a line to the caller, who is shown that much of it.
func (s *auditSeen) describe(l *audit.Line, much sight) *pb.AuditLine {
	told := &pb.AuditLine{
		Index: l.ID.Index, Counter: l.ID.Counter, UnixNanos: l.Time, Principal: s.told.Of(l.Principal),
		Command: l.Command, Refusal: l.Kind, Entries: l.Entries, Part: l.Part,
	}
	if s.told.Known(l.Principal) { // who chose it
		told.RequestId = l.Request
	}
	known := s.told.Known(l.Principal)
	for _, a := range l.Actors {
		told.Actors = append(told.Actors, s.told.Of(a))
		known = known && s.told.Known(a)
	}
	s.addPresentNames(told, l)
	if l.IsSalted() && s.auditor {
		told.Number, told.PrincipalId, told.ActorIds = l.Number, l.Born, l.ActorIDs
	}
	if s.auditor || s.isOwn(l) {
		told.Credential = l.Credential
	}
	switch own := s.isOwn(l); {
	case own:
		told.What = l.What // in the words of the caller
	case much == whole:
		told.What = s.told.In(l.What)
		known = known && told.What == l.What
	case !ofSeveral(l): // a long summary goes on to list steps, which may be those of others
		told.What = s.told.In(audit.Clip(l.What, audit.MaxText))
	}
	if much != whole { // the rest may name accounts of others
		return told
	}
	l = s.withEntries(l)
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

package history

import (
	"math"
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/acl/past"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A question is a query about permissions at a past instant or in a past period. This file has the code that all
// questions share: authorizing and auditing them, checking that the history covers the period, and hiding names
// from the caller. Paths can be reused, so nodes are identified by NodeID, their unique id.

// RecordRead authorizes and audits a question. A node answers one only after this has succeeded.
var RecordRead = command.Since(format, command.Audited(
	command.Define(&Commands, "history.record_read", mayRecordRead, recordRead), noteRead))

func mayRecordRead(r kv.Reader, req *statev1.RecordHistoryReadRequest) ([]command.Need, error) {
	if !slices.ContainsFunc(Commands.Queries, func(d *command.Definition) bool { return d.Name == req.Query }) {
		return nil, fault.Invalid.New("%s is not a history query", fault.Quote(req.Query))
	}
	if _, err := path.Parse(req.Path); err != nil {
		return nil, err
	}
	if req.Principal != "" {
		if _, err := acl.ParseHolder(req.Principal); err != nil {
			return nil, err
		}
	}
	if req.Operation != "" {
		if _, err := command.ParseOperation(req.Operation); err != nil {
			return nil, err
		}
	}
	if err := checkPeriod(req.FromUnixNanos, req.UntilUnixNanos); err != nil {
		return nil, err
	}
	return command.Public(r, req)
}

func recordRead(tx *command.Tx, req *statev1.RecordHistoryReadRequest) (*statev1.RecordHistoryReadResponse, error) {
	p, _ := path.Parse(req.Path)
	if _, err := authorize(tx, &tx.Caller, tx.Time, p); err != nil {
		return nil, err
	}
	_, err := resolvePeriod(tx, tx.Time, req.FromUnixNanos, req.UntilUnixNanos)
	return &statev1.RecordHistoryReadResponse{}, err
}

func noteRead(req *statev1.RecordHistoryReadRequest) *command.Note {
	note := command.NoteOn("read the history of", req.Path)
	words := []string{strings.ReplaceAll(strings.TrimPrefix(req.Query, "history."), "_", "-")}
	if req.Operation != "" {
		words = append(words, req.Operation)
	}
	if req.Principal != "" {
		words = append(words, "for", req.Principal)
	}
	switch {
	case req.UntilUnixNanos == math.MaxInt64:
		words = append(words, "since", calendar.Format(req.FromUnixNanos))
	case req.UntilUnixNanos > 0 && req.FromUnixNanos > 0:
		words = append(words, "from", calendar.Format(req.FromUnixNanos), "until", calendar.Format(req.UntilUnixNanos))
	case req.FromUnixNanos > 0:
		words = append(words, "at", calendar.Format(req.FromUnixNanos))
	}
	note.Details = strings.Join(words, " ")
	return note
}

// authorize requires Audit on the root or on the path. seesAll reports whether the caller has Audit on the root.
func authorize(r kv.Reader, caller *command.Caller, now int64, p path.Path) (seesAll bool, err error) {
	if acl.MayOne(r, caller, now, command.Audit)(path.Root) {
		return true, nil
	}
	return false, acl.Allow(r, caller, now, []command.Need{{Operation: command.Audit, Path: p}})
}

// period is a time that the history covers. until is excluded, and 0 for an instant.
type period struct {
	from, until int64
	// earliest is where the history starts.
	earliest int64
}

func checkPeriod(from, until int64) error {
	switch {
	case from < 0 || until < 0:
		return fault.Invalid.New("times are in nanoseconds since 1970, and cannot be negative")
	case until != 0 && from == 0:
		return fault.Invalid.New("a start time is required when an end time is given")
	case until != 0 && until <= from:
		return fault.Invalid.New("the period must end after its start, %s", calendar.Format(from))
	}
	return nil
}

// resolvePeriod validates the requested times, and limits the end to the present. A from of 0 means now. It refuses
// a period that starts in the future or before the history, or that overlaps a gap in the history.
func resolvePeriod(r kv.Reader, now, from, until int64) (period, error) {
	if err := checkPeriod(from, until); err != nil {
		return period{}, err
	}
	h, ok := heads.Get(r, theHead)
	if !ok {
		return period{}, errNoHistory()
	}
	p := period{from: from, until: min(until, now+1), earliest: h.earliest(now)}
	if from == 0 {
		p.from = now
	}
	// If the history starts with an empty cluster, accept a period that begins less than a day earlier, so that one
	// can ask about the whole first day. Nothing existed before the start.
	if h.fromEmpty && p.earliest == h.start && h.start-calendar.Day < p.from && p.from < h.start && h.start < p.until {
		p.from = h.start
	}
	switch {
	case p.from > now:
		return p, fault.Conflict.New("%s is in the future: the cluster's time is %s", calendar.Format(p.from), calendar.Format(now))
	case p.from < h.start && h.start >= p.earliest:
		return p, errTooEarly(p, fault.Phrasef("the history of permissions starts"))
	case p.from < p.earliest:
		return p, errTooEarly(p, fault.Phrasef("the retained history of permissions starts"))
	}
	for _, g := range h.gaps {
		if p.from < g.until && g.from <= p.lastTime() {
			return p, fault.Conflict.New("permissions from %s until %s are unknown, because the cluster was rebuilt from a backup: ask about a time before or after that",
				calendar.Format(g.from), calendar.Format(roundUp(g.until)))
		}
	}
	return p, nil
}

func errTooEarly(p period, reason fault.Phrase) error {
	start := calendar.Format(roundUp(p.earliest))
	return fault.Conflict.New("%s is too early: %s at %s", calendar.Format(p.from), reason, start).With("start", start)
}

// roundUp returns the next whole second, so that a time in a message is one that can be asked about.
func roundUp(nanos int64) int64 {
	return (nanos + calendar.Second - 1) / calendar.Second * calendar.Second
}

// lastTime returns the last log time in the period.
func (p period) lastTime() int64 { return max(p.from, p.until-1) }

func (p period) describe() *pb.HistoryPeriod {
	return &pb.HistoryPeriod{FromUnixNanos: p.from, UntilUnixNanos: p.until}
}

// question is an authorized look at a period of the past.
type question struct {
	present *command.ReadView
	period
	past  *kv.Past
	first kv.Moment
	// authors is the whole history, in which authorAt looks up paths.
	authors *kv.Past

	// seesAll is set for a caller with Audit on the root.
	seesAll  bool
	mayAudit func(path.Path) bool
	names    *acl.Names
	// incomplete is set once something was hidden from the caller.
	incomplete bool
}

// newQuestion authorizes a question about a path.
func newQuestion(v *command.ReadView, about path.Path, asked *pb.HistoryPeriod) (*question, error) {
	seesAll, err := authorize(v, &v.Caller, v.Time, about)
	if err != nil {
		return nil, err
	}
	p, err := resolvePeriod(v, v.Time, asked.GetFromUnixNanos(), asked.GetUntilUnixNanos())
	if err != nil {
		return nil, err
	}
	q := &question{
		present: v, period: p, seesAll: seesAll,
		mayAudit: acl.MayOne(v, &v.Caller, v.Time, command.Audit), names: acl.NamesFor(v, &v.Caller, v.Time),
	}
	q.startAt(kv.EndOf(p.from))
	return q, nil
}

func (q *question) startAt(first kv.Moment) {
	q.first, q.past = first, q.present.Past(first, kv.EndOf(q.lastTime()))
}

// findAudited returns the node that was at a path, or nil if there was none or the caller may not audit
// it. Permissions on a node never reveal the history of an earlier one with its path.
func (q *question) findAudited(then kv.Reader, p path.Path) *tree.Node {
	n := tree.Find(then, p)
	if n == nil || q.seesAll {
		return n
	}
	if today := (tree.Ref{Path: p, NodeID: n.NodeID}).Find(q.present); today != nil && q.mayAudit(today.Path) {
		return n
	}
	q.incomplete = true
	return nil
}

// knows reports whether the caller may see the name of a past node.
func (q *question) knows(ref tree.Ref) bool {
	if q.seesAll {
		return true
	}
	// If the node still exists, its present permissions decide. If it was removed and another node has its path, it
	// stays hidden, because permissions on the new node say nothing about the old one.
	if today := ref.Find(q.present); today != nil {
		return q.names.Known(today.Path)
	}
	return tree.Find(q.present, ref.Path) == nil && q.names.Known(ref.Path)
}

// nameOf returns a path, or what stands for it if it is hidden from the caller.
func (q *question) nameOf(p path.Path) string {
	if q.seesAll {
		return string(p)
	}
	return q.names.Of(p)
}

// nameNow returns the present name of a principal as the caller may see it, or "" if that equals the stored path.
func (q *question) nameNow(person tree.Ref) string {
	if q.seesAll {
		return past.Now(q.present, past.AllNames(q.present), person)
	}
	return past.Now(q.present, q.names, person)
}

// errNeverThere is for a path that had no node in the period.
func (q *question) errNeverThere(p path.Path) error {
	when := "at " + calendar.Format(q.from)
	if q.until != 0 {
		when = "from " + calendar.Format(q.from) + " until " + calendar.Format(q.until)
	}
	if others := q.otherPaths(p); len(others) > 0 {
		when += ": its path was " + strings.Join(others, ", ")
	} else if mayBeFile(p) {
		return fault.NotFound.New(`no drive existed at %s %s: if the path is a file or folder, run "acquired acl who-can" on its drive instead`, p, when).With("path", string(p))
	}
	return fault.NotFound.New("%s did not exist %s", p, when).With("path", string(p))
}

// mayBeFile reports whether a path is deep enough to be a file or folder inside a drive. Those have no nodes.
func mayBeFile(p path.Path) bool { return p.Under(tree.Drives) && p.Depth() > 3 }

// otherPaths returns the other paths that the nodes at a path, today's included, had in the period.
func (q *question) otherPaths(p path.Path) (others []string) {
	refs := []tree.Ref{tree.RefTo(q.present, p)}
	for _, s := range walk(q, func(v *kv.PastView, _ int64) *tree.Node { return q.findAudited(v, p) }) {
		if s.value != nil {
			refs = append(refs, tree.Ref{Path: p, NodeID: s.value.NodeID})
		}
	}
	ever := q.past.Ever()
	for _, ref := range slices.Compact(refs) {
		for _, other := range slices.Concat(ref.Paths(q.present), ref.Paths(ever)) {
			if other == p || slices.Contains(others, q.nameOf(other)) {
				continue
			}
			wasThere := walk(q, func(v *kv.PastView, _ int64) bool { return tree.RefTo(v, other).NodeID == ref.NodeID })
			if slices.ContainsFunc(wasThere, func(s segment[bool]) bool { return s.value }) {
				others = append(others, q.nameOf(other))
			}
		}
	}
	return others
}

// parseHolder parses the principal, or the directory of principals, of a request. Empty is the caller.
func parseHolder(v *command.ReadView, name string) (path.Path, error) {
	if name == "" {
		return v.Caller.Principal, nil
	}
	return acl.ParseHolder(name)
}

// describeAccess says what has become of a principal of the past.
func (q *question) describeAccess(who tree.Ref, span *pb.HistorySpan) *pb.PastAccess {
	access := &pb.PastAccess{Principal: string(who.Path), Span: span}
	switch today := past.Find(q.present, who); {
	case today == nil:
		access.Removed = true
	case today.Path != who.Path:
		access.RenamedTo = string(today.Path)
	}
	return access
}

// findPrincipal returns the principal that was at a path, or nil.
func findPrincipal(then kv.Reader, p path.Path) *tree.Node {
	if n := tree.Find(then, p); identity.IsPrincipal(n) {
		return n
	}
	return nil
}

package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
)

// This file answers access reviews. Access comes from clauses, which require roles for an operation on a node, and
// from grants, which give an operation directly. For each place with such rules, the review finds the candidate
// principals, and computes their access as segments: parts of the period in which it stayed the same. A review of
// an instant (until is 0) lists the access, and a review of a period lists the differences between segments.

// Review lists who had which access at and below a path, or what was gained and lost in a period.
var Review = command.DefineQuery(&Commands, "history.review", command.Public[*pb.AccessReviewRequest], answerReview)

// childrenSuffix marks the rows about the children of a node.
const childrenSuffix = "/*"

// place is what a group of rows is about: a node, or its children that have no clauses.
type place struct {
	path     path.Path
	children bool
}

func (p place) String() string {
	if p.children {
		return strings.TrimSuffix(string(p.path), "/") + childrenSuffix
	}
	return string(p.path)
}

// rules are the roles that a place required for each operation at some time. They are zero while there was nothing
// to review.
type rules struct {
	// project is the place's path if the place is a project.
	project  path.Path
	required [command.OperationCount]*acl.Requirement
}

// operationSet has a bit for each operation. Bit 0 stands for holding a role of the project.
type operationSet uint32

const (
	inProject operationSet = 1
	viewOnly  operationSet = 1 << command.View
)

func (s operationSet) names() (names []string) {
	for _, o := range command.Operations() {
		if s&(1<<o) != 0 {
			names = append(names, o.String())
		}
	}
	return names
}

// reason is where some access came from. The zero value stands for clauses that allow everyone.
type reason struct {
	role path.Path
	// grantAt is the path of a grant, or empty for clauses.
	grantAt, grantTo string
	grantEnd         int64
}

func compareReasons(a, b reason) int {
	return cmp.Or(cmp.Compare(a.role, b.role), cmp.Compare(a.grantAt, b.grantAt), cmp.Compare(a.grantTo, b.grantTo), cmp.Compare(a.grantEnd, b.grantEnd))
}

// access is what a principal had at a place at some time.
type access struct {
	person
	// reasons are sorted.
	reasons []reason
	gives   map[reason]operationSet
}

func (a *access) add(why reason, operations operationSet) {
	if a.gives == nil {
		a.gives = make(map[reason]operationSet)
	}
	if i, found := slices.BinarySearchFunc(a.reasons, why, compareReasons); !found {
		a.reasons = slices.Insert(a.reasons, i, why)
	}
	a.gives[why] |= operations
}

// review is an AccessReviewRequest that is being answered.
type review struct {
	*question
	top  path.Path
	page *page
	res  *pb.AccessReviewResponse
}

func answerReview(v *command.ReadView, req *pb.AccessReviewRequest) (res *pb.AccessReviewResponse, err error) {
	r := &review{res: new(pb.AccessReviewResponse)}
	if r.top, err = path.Parse(req.Path); err != nil {
		return nil, err
	}
	start, err := parseReviewCursor(req.Cursor)
	if err != nil {
		return nil, err
	}
	if r.page, err = newPage(v, req.Limit); err != nil {
		return nil, err
	}
	if r.question, err = newQuestion(v, r.top, req.Period); err != nil {
		return nil, err
	}
	if r.until != 0 && r.isKnownJustBefore() {
		r.startAt(kv.EndOf(r.from - 1)) // a grant that expires at midnight is a change of the day that starts then
	}
	if _, err := r.auditedNodes(r.top); err != nil {
		return nil, err
	}
	if start.delegated.path == "" {
		r.addPlaces(start.place, start.after)
	}
	if r.res.Cursor == "" {
		r.addDelegated(start.delegated)
	}
	r.res.Period, r.res.Incomplete = r.describe(), r.incomplete
	return r.res, nil
}

// reviewCursor is the place to continue at, with the last principal that is done there. Once all places
// are done, it is a position among the delegated access.
type reviewCursor struct {
	place     string
	after     path.Path
	delegated delegatedPosition
}

func parseReviewCursor(cursor string) (c reviewCursor, err error) {
	if strings.HasPrefix(cursor, delegatedCursor) {
		c.delegated, err = parseDelegatedPosition(cursor)
		return c, err
	}
	place, principal, hasBoth := strings.Cut(cursor, " ")
	after, err := parseCursor(principal)
	if err != nil || cursor != "" && !hasBoth {
		return c, command.BadCursor(cursor)
	}
	return reviewCursor{place: place, after: after}, nil
}

// addPlaces adds the access that roles give, until the page is full.
func (r *review) addPlaces(first string, after path.Path) {
	for _, at := range r.places() {
		if at.String() < first {
			continue
		}
		if at.String() > first {
			after = ""
		}
		if r.addPlace(at, after); r.res.Cursor != "" {
			return
		}
	}
}

func (r *review) isKnownJustBefore() bool {
	p, err := resolvePeriod(r.present, r.present.Time, r.from-1, 0)
	return err == nil && p.from == r.from-1
}

// places returns the reviewed path and those below it that had rules, in order.
func (r *review) places() []place {
	all := []place{{r.top, false}, {r.top, true}}
	for p := range tree.ClausesBelow(r.past.Ever(), r.top) {
		if tree.HasClausesOf(p) == p {
			all = append(all, place{p, false}, place{p, true})
		}
	}
	for _, t := range grants.Tables {
		for p := range t.PathsBelow(r.past.Ever(), r.top) {
			all = append(all, place{p, false})
		}
	}
	slices.SortFunc(all, func(a, b place) int { return strings.Compare(a.String(), b.String()) })
	return slices.Compact(all)
}

// listedAt returns the operations for which a place needs its own rows, because at some time the rows of another
// place did not cover them. These operations are listed for the whole period. Otherwise the removal of a clause,
// which widens access, would look like a loss of access.
func (r *review) listedAt(at place) (listed operationSet) {
	var own, local operationSet
	walk(r.question, func(v *kv.PastView, now int64) struct{} {
		for _, c := range tree.Clauses(v, at.path) {
			if c.InForce(now) {
				own |= 1 << c.Operation
			}
			if c.InForce(now) && c.Local {
				local |= 1 << c.Operation
			}
		}
		return struct{}{}
	})
	listed = own
	if at.path == r.top || own&viewOnly != 0 { // every operation requires View
		listed = ^operationSet(0)
	}
	// Children differ from their parent only through local clauses, which they do not inherit.
	if at.children && local&viewOnly == 0 {
		listed &= local
	}
	return listed &^ viewOnly
}

// rulesAt returns the requirements of a place for some operations.
func (r *review) rulesAt(v *kv.PastView, now int64, at place, listed operationSet) (found rules) {
	n := r.findAudited(v, at.path)
	if n == nil || at.children && n.Kind == tree.Leaf {
		return found
	}
	if tree.IsProject(at.path) && !at.children {
		found.project = at.path
	}
	for _, o := range command.Operations() {
		if listed&(1<<o) != 0 {
			found.required[o] = acl.RequirementOf(v, now, at.path, at.children, o)
		}
	}
	return found
}

// accessOf attributes each allowed operation to the roles that the lowest clause for it names.
func accessOf(at rules, h holding) (a access) {
	if h.nodeID == 0 {
		return a
	}
	a.person = h.person
	if at.project != "" {
		for _, role := range rolesIn(h.roles, at.project) {
			a.add(reason{role: role}, inProject)
		}
	}
	for o, required := range at.required {
		if !required.MetBy(h.closure) {
			continue
		}
		if len(required.Deciding) == 0 {
			a.add(reason{}, 1<<o)
		}
		for _, set := range required.Deciding {
			for _, role := range set {
				if _, held := slices.BinarySearch(h.roles, role); held {
					a.add(reason{role: role}, 1<<o)
				}
			}
		}
	}
	return a
}

// addPlace adds the rows of one place for the principals after a cursor, until the page is full.
func (r *review) addPlace(at place, after path.Path) {
	listed := r.listedAt(at) | r.listedForRules(grants.Denials, at)
	allRules := walk(r.question, func(v *kv.PastView, now int64) rules { return r.rulesAt(v, now, at, listed) })
	candidates := r.newCandidates()
	isProject := false
	for _, s := range allRules {
		isProject = isProject || s.value.project != ""
		for _, required := range s.value.required {
			candidates.addRequirement(required)
		}
	}
	if isProject {
		candidates.addProjectRoles(at.path)
	}
	// Grants only add access. So where they are the only rules of a place, it lists just their subjects.
	given := grants.Grants.At(candidates.ever, at.path)
	if listed != 0 {
		given = grants.Grants.Above(candidates.ever, at.path)
	}
	listed |= r.listedForRules(grants.Grants, at)
	if listed != 0 {
		r.addGrantees(candidates, slices.Collect(given))
	}
	// If grants or denials applied, each candidate needs the full permission check. Otherwise comparing roles is
	// enough.
	isExact := r.hadPermissions(at.path)
	for p := range candidates.after(path.Root, after) {
		if r.isSafeCursor(after) && !r.page.hasRoom() {
			r.res.Cursor = fmt.Sprintf("%s %s", at, after)
			return
		}
		var segments []segment[access]
		if isExact {
			segments = r.exactAccess(at, listed, p)
		} else {
			segments = overlap(r.question, allRules, r.holdings(p, true), accessOf)
		}
		r.addAccess(segments, func(i int, why reason, operations operationSet) *pb.AccessReviewRow {
			s, role := &segments[i], why.role
			row := r.newRow(at.String(), p, s.value.person, operations)
			if row != nil && role != "" {
				row.Role, row.Grant = r.nameOf(role), r.grantOf(p, role, s.from)
				row.SinceUnixNanos = r.heldSince(tree.Ref{Path: p, NodeID: s.value.nodeID}, row.Grant, s.from)
				r.limitToAccount(row.Grant, p, s.from)
			}
			if row != nil && why.grantAt != "" {
				r.describeGrant(row, why, s.from)
			}
			return row
		})
		after = p
	}
}

// limitToAccount makes a grant expire no later than the principal's account, as that stood at a moment.
func (r *review) limitToAccount(grant *pb.RoleGrant, principal path.Path, at kv.Moment) {
	limitEnd(grant, identity.EndOf(r.past.At(at), principal))
}

// limitEnd makes a grant end no later than end, where 0 is never.
func limitEnd(grant *pb.RoleGrant, end int64) {
	if end != 0 && (grant.EndUnixNanos == 0 || end < grant.EndUnixNanos) {
		grant.EndUnixNanos = end
	}
}

// addAccess adds the rows for one principal: its access at an instant, or the changes of its access in a period.
// describe returns the row for one reason in segments[i], or nil to leave the row out.
func (r *review) addAccess(segments []segment[access], describe func(i int, why reason, operations operationSet) *pb.AccessReviewRow) {
	add := func(change string, cause kv.Moment, i int, why reason, operations operationSet) {
		if operations == 0 {
			return
		}
		if row := describe(i, why, operations); row != nil {
			r.addRow(row, change, cause)
		}
	}
	if r.until == 0 {
		for _, why := range segments[0].value.reasons {
			add("", kv.Moment{}, 0, why, segments[0].value.gives[why])
		}
	}
	for i := 1; i < len(segments); i++ {
		before, after, cause := &segments[i-1].value, &segments[i].value, segments[i].from
		// kept returns the operations that the same principal had for a reason both before and after the change.
		kept := func(why reason) operationSet {
			if before.nodeID != after.nodeID {
				return 0
			}
			return before.gives[why] & after.gives[why]
		}
		for _, why := range before.reasons {
			add("lost", cause, i-1, why, before.gives[why]&^kept(why))
		}
		for _, why := range after.reasons {
			add("gained", cause, i, why, after.gives[why]&^kept(why))
			switch {
			case after.disabled && !before.disabled:
				add("disabled", cause, i, why, kept(why))
			case before.disabled && !after.disabled:
				add("enabled", cause, i, why, kept(why))
			}
		}
	}
}

// newRow returns nil if the principal is hidden. A link has no principal.
func (r *review) newRow(at string, principal path.Path, who person, operations operationSet) *pb.AccessReviewRow {
	row := &pb.AccessReviewRow{Path: at, Principal: string(principal), Operations: operations.names(), Disabled: who.disabled}
	if who.nodeID == 0 { // a link, or a key of an operator, who needs no node
		row.Principal = r.nameOf(principal)
		return row
	}
	ref := tree.Ref{Path: principal, NodeID: who.nodeID}
	if !r.shows(ref) {
		return nil
	}
	today := r.describeAccess(ref, nil)
	row.RenamedTo, row.Removed = today.RenamedTo, today.Removed
	row.LastLoginUnixNanos = identity.LastLogin(r.present, who.nodeID)
	return row
}

// addRow adds a row to the page. In the review of an instant, change is empty.
func (r *review) addRow(row *pb.AccessReviewRow, change string, cause kv.Moment) {
	if change != "" {
		row.Change, row.Cause = change, r.originAt(cause)
	}
	r.res.Rows = append(r.res.Rows, row)
	r.page.add(proto.Size(row))
}

// heldSince returns since when a principal has held a role, or 0 if since before the history.
func (r *review) heldSince(who tree.Ref, grant *pb.RoleGrant, at kv.Moment) int64 {
	since := grant.Granted.UnixNanos
	if grant.Granted.BeforeHistory {
		since = 0
	}
	if grant.AppliedTo != string(who.Path) { // the principal may be younger than the grant on its directory
		since = max(since, r.createdAt(who.Path, at))
	}
	if grant.StartUnixNanos > max(since, r.earliest) {
		return grant.StartUnixNanos
	}
	return since
}

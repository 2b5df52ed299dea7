package history

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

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

// rules are what a place required at some time. They are zero while there was nothing to review.
type rules struct {
	// project is set if the place is one.
	project  path.Path
	required [command.OperationCount]*acl.Requirement
}

// operationSet has a bit for each operation. Bit 0 stands for holding a role of the project.
type operationSet uint32

const inProject operationSet = 1

func (s operationSet) names() (names []string) {
	for _, o := range command.Operations() {
		if s&(1<<o) != 0 {
			names = append(names, o.String())
		}
	}
	return names
}

// access is what a principal had at a place at some time.
type access struct {
	person
	// roles are sorted. The empty role stands for clauses that allow everyone.
	roles []path.Path
	gives map[path.Path]operationSet
}

func (a *access) add(role path.Path, operations operationSet) {
	if a.gives == nil {
		a.gives = make(map[path.Path]operationSet)
	}
	if i, found := slices.BinarySearch(a.roles, role); !found {
		a.roles = slices.Insert(a.roles, i, role)
	}
	a.gives[role] |= operations
}

// review is an AccessReviewRequest that is being answered.
type review struct {
	*question
	top  path.Path
	page *page
	res  *pb.AccessReviewResponse
}

func answerReview(v *command.Reading, req *pb.AccessReviewRequest) (res *pb.AccessReviewResponse, err error) {
	r := &review{res: new(pb.AccessReviewResponse)}
	if r.top, err = path.Parse(req.Path); err != nil {
		return nil, err
	}
	// A cursor is the place to continue at, and the last principal that is done there.
	firstPlace, principal, hasBoth := strings.Cut(req.Cursor, " ")
	after, err := parseCursor(principal)
	if err != nil || req.Cursor != "" && !hasBoth {
		return nil, command.BadCursor(req.Cursor)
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
	for _, at := range r.places() {
		if at.String() < firstPlace {
			continue
		}
		if at.String() > firstPlace {
			after = ""
		}
		if r.addPlace(at, after); r.res.Cursor != "" {
			break
		}
	}
	r.res.Period, r.res.Incomplete = r.describe(), r.incomplete
	return r.res, nil
}

func (r *review) isKnownJustBefore() bool {
	p, err := resolvePeriod(r.present, r.present.Time, r.from-1, 0)
	return err == nil && p.from == r.from-1
}

// places returns the reviewed path and those below it that had clauses, in order.
func (r *review) places() []place {
	all := []place{{r.top, false}, {r.top, true}}
	for p := range tree.ClausesBelow(r.past.Ever(), r.top) {
		if tree.HasClausesOf(p) == p {
			all = append(all, place{p, false}, place{p, true})
		}
	}
	slices.SortFunc(all, func(a, b place) int { return strings.Compare(a.String(), b.String()) })
	return slices.Compact(all)
}

// listedAt returns the operations that a place has rows for: those that the rows of another place did not
// cover at some time. They are listed for the whole period, because removing a clause gives access
// rather than ends it.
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
	const view = operationSet(1) << command.View
	listed = own
	if at.path == r.top || own&view != 0 { // every operation requires View
		listed = ^operationSet(0)
	}
	if at.children && local&view == 0 {
		listed &= local
	}
	return listed &^ view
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
	if h.born == 0 {
		return a
	}
	a.person = h.person
	if at.project != "" {
		for _, role := range rolesIn(h.roles, at.project) {
			a.add(role, inProject)
		}
	}
	for o, required := range at.required {
		if !required.MetBy(h.closure) {
			continue
		}
		if len(required.Deciding) == 0 {
			a.add("", 1<<o)
		}
		for _, set := range required.Deciding {
			for _, role := range set {
				if _, held := slices.BinarySearch(h.roles, role); held {
					a.add(role, 1<<o)
				}
			}
		}
	}
	return a
}

func (r *review) addPlace(at place, after path.Path) {
	listed := r.listedAt(at)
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
	for p := range candidates.after(path.Root, after) {
		if r.isSafeCursor(after) && !r.page.hasRoom() {
			r.res.Cursor = fmt.Sprintf("%s %s", at, after)
			return
		}
		segments := overlap(r.question, allRules, r.holdings(p, true), accessOf)
		if r.until == 0 {
			for _, role := range segments[0].value.roles {
				r.addRow(at, p, &segments[0], role, segments[0].value.gives[role])
			}
		}
		for i := 1; i < len(segments); i++ {
			r.addChanges(at, p, &segments[i-1], &segments[i])
		}
		after = p
	}
}

// addChanges adds the differences between two neighbouring segments.
func (r *review) addChanges(at place, p path.Path, before, after *segment[access]) {
	add := func(change string, s *segment[access], role path.Path, operations operationSet) {
		if row := r.addRow(at, p, s, role, operations); row != nil {
			row.Change, row.Cause = change, r.originAt(after.from)
		}
	}
	// kept returns what the same principal had through a role on both sides.
	kept := func(role path.Path) operationSet {
		if before.value.born != after.value.born {
			return 0
		}
		return before.value.gives[role] & after.value.gives[role]
	}
	for _, role := range before.value.roles {
		add("lost", before, role, before.value.gives[role]&^kept(role))
	}
	for _, role := range after.value.roles {
		add("gained", after, role, after.value.gives[role]&^kept(role))
		switch {
		case after.value.disabled && !before.value.disabled:
			add("disabled", after, role, kept(role))
		case before.value.disabled && !after.value.disabled:
			add("enabled", after, role, kept(role))
		}
	}
}

// addRow returns nil if there are no operations, or if the principal is hidden.
func (r *review) addRow(at place, p path.Path, s *segment[access], role path.Path, operations operationSet) *pb.AccessReviewRow {
	who := tree.Ref{Path: p, Born: s.value.born}
	if operations == 0 || !r.shows(who) {
		return nil
	}
	today := r.describeAccess(who, nil)
	row := &pb.AccessReviewRow{
		Path: at.String(), Principal: string(p), Role: r.nameOf(role), Operations: operations.names(), Disabled: s.value.disabled,
		LastLoginUnixNanos: identity.LastLogin(r.present, who.Born), RenamedTo: today.RenamedTo, Removed: today.Removed,
	}
	if role != "" {
		row.Grant = r.grantOf(p, role, s.from)
		row.SinceUnixNanos = r.heldSince(who, row.Grant, s.from)
	}
	r.res.Rows = append(r.res.Rows, row)
	r.page.add(proto.Size(row) + originBytes)
	return row
}

// originBytes is room for the cause of a change, which is added to its row later.
const originBytes = 128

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

package history

import (
	"fmt"
	"iter"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/policy"
	"acquired/proto/fault"
)

// This file has the helpers for queries that list the principals of a past period: paging, finding candidates, and
// reading their roles. A segment is a part of the period in which a value stayed the same. The "ever" reader shows
// every record that existed at any time in the period, and nodeID is the unique id of a node.

// Page size limits. maxPage is higher than for other queries, because each page writes an audit line.
const (
	defaultPage = 1000
	maxPage     = 50_000
	// maxPageBytes leaves room below the limit on messages.
	maxPageBytes = 3 << 20
)

// page counts the rows of an answer.
type page struct {
	reader             kv.Reader
	limit, rows, bytes int
	// started is set once the page has made progress.
	started bool
}

func newPage(v *command.ReadView, limit uint32) (*page, error) {
	if limit > maxPage {
		return nil, fault.Invalid.New("invalid limit %d: the page size must be 1 to %d (the default is %d)", limit, maxPage, defaultPage)
	}
	if limit == 0 {
		limit = defaultPage
	}
	return &page{reader: v, limit: int(limit)}, nil
}

// add counts a row of so many bytes.
func (p *page) add(bytes int) { p.rows, p.bytes = p.rows+1, p.bytes+bytes }

// hasRoom reports whether the page can take another principal. The first call returns true, so that every page
// makes progress.
func (p *page) hasRoom() bool {
	first := !p.started
	p.started = true
	return first || p.rows < p.limit && p.bytes < maxPageBytes && !kv.MeterOf(p.reader).HalfUsed()
}

// parseCursor parses a cursor that is the last principal of the previous page.
func parseCursor(cursor string) (path.Path, error) {
	if cursor == "" {
		return "", nil
	}
	p, err := path.Parse(cursor)
	if err != nil {
		return "", command.BadCursor(cursor)
	}
	return p, nil
}

// candidates are the paths of principals that may have had some access in the period.
type candidates struct {
	present, ever kv.Reader
	paths         []path.Path
	everyone      bool
	// added has the requirements whose candidates are among the paths.
	added map[string]bool
}

func (q *question) newCandidates() *candidates {
	return &candidates{present: q.present, ever: q.past.Ever(), added: make(map[string]bool)}
}

func (c *candidates) addRequirement(required *acl.Requirement) {
	if required == nil || c.everyone {
		return
	}
	key := fmt.Sprint(required.Sets)
	if c.added[key] {
		return
	}
	paths, few := required.Candidates(c.present, c.ever)
	c.added[key], c.paths, c.everyone = true, append(c.paths, paths...), !few
}

// addProjectRoles adds everyone who had a role in a project.
func (c *candidates) addProjectRoles(project path.Path) {
	for role := range tree.Children(c.ever, roleFolder(project), "") {
		if tree.IsRole(role) {
			c.paths = slices.AppendSeq(c.paths, identity.AppliedTo(c.ever, role.Path))
		}
	}
}

func roleFolder(project path.Path) path.Path { return tree.ProjectRoles + project[len(tree.Projects):] }

// after returns the candidates at or below the path under that sort after the path after, in order.
func (c *candidates) after(under, after path.Path) iter.Seq[path.Path] {
	return func(yield func(path.Path) bool) {
		if !c.everyone {
			slices.Sort(c.paths)
			for _, p := range slices.Compact(c.paths) {
				if p > after && under.Covers(p) && !yield(p) {
					return
				}
			}
			return
		}
		for _, top := range []path.Path{tree.Users, tree.Workloads} {
			for n := range tree.Descendants(c.ever, top, after) {
				if under.Covers(n.Path) && !yield(n.Path) {
					return
				}
			}
		}
	}
}

// person identifies the principal at a path at some time. It is zero while the path had no principal.
type person struct {
	nodeID   uint64
	disabled bool
}

// holding is a person with the roles that the person held.
type holding struct {
	person
	closure *policy.Closure
	// roles is set only if they were asked for. They are sorted.
	roles []path.Path
}

// holdings returns what the principals at a path held over the period.
func (q *question) holdings(p path.Path, withRoles bool) []segment[holding] {
	return walk(q, func(v *kv.PastView, now int64) holding {
		n := findPrincipal(v, p)
		if n == nil {
			return holding{}
		}
		h := holding{person: person{n.NodeID, identity.Disabled(v, p)}, closure: identity.Held(v, n, now)}
		if withRoles {
			h.roles = heldRoles(v, p, now)
		}
		return h
	})
}

// persons returns who was at a path over the period.
func (q *question) persons(p path.Path) []segment[person] {
	return walk(q, func(v *kv.PastView, _ int64) person {
		n := findPrincipal(v, p)
		if n == nil {
			return person{}
		}
		return person{n.NodeID, identity.Disabled(v, p)}
	})
}

func heldRoles(r kv.Reader, p path.Path, now int64) []path.Path {
	roles := identity.HeldRoles(r, p, now)
	slices.Sort(roles)
	return slices.Compact(roles)
}

// shows reports whether an answer may list a past node. If not, it marks the answer as incomplete.
func (q *question) shows(ref tree.Ref) bool {
	known := q.knows(ref)
	q.incomplete = q.incomplete || !known
	return known
}

package report

import (
	"cmp"
	"iter"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
)

// A page of a statement ends with the project with which it reaches one of these limits.
const (
	pageLines    = 5000
	pageProjects = 500
)

// projectCursor identifies the last project of a page. born is its node id, which is higher for newer projects.
type projectCursor struct {
	// path is empty for a removed project. These come last, in the order of their births.
	path path.Path
	born uint64
}

func (c *projectCursor) fields(f kv.Fields) kv.Fields { return f.Path(&c.path).Uint(&c.born) }

// statementProjects returns the projects that a statement of top covers, starting after a cursor. The existing projects
// at and below top come first. They are followed by removed projects that have bills, or that have expenses in the
// months from month until end.
func statementProjects(r kv.Reader, top path.Path, month, end int64, after projectCursor) iter.Seq2[projectCursor, tree.Ref] {
	return func(yield func(projectCursor, tree.Ref) bool) {
		if after.path != "" || after.born == 0 {
			for n := range tree.Subtree(r, top, after.path) {
				// Projects are nodes of the kind tree.Kept.
				isNext := n.Kind == tree.Kept && n.Path != after.path
				if isNext && !yield(projectCursor{n.Path, n.Born}, tree.Ref{Path: n.Path, Born: n.Born}) {
					return
				}
			}
			after.born = 0
		}
		for _, projectRef := range removedBelow(r, top, month, end) {
			if projectRef.Born > after.born && !yield(projectCursor{born: projectRef.Born}, projectRef) {
				return
			}
		}
	}
}

func removedBelow(r kv.Reader, top path.Path, month, end int64) (all []tree.Ref) {
	for born, at := range bill.RemovedProjects(r, 0) {
		if belongsBelow(r, top, at, born) {
			all = append(all, tree.Ref{Path: at, Born: born})
		}
	}
	for ; month < end; _, month = calendar.Month(month) {
		var last tree.Ref
		for e := range ledger.Expenses(r, top, month) {
			isRemoved := e.Project != last && !schema.IsSameNode(r, e.Project.Path, e.Project.Born)
			if isRemoved && belongsBelow(r, top, e.Project.Path, e.Project.Born) {
				all = append(all, e.Project)
			}
			last = e.Project
		}
	}
	slices.SortFunc(all, func(a, b tree.Ref) int { return cmp.Compare(a.Born, b.Born) })
	return slices.Compact(all)
}

// belongsBelow reports whether a removed project was at or below the project that is now at the path top. That is not
// so if top was created after the removed project, which the order of their node ids (Born) shows.
func belongsBelow(r kv.Reader, top, removed path.Path, born uint64) bool {
	return top.Covers(removed) && (top == tree.Projects || tree.RefTo(r, top).Born < born)
}

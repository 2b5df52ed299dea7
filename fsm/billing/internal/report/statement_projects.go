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

// projectCursor identifies the last project of a page. nodeID is its node id, which is higher for newer projects.
type projectCursor struct {
	// path is empty for a removed project. These come last, in the order of their births.
	path   path.Path
	nodeID uint64
}

func (c *projectCursor) fields(f kv.Fields) kv.Fields { return f.Path(&c.path).Uint(&c.nodeID) }

// statementProjects returns the projects that a statement of top covers, starting after a cursor. The existing projects
// at and below top come first. They are followed by removed projects that have bills, or that have expenses in the
// months from month until end.
func statementProjects(r kv.Reader, top path.Path, month, end int64, after projectCursor) iter.Seq2[projectCursor, tree.Ref] {
	return func(yield func(projectCursor, tree.Ref) bool) {
		if after.path != "" || after.nodeID == 0 {
			for n := range tree.Subtree(r, top, after.path) {
				// Projects are nodes of the kind tree.Kept.
				isNext := n.Kind == tree.Kept && n.Path != after.path
				if isNext && !yield(projectCursor{n.Path, n.NodeID}, tree.Ref{Path: n.Path, NodeID: n.NodeID}) {
					return
				}
			}
			after.nodeID = 0
		}
		for _, projectRef := range removedBelow(r, top, month, end) {
			if projectRef.NodeID > after.nodeID && !yield(projectCursor{nodeID: projectRef.NodeID}, projectRef) {
				return
			}
		}
	}
}

func removedBelow(r kv.Reader, top path.Path, month, end int64) (all []tree.Ref) {
	for nodeID, at := range bill.RemovedProjects(r, 0) {
		if belongsBelow(r, top, at, nodeID) {
			all = append(all, tree.Ref{Path: at, NodeID: nodeID})
		}
	}
	for ; month < end; _, month = calendar.Month(month) {
		var last tree.Ref
		for e := range ledger.Expenses(r, top, month) {
			isRemoved := e.Project != last && !schema.IsSameNode(r, e.Project.Path, e.Project.NodeID)
			if isRemoved && belongsBelow(r, top, e.Project.Path, e.Project.NodeID) {
				all = append(all, e.Project)
			}
			last = e.Project
		}
	}
	slices.SortFunc(all, func(a, b tree.Ref) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return slices.Compact(all)
}

// belongsBelow reports whether a removed project was at or below the project that is now at the path top. That is not
// so if top was created after the removed project, which the order of their node ids (NodeID) shows.
func belongsBelow(r kv.Reader, top, removed path.Path, nodeID uint64) bool {
	return top.Covers(removed) && (top == tree.Projects || tree.RefTo(r, top).NodeID < nodeID)
}

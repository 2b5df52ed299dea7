package ledger

import (
	"slices"

	"acquired/fsm/acl/past"
	"acquired/fsm/audit"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/tenure"
	pb "acquired/proto/acquired/v1"
)

// The audit log records the path that a principal had at the time. Principals can be renamed or removed,
// and their paths reused. This file therefore follows them by their permanent node id (NodeID), using the
// history of names in package tenure.

// searchedNode resolves the path in an audit query to a node. It returns the node that has the path now
// or, if there is none, the last removed principal that had it. NodeID is 0 if neither exists.
func searchedNode(r kv.Reader, p path.Path) tree.Ref {
	holder := tree.RefTo(r, p)
	if holder.NodeID != 0 || p == "" || !identity.IsPrincipalPath(p) {
		return holder
	}
	for period := range tenure.OfName(r, string(p)) {
		if period.Holder.NodeID != 0 && period.Holder.Find(r) == nil {
			holder.NodeID = period.Holder.NodeID
		}
	}
	return holder
}

// allPathsOf returns every path that a node has had, even if the node was removed.
func allPathsOf(r kv.Reader, n tree.Ref) []path.Path {
	paths := append(n.Paths(r), n.Path)
	if n.NodeID != 0 {
		for period := range tenure.OfHolder(r, n.NodeID) {
			if tenure.IsPath(period.Name) {
				paths = append(paths, path.Path(period.Name))
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// holderScanCost is the scanCost of looking up which principal had a path.
const holderScanCost = 10

// holderAt fills in a reference's node id by looking up who had the path when the line was written. Only
// lines from before audit.SaltedFormat need this.
func (s *auditViewer) holderAt(ref tree.Ref, l *audit.Line) tree.Ref {
	if ref.NodeID != 0 || l.IsSalted() {
		return ref
	}
	s.scanCost += holderScanCost
	return past.At(s.v, ref.Path, l.Time)
}

// addPresentNames adds the current names of a line's principal and actors.
func (s *auditViewer) addPresentNames(out *pb.AuditLine, l *audit.Line) {
	out.PrincipalNow = past.Now(s.v, s.redactor.Names, tree.Ref{Path: l.Principal, NodeID: l.NodeID})
	var actors []string
	for _, actor := range l.ActorRefs() {
		actors = append(actors, past.Show(s.v, s.redactor.Names, s.holderAt(actor, l)))
	}
	if !slices.Equal(actors, out.Actors) {
		out.ActorsNow = actors
	}
}
